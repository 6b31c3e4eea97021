package storage

import (
	"bytes"
	"slices"
	"sync/atomic"
)

const (
	deepWrites   = 128       // make a key deep
	deepBytesMax = 128 << 10 // of all listed keys
)

// deepKeys lists rows that have many versions in the memtables. Going forward, Pebble seeks
// past the versions below a collapsed key. Going backward it meets the oldest first and merges
// them all, so a reverse read fetches these keys by themselves. The list is a hint: a read
// finds the same rows whatever it holds. One goroutine adds to it.
type deepKeys struct {
	sorted atomic.Pointer[[]deepKey]
}

type deepKey struct {
	key     []byte
	written uint64 // unflushed.written at its last write: a flush beyond that has merged the versions
}

func compareDeep(d deepKey, key []byte) int { return bytes.Compare(d.key, key) }

// add lists a key, and forgets those that were flushed.
func (d *deepKeys) add(key []byte, written, flushed uint64) {
	all := d.all()
	kept := make([]deepKey, 0, len(all)+1)
	size := 0
	for _, k := range all {
		if k.written > flushed && !bytes.Equal(k.key, key) {
			kept = append(kept, k)
			size += 32 + len(k.key)
		}
	}
	if size < deepBytesMax {
		at, _ := slices.BinarySearchFunc(kept, key, compareDeep)
		kept = slices.Insert(kept, at, deepKey{key: key, written: written})
	}
	d.sorted.Store(&kept)
}

// within returns the listed keys of a span, in order.
func (d *deepKeys) within(s Span) []deepKey {
	all := d.all()
	from, _ := slices.BinarySearchFunc(all, s.Lower, compareDeep)
	to, _ := slices.BinarySearchFunc(all, s.Upper, compareDeep)
	return all[from:max(from, to)]
}

func (d *deepKeys) all() []deepKey {
	if all := d.sorted.Load(); all != nil {
		return *all
	}
	return nil
}
