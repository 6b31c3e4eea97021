package storage

import (
	"slices"
	"sync/atomic"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/process/panics"
)

// unflushed estimates the bytes that each table has in memtables. Pebble's own estimates see
// only table files, so a new table would seem empty until the first flush.
type unflushed struct {
	written  atomic.Uint64 // fragments staged since the start
	flushing atomic.Uint64 // written, when the last flush began
	flushed  atomic.Uint64 // flushing, when the last flush ended
	reads    atomic.Uint64 // since the last flush began, for earlyFlush

	mu          panics.Mutex // guards generations
	generations []generation
}

// generation is what was written between the starts of two flushes.
type generation struct {
	began uint64 // unflushed.flushing at the time: a flush that ends beyond it has taken these rows
	bytes map[uint32]uint64
}

// count counts rows that are about to be written. They are sorted by key.
func (u *unflushed) count(rows []entry) {
	for len(rows) > 0 {
		table, _ := record.KeyTable(rows[0].key)
		size := 0
		for ; len(rows) > 0; rows = rows[1:] {
			if other, _ := record.KeyTable(rows[0].key); other != table {
				break
			}
			size += len(rows[0].key) + len(rows[0].value)
		}
		u.add(table, uint64(size), u.flushing.Load(), u.flushed.Load())
	}
}

func (u *unflushed) add(table uint32, bytes, flushing, flushed uint64) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if n := len(u.generations); n == 0 || u.generations[n-1].began < flushing {
		u.generations = slices.DeleteFunc(u.generations, func(g generation) bool { return g.began < flushed })
		u.generations = append(u.generations, generation{began: flushing, bytes: map[uint32]uint64{}})
	}
	u.generations[len(u.generations)-1].bytes[table] += bytes
}

func (u *unflushed) of(table uint32) (bytes uint64) {
	flushed := u.flushed.Load()
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, g := range u.generations {
		if g.began >= flushed {
			bytes += g.bytes[table]
		}
	}
	return bytes
}
