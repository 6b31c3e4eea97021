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
	before      func(operation int64) error
	operations  atomic.Int64
	concurrency int

	mu        sync.Mutex
	files     map[string][]byte
	cold      map[string]bool
	emptyOnce string // the next read of this file has no bytes
	lastPut   string
	lastPutAt int64                           // its operation
	reads     map[string]int                  // by name; nil: they are not counted
	old       map[objstore.Version]oldVersion // nil: it has no versioning
}

func (m *memStore) String() string { return "memory" }

func (m *memStore) Concurrency() int { return max(m.concurrency, 1) }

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
	return m.do(func() {
		if m.files[name] != nil {
			panic(name + " was written twice")
		}
		m.files[name] = bytes.Clone(data)
		m.lastPut, m.lastPutAt = name, m.operations.Load()
	})
}

func (m *memStore) Delete(_ context.Context, name string) error {
	return m.do(func() {
		if m.old != nil && m.files[name] != nil {
			m.keepVersion(name, oldVersion{data: m.files[name]})
		}
		delete(m.files, name)
	})
}

func (m *memStore) Get(_ context.Context, name string) (data []byte, err error) {
	var cold bool
	err = m.do(func() {
		data, cold = m.files[name], m.cold[name]
		if name == m.emptyOnce {
			data, m.emptyOnce = []byte{}, ""
		}
		if m.reads != nil && data != nil {
			m.reads[name]++
		}
	})
	switch {
	case err != nil:
		return nil, err
	case data == nil:
		return nil, objstore.ErrNotExist
	case cold:
		return nil, objstore.ErrCold
	}
	return data, nil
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
			case within && m.cold[name]:
				entries = append(entries, objstore.Entry{Name: first, Size: int64(len(m.files[name])), Tier: objstore.Cold})
			case within:
				entries = append(entries, objstore.Entry{Name: first, Size: int64(len(m.files[name]))})
			}
		}
	})
	return slices.Compact(entries), err
}

func (m *memStore) names() []string { return slices.Sorted(maps.Keys(m.files)) }

func (m *memStore) packs() []string {
	return slices.DeleteFunc(m.names(), func(name string) bool { return !strings.Contains(name, "/packs/") })
}

// flip changes one bit of a file.
func (m *memStore) flip(name string, offset int) {
	m.files[name] = bytes.Clone(m.files[name])
	m.files[name][offset] ^= 1
}

// garble changes every byte of a file.
func (m *memStore) garble(name string) { m.files[name] = bytes.Repeat([]byte{'x'}, len(m.files[name])) }
