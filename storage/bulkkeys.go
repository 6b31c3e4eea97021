package storage

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2"

	"github.com/dunlindb/dunlin/internal/model/bulk"
	"github.com/dunlindb/dunlin/internal/process/panics"
)

// bulkKeys has the keys of bulk rows, so that flushes and compactions give each a file of its own.
//
// A row is never divided among blocks, and a block of many MiB does not fit the cache. A seek loads
// the first block at or after its key, so every read of a key before such a row, back to the
// previous key of the file and in whatever table, would read and decompress the row. An iterator
// skips a file that lies outside its bounds, though, without opening it.
//
// Pebble does not say for which job it asks where to end a file. Ending one at every key would cut
// each flush of small rows into as many files as the store has bulk rows between them. So a key
// counts only while a flush or compaction may be writing its row.
//
// The set is only a hint: a missing key costs time, and a stale one a small file.
type bulkKeys struct {
	mu      panics.Mutex // guards the fields below
	keys    []bulkKey    // sorted
	bytes   int
	flushes uint64 // that have ended
}

type bulkKey struct {
	key         string
	until       uint64 // it counts until so many flushes have ended
	compactions int    // and while any of these runs, which have its file as an input
}

const (
	bulkKeysBytes = 4 << 20 // beyond that, half of the keys are forgotten
	keyOverhead   = 32

	// flushesToFile is after how many flushes a write is in a file: one that is running, one of
	// older memtables, and its own, which may be that of the next memtable.
	flushesToFile = 4
	// untilAlone is the until of a row that shares its file: any compaction may come by it.
	untilAlone = math.MaxUint64
)

// note records a key if its value is bulk and no write has told of it.
func (b *bulkKeys) note(key, value []byte) {
	if len(value) <= bulk.Threshold {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.find(string(key)) == nil {
		b.add(string(key)).until = untilAlone
	}
}

// find returns nil for a key that is not in the set. mu is held.
func (b *bulkKeys) find(key string) *bulkKey {
	if at, found := b.search(key); found {
		return &b.keys[at]
	}
	return nil
}

func (b *bulkKeys) search(key string) (at int, found bool) {
	return slices.BinarySearchFunc(b.keys, key, func(k bulkKey, key string) int { return strings.Compare(k.key, key) })
}

// add returns the entry of a key, which it makes if there is none. mu is held.
func (b *bulkKeys) add(key string) *bulkKey {
	if b.bytes > bulkKeysBytes {
		b.halve()
	}
	at, found := b.search(key)
	if !found {
		b.keys = slices.Insert(b.keys, at, bulkKey{key: key})
		b.bytes += len(key) + keyOverhead
	}
	return &b.keys[at]
}

// halve forgets every second key. mu is held.
func (b *bulkKeys) halve() {
	var kept []bulkKey
	b.bytes = 0
	for i := 0; i < len(b.keys); i += 2 {
		kept = append(kept, b.keys[i])
		b.bytes += len(b.keys[i].key) + keyOverhead
	}
	b.keys = kept
}

// noteBatch records the bulk rows of a batch, before a flush can see them.
func (b *bulkKeys) noteBatch(batch *pebble.Batch) {
	if batch.Len() <= bulk.Threshold {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	for reader := batch.Reader(); ; {
		_, key, value, ok, _ := reader.Next() // the commit reports a damaged batch
		if !ok {
			return
		}
		if len(value) > bulk.Threshold {
			k := b.add(string(key))
			k.until = max(k.until, b.flushes+flushesToFile)
		}
	}
}

// load finds the rows that an earlier run has given files of their own. Few other files have one key.
func (b *bulkKeys) load(db *pebble.DB) error {
	levels, err := db.SSTables()
	if err != nil {
		return fmt.Errorf("storage: list the files of large rows: %w", err)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, file := range slices.Concat(levels...) {
		// Its size tells nothing, since a row may compress to almost nothing.
		if key, ok := onlyKey(file.TableInfo); ok {
			b.add(key)
		}
	}
	return nil
}

// onlyKey returns the key of a file that has just one. A range tombstone ends just after the key.
func onlyKey(file pebble.TableInfo) (key string, ok bool) {
	first, last := string(file.Smallest.UserKey), string(file.Largest.UserKey)
	return first, last == first || last == first+"\x00"
}

// eachAlone calls f for the keys of the set that have one of some files to themselves.
func (b *bulkKeys) eachAlone(files []pebble.TableInfo, f func(*bulkKey)) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, file := range files {
		key, ok := onlyKey(file)
		if k := b.find(key); ok && k != nil {
			f(k)
		}
	}
}

func (b *bulkKeys) flushEnded() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.flushes++
}

func (b *bulkKeys) compactionBegan(info pebble.CompactionInfo) {
	for _, level := range info.Input {
		b.eachAlone(level.Tables, func(k *bulkKey) { k.compactions++ })
	}
}

func (b *bulkKeys) compactionEnded(info pebble.CompactionInfo) {
	for _, level := range info.Input {
		b.eachAlone(level.Tables, func(k *bulkKey) { k.compactions = max(0, k.compactions-1) })
	}
	b.eachAlone(info.Output.Tables, func(k *bulkKey) {
		if k.until == untilAlone {
			k.until = b.flushes + flushesToFile // a write to it may be waiting for a flush
		}
	})
}

// spanPolicy is a pebble.SpanPolicyFunc that ends files before and after each bulk row that counts.
func (b *bulkKeys) spanPolicy(start []byte) (_ pebble.SpanPolicy, end []byte, _ error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	at, _ := b.search(string(start))
	for _, k := range b.keys[at:] {
		switch {
		case k.until <= b.flushes && k.compactions == 0:
		case k.key == string(start):
			return pebble.SpanPolicy{}, []byte(k.key + "\x00"), nil
		default:
			return pebble.SpanPolicy{}, []byte(k.key), nil
		}
	}
	return pebble.SpanPolicy{}, nil, nil
}
