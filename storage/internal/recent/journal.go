// Package recent remembers the keys that were written last to a table that is being tailed.
//
// A tail asks for the rows that were written after a time. Table files and runs say whether they have
// such rows, but a memtable does not, so each poll would walk all of it. The Journal names the keys
// that a poll has to look up instead. The Journal only saves work: it is never stored, and a tail that
// it cannot serve walks the store.
//
// Invariants:
//   - Every fragment of the journal's table whose time is after the floor has its key in a batch,
//     before a reader of the store can see the fragment. A listed key may lack a row.
//   - The batches take no more than the limit in bytes.
//   - Once the limit's worth of keys has come without a read, the journal is dropped. A write then
//     costs one atomic load.
//
// The package does no I/O, and has no goroutines.
package recent

import (
	"sort"
	"sync"
	"sync/atomic"
)

// Journal is safe for concurrent use. It follows the table that was tailed last, since clients can
// tail only one: the table of events.
type Journal struct {
	limit  int
	newest func() int64
	table  atomic.Uint32 // 0: none. It changes under mu

	mu      sync.Mutex // guards the fields below
	floor   int64
	batches []listed // the oldest first
	bytes   int      // of batches
	unread  int      // bytes that were added since the last call of Since
}

// listed is a batch in the journal.
type listed struct {
	*Batch
	through int64 // the greatest time of this batch and of all before it
}

// New returns a Journal of at most limit bytes. newest returns a time that no fragment has exceeded.
//
// A writer must raise that time before it calls Table. Then the journal misses no fragment when it
// begins: either the writer sees the table, or the journal's first floor covers the fragment.
func New(limit int, newest func() int64) *Journal {
	return &Journal{limit: limit, newest: newest}
}

// Table returns the table whose keys the journal wants, or 0.
func (j *Journal) Table() uint32 { return j.table.Load() }

// Add lists a batch of a table's keys, before their fragments are committed. The batch must not
// change afterwards.
func (j *Journal) Add(table uint32, b *Batch) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if table != j.table.Load() || b.newest <= j.floor {
		return
	}
	j.unread += b.size()
	if j.unread > j.limit { // the tails have ended, or lag by more than the journal holds
		j.follow(0)
		return
	}
	through := b.newest
	if n := len(j.batches); n > 0 {
		through = max(through, j.batches[n-1].through)
	}
	j.batches = append(j.batches, listed{b, through})
	j.bytes += b.size()
	for j.bytes > j.limit {
		j.floor = max(j.floor, j.batches[0].newest)
		j.bytes -= j.batches[0].size()
		j.batches[0] = listed{}
		j.batches = j.batches[1:]
	}
}

// Missed says that fragments with times up to newest are about to be stored without Add.
func (j *Journal) Missed(newest int64) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.floor = max(j.floor, newest)
}

// cursorBatchesMax limits the memory of a cursor, and the time for which it holds up the writers. Each
// page of a tail makes a new cursor, so a longer backlog is read faster from the store.
const cursorBatchesMax = 16 << 10

// Since returns a superset of the table's keys that have a fragment with a time after the given one.
// ok is false if the journal does not reach back so far, or too many batches have come since.
// In either case, the journal follows the table from now on.
func (j *Journal) Since(table uint32, after int64) (keys *Cursor, ok bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if table != j.table.Load() {
		j.follow(table)
	}
	j.unread = 0
	if after < j.floor {
		return nil, false
	}
	first := sort.Search(len(j.batches), func(i int) bool { return j.batches[i].through > after })
	if len(j.batches)-first > cursorBatchesMax {
		return nil, false
	}
	keys = &Cursor{heap: make(positions, 0, len(j.batches)-first)}
	for _, b := range j.batches[first:] {
		if b.newest > after {
			keys.heap = append(keys.heap, position{batch: b.Batch})
		}
	}
	return keys, true
}

// follow forgets all batches, and turns to a table. mu is held.
func (j *Journal) follow(table uint32) {
	j.table.Store(table)
	j.floor = j.newest() // after the table has changed: see New
	j.batches, j.bytes, j.unread = nil, 0, 0
}
