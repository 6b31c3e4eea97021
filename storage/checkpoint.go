package storage

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"
)

// A checkpoint is a number that is synced to the row store, and then to the meta store. So the row store's
// number is never the lower one, whenever the power fails, unless that store has lost synced writes.
// Release 0.4 leaves both keys as they are.
const (
	keyCheckpoint    = "storage/checkpoint"
	keyRowCheckpoint = "\x00\x00\x00\x00" + keyCheckpoint // before keyRowStore, where no Cut reaches
)

// errOlderRows refuses a row store that is behind its last checkpoint.
var errOlderRows = fmt.Errorf("%w: the store %s is an older copy: it lacks writes that this node has synced and reported "+
	"for tombstone GC, so it could bring deleted rows back", ErrCorrupt, rowsDir)

// SetAfterRows is Set for a fact by which other nodes rely on this node's rows, such as its write fence.
// It first syncs all committed rows, at every durability. Open refuses a row store that later loses any of them.
func (m *Meta) SetAfterRows(key string, value []byte) error {
	// Calls take turns, so that both stores get the numbers in order.
	m.checkpointing <- struct{}{}
	defer func() { <-m.checkpointing }()
	m.checkpoint++
	number := binary.AppendUvarint(nil, m.checkpoint)
	if err := m.syncCheckpoint(number); err != nil {
		return err
	}
	return m.SetAll(map[string][]byte{key: value, keyCheckpoint: number})
}

func (m *Meta) syncCheckpoint(number []byte) error {
	if !m.gate.enter() {
		return ErrClosed
	}
	defer m.gate.leave()
	if err := m.fault.err(); err != nil {
		return err
	}
	if err := m.rows.Set([]byte(keyRowCheckpoint), number, pebble.Sync); err != nil {
		return fmt.Errorf("storage: sync the log: %w", err)
	}
	return nil
}

// loadCheckpoint returns errOlderRows if the row store is behind the meta store's checkpoint.
func (m *Meta) loadCheckpoint() error {
	value, _, err := m.Get(keyCheckpoint)
	if err != nil {
		return err
	}
	reported, _ := binary.Uvarint(value)
	value, _, err = get(m.rows, []byte(keyRowCheckpoint))
	if errors.Is(err, ErrCorrupt) { // a damaged block does not show that the log has lost anything
		m.checkpoint = reported
		return nil
	}
	if err != nil {
		return err
	}
	if m.checkpoint, _ = binary.Uvarint(value); m.checkpoint < reported {
		return errOlderRows
	}
	return nil
}

// Sync makes everything durable that was applied to the row store, or removed from it.
func (e *Engine) Sync() error {
	if !e.gate.enter() {
		return ErrClosed
	}
	defer e.gate.leave()
	if err := e.fault.err(); err != nil {
		return err
	}
	if err := e.rows.LogData(nil, pebble.Sync); err != nil {
		return fmt.Errorf("storage: sync the log: %w", err)
	}
	return nil
}
