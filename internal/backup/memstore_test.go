package backup

import (
	"bytes"
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/dunlindb/dunlin/internal/backup/objstore"
)

// memStore is a store in a map, which several may share. Only reads may be concurrent.
type memStore struct {
	files map[string][]byte
	// before runs before each operation, and may fail it.
	before func() error
}

func newMemStore() *memStore { return &memStore{files: map[string][]byte{}} }

func (m *memStore) String() string { return "memory" }

func (m *memStore) Concurrency() int { return 1 }

func (m *memStore) step() error {
	if m.before == nil {
		return nil
	}
	return m.before()
}

func (m *memStore) Put(_ context.Context, name string, data []byte) error {
	if err := m.step(); err != nil {
		return err
	}
	if m.files[name] != nil {
		panic(name + " was written twice")
	}
	m.files[name] = bytes.Clone(data)
	return nil
}

func (m *memStore) Get(_ context.Context, name string) ([]byte, error) {
	if err := m.step(); err != nil {
		return nil, err
	}
	data, exists := m.files[name]
	if !exists {
		return nil, objstore.ErrNotExist
	}
	return data, nil
}

func (m *memStore) GetRange(ctx context.Context, name string, offset, length int64) ([]byte, error) {
	data, err := m.Get(ctx, name)
	if err != nil {
		return nil, err
	}
	if offset+length > int64(len(data)) {
		return nil, objstore.ErrShort
	}
	return data[offset : offset+length], nil
}

func (m *memStore) List(_ context.Context, folder string) (entries []objstore.Entry, err error) {
	if err := m.step(); err != nil {
		return nil, err
	}
	for _, name := range m.names() {
		rest, within := strings.CutPrefix(name, strings.TrimPrefix(folder+"/", "/"))
		first, _, isFolder := strings.Cut(rest, "/")
		switch {
		case within && isFolder:
			entries = append(entries, objstore.Entry{Name: first, Folder: true})
		case within:
			entries = append(entries, objstore.Entry{Name: first, Size: int64(len(m.files[name]))})
		}
	}
	return slices.Compact(entries), nil
}

func (m *memStore) Delete(_ context.Context, name string) error {
	if err := m.step(); err != nil {
		return err
	}
	delete(m.files, name)
	return nil
}

func (m *memStore) names() []string { return slices.Sorted(maps.Keys(m.files)) }

func (m *memStore) clone() *memStore { return &memStore{files: maps.Clone(m.files)} }
