package archive

import (
	"bytes"
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/dunlindb/dunlin/internal/backup/objstore"
)

// memStore is a store in a map, for concurrent use.
type memStore struct {
	// before gets the number of each operation, from 1, and may fail it or use the store.
	before     func(operation int64) error
	operations atomic.Int64

	mu    sync.Mutex
	files map[string][]byte
}

func (m *memStore) String() string { return "memory" }

func (m *memStore) do(operation func()) error {
	if n := m.operations.Add(1); m.before != nil {
		if err := m.before(n); err != nil {
			return err
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	operation()
	return nil
}

func (m *memStore) Put(_ context.Context, name string, data []byte) error {
	return m.do(func() { m.files[name] = bytes.Clone(data) })
}

func (m *memStore) Delete(_ context.Context, name string) error {
	return m.do(func() { delete(m.files, name) })
}

func (m *memStore) Get(_ context.Context, name string) (data []byte, err error) {
	err = m.do(func() { data = m.files[name] })
	if err == nil && data == nil {
		return nil, objstore.ErrNotExist
	}
	return data, err
}

func (m *memStore) GetRange(ctx context.Context, name string, offset, length int64) ([]byte, error) {
	data, err := m.Get(ctx, name)
	if err != nil {
		return nil, err
	}
	return data[offset : offset+length], nil
}

func (m *memStore) List(_ context.Context, folder string) (entries []objstore.Entry, err error) {
	err = m.do(func() {
		for _, name := range m.names() {
			rest, within := strings.CutPrefix(name, strings.TrimPrefix(folder+"/", "/"))
			switch first, _, isFolder := strings.Cut(rest, "/"); {
			case within && isFolder:
				entries = append(entries, objstore.Entry{Name: first, Folder: true})
			case within:
				entries = append(entries, objstore.Entry{Name: first, Size: int64(len(m.files[name]))})
			}
		}
	})
	return slices.Compact(entries), err
}

func (m *memStore) names() []string { return slices.Sorted(maps.Keys(m.files)) }

// garble changes every byte of a file.
func (m *memStore) garble(name string) { m.files[name] = bytes.Repeat([]byte{'x'}, len(m.files[name])) }
