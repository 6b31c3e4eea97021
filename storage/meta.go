package storage

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/cockroachdb/pebble/v2"
)

// Meta is the node's small synced facts: identity, catalog, Paxos state, clock
// ceiling. It is safe for concurrent use.
type Meta struct {
	gate  *gate
	fault *fault
	db    *pebble.DB    // set when the meta store has opened
	rows  *pebble.DB    // for checkpoints; set when the row store has opened
	turn  chan struct{} // one slot, held by the one that writes

	checkpointing chan struct{} // one slot, which guards checkpoint
	checkpoint    uint64        // the last number that the row store was given
}

func newMeta(gate *gate, fault *fault) *Meta {
	return &Meta{gate: gate, fault: fault, turn: make(chan struct{}, 1), checkpointing: make(chan struct{}, 1)}
}

// Meta returns the engine's meta store.
func (e *Engine) Meta() *Meta { return e.metadata }

// Get returns the value of a key; ok is false if there is none.
func (m *Meta) Get(key string) (value []byte, ok bool, err error) {
	if !m.gate.enter() {
		return nil, false, ErrClosed
	}
	defer m.gate.leave()
	return get(m.db, []byte(key))
}

// Set writes a key and returns when it is on disk, whatever the durability of rows.
func (m *Meta) Set(key string, value []byte) error {
	return m.SetAll(map[string][]byte{key: value})
}

// SetAll is Set for several keys, all or none of them; a nil value removes its key.
// Writers take turns: Pebble would let them wait for a slow disk on its mutexes.
func (m *Meta) SetAll(values map[string][]byte) error {
	if !m.gate.enter() {
		return ErrClosed
	}
	defer m.gate.leave()
	m.turn <- struct{}{}
	defer func() { <-m.turn }()
	if err := m.fault.err(); err != nil {
		return err
	}
	batch := m.db.NewBatch()
	defer batch.Close()
	for key, value := range values {
		write := func() error { return batch.Set([]byte(key), value, nil) }
		if value == nil {
			write = func() error { return batch.Delete([]byte(key), nil) }
		}
		if err := write(); err != nil {
			return fmt.Errorf("storage: set %s: %w", key, err)
		}
	}
	if err := batch.Commit(pebble.Sync); err != nil {
		return fmt.Errorf("storage: set %s: %w", slices.Sorted(maps.Keys(values)), err)
	}
	return nil
}

func get(db *pebble.DB, key []byte) (value []byte, ok bool, err error) {
	found, closer, err := db.Get(key)
	if errors.Is(err, pebble.ErrNotFound) {
		return nil, false, nil
	}
	if err != nil {
		return nil, false, corrupted(fmt.Sprintf("storage: get %q", key), err)
	}
	value = append([]byte{}, found...)
	return value, true, closer.Close()
}
