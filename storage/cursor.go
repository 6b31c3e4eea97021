package storage

import (
	"github.com/cockroachdb/pebble/v2"

	"github.com/dunlindb/dunlin/internal/process/elastic"
	"github.com/dunlindb/dunlin/storage/internal/runs"
)

// Cursor walks keys of the row store as they were when it was made. It is an
// iterator and no snapshot, which would keep compactions from merging rows. It
// belongs to one goroutine, and Engine.Close waits until it is closed.
type Cursor struct {
	engine *Engine
	iter   *runs.Iter
	at     []byte          // where the last move went, or began
	worker *elastic.Worker // of a long read, which gives way to requests as the cursor moves; or nil
}

// Cursor makes a cursor over the keys from lower (inclusive) to upper (exclusive).
func (e *Engine) Cursor(lower, upper []byte) (*Cursor, error) {
	return e.cursor(runs.IterOptions{Lower: lower, Upper: upper})
}

// AppendsAfter is Cursor for a forward walk through rows of an append-only table. It may skip the fragments
// that were written at or before a time. With the time 0 it skips nothing, and serves any table.
func (e *Engine) AppendsAfter(lower, upper []byte, after int64) (*Cursor, error) {
	options := runs.IterOptions{Lower: lower, Upper: upper, WrittenAfter: after}
	if after > 0 {
		options.Filters = append(make([]pebble.BlockPropertyFilter, 0, 2), writtenAfter(after))
	}
	return e.cursor(options)
}

func (e *Engine) cursor(options runs.IterOptions) (*Cursor, error) {
	if !e.gate.enter() {
		return nil, ErrClosed
	}
	iter, err := e.runs.NewIter(options)
	if err != nil {
		e.gate.leave()
		return nil, corrupted("storage: cursor", err)
	}
	return &Cursor{engine: e, iter: iter}, nil
}

// Clone makes a cursor of the same moment over other keys.
func (c *Cursor) Clone(lower, upper []byte) (*Cursor, error) {
	if !c.engine.gate.enter() {
		return nil, ErrClosed
	}
	iter, err := c.iter.Clone(lower, upper)
	if err != nil {
		c.engine.gate.leave()
		return nil, corrupted("storage: cursor", err)
	}
	return &Cursor{engine: c.engine, iter: iter, worker: c.worker}, nil
}

// Seek moves to the first key at or after a key; false means the end, or Err.
func (c *Cursor) Seek(key []byte) bool {
	c.worker.Did(openWork)
	c.at = append(c.at[:0], key...)
	return c.iter.SeekGE(key)
}

// SetBounds turns to other keys, of the same moment. A Seek must follow.
func (c *Cursor) SetBounds(lower, upper []byte) { c.iter.SetBounds(lower, upper) }

// Find moves to one key, with the help of Bloom filters; false means that it is not there, or Err.
// It leaves the bounds around that key.
func (c *Cursor) Find(key []byte) bool {
	c.at = append(append(c.at[:0], key...), 0)
	c.iter.SetBounds(key, c.at)
	c.at = c.at[:len(key)]
	return c.iter.SeekPrefixGE(key)
}

// Next moves to the next key; false means the end, or Err.
func (c *Cursor) Next() bool {
	c.worker.Did(1)
	c.at = append(append(c.at[:0], c.iter.Key()...), 0)
	return c.iter.NextPrefix() // Next would step through the versions below a collapsed key
}

// Key is the key at hand, valid until the cursor moves.
func (c *Cursor) Key() []byte { return c.iter.Key() }

// Value is the merged value at hand, valid until the cursor moves.
func (c *Cursor) Value() ([]byte, error) {
	value, err := c.iter.ValueAndErr()
	return value, corruptedAt("storage: cursor", c.iter.Key(), err)
}

// Scattered reports whether the value at hand is merged from fragments that no compaction brings
// together. Bytes that the value overwrites then stay on disk, until Batch.Set replaces the key.
func (c *Cursor) Scattered() bool { return c.iter.Scattered() }

// Err is why the cursor ended early. A *CorruptError: what follows cannot be read.
func (c *Cursor) Err() error { return corruptedAt("storage: cursor", c.at, c.iter.Error()) }

// Close ends the cursor.
func (c *Cursor) Close() error {
	defer c.engine.gate.leave()
	return corruptedAt("storage: cursor", c.at, c.iter.Close())
}
