package storage

import (
	"fmt"
	"slices"
	"sync"

	"github.com/cockroachdb/pebble/v2"

	"github.com/dunlindb/dunlin/internal/bulk"
)

// bulkKeys has the keys of bulk rows, so that flushes and compactions give each a file of its own.
//
// A row is never divided among blocks, and a block of many MiB does not fit the cache. A seek loads
// the first block at or after its key, so every read of a key before such a row, back to the
// previous key of the file and in whatever table, would read and decompress the row. An iterator
// skips a file that lies outside its bounds, though, without opening it.
//
// The set is only a hint: a missing key costs time, and a stale one a small file.
type bulkKeys struct {
	mu    sync.Mutex // guards the fields below
	keys  []string   // sorted
	bytes int
}

const (
	bulkKeysBytes = 4 << 20 // beyond that, half of the keys are forgotten
	keyOverhead   = 16
)

// note records a key if its value is bulk.
func (b *bulkKeys) note(key, value []byte) {
	if len(value) > bulk.Threshold {
		b.add(string(key))
	}
}

func (b *bulkKeys) add(key string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.bytes > bulkKeysBytes {
		b.halve()
	}
	if at, found := slices.BinarySearch(b.keys, key); !found {
		b.keys = slices.Insert(b.keys, at, key)
		b.bytes += len(key) + keyOverhead
	}
}

// halve forgets every second key. mu is held.
func (b *bulkKeys) halve() {
	var kept []string
	b.bytes = 0
	for i := 0; i < len(b.keys); i += 2 {
		kept = append(kept, b.keys[i])
		b.bytes += len(b.keys[i]) + keyOverhead
	}
	b.keys = kept
}

// noteBatch records the bulk rows of a batch, before a flush can see them.
func (b *bulkKeys) noteBatch(batch *pebble.Batch) {
	if batch.Len() <= bulk.Threshold {
		return
	}
	for reader := batch.Reader(); ; {
		_, key, value, ok, _ := reader.Next() // the commit reports a damaged batch
		if !ok {
			return
		}
		b.note(key, value)
	}
}

// load finds the rows that an earlier run has given files of their own. Few other files have one key.
func (b *bulkKeys) load(db *pebble.DB) error {
	levels, err := db.SSTables()
	if err != nil {
		return fmt.Errorf("storage: list the files of large rows: %w", err)
	}
	for _, file := range slices.Concat(levels...) {
		first, last := string(file.Smallest.UserKey), string(file.Largest.UserKey)
		// Its size tells nothing, since a row may compress to almost nothing. A range tombstone ends just after the key.
		if last == first || last == first+"\x00" {
			b.add(first)
		}
	}
	return nil
}

// spanPolicy is a pebble.SpanPolicyFunc that ends files before and after each bulk row.
func (b *bulkKeys) spanPolicy(start []byte) (_ pebble.SpanPolicy, end []byte, _ error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch at, found := slices.BinarySearch(b.keys, string(start)); {
	case found:
		end = []byte(b.keys[at] + "\x00")
	case at < len(b.keys):
		end = []byte(b.keys[at])
	}
	return pebble.SpanPolicy{}, end, nil
}
