package storage

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/storage/internal/runs"
)

// Windows remembers which windows of which tables hold rows, so that a read seeks
// only those. Readers take a snapshot without a lock; a window is added before its
// first row is committed, so the set may name an empty window but never lacks one.
// The zero value is empty.
type Windows struct {
	byTable atomic.Pointer[map[uint32][]uint32] // ascending; what readers have seen never changes
	removed atomic.Pointer[time.Time]           // when Remove was called last
	mu      panics.Mutex                        // guards replacing byTable and removed
}

// findWindows seeks from window to window through the ordinary keys. Windows that lie in
// damaged data alone are not found: NoteWindow tells of them.
func findWindows(db *pebble.DB) (*Windows, error) {
	w := &Windows{}
	from := record.AppendSpacePrefix(nil, 1, record.SpaceHeads)
	for {
		at, err := w.find(db, from)
		if err == nil {
			return w, nil
		}
		span, found := Span{}, false
		if pebble.IsCorruptionError(err) {
			span, found, _ = damageAround(db, at)
			if !found && bytes.Compare(from, at) < 0 {
				from = at // it can be read: the iterator came to it through what cannot
				continue
			}
		}
		if !found || bytes.Compare(span.Upper, from) <= 0 {
			return nil, corrupted("storage: find windows", err)
		}
		from = span.Upper
	}
}

// find seeks on from a key, and returns where it could not go on, and why.
func (w *Windows) find(db *pebble.DB, from []byte) (at []byte, err error) {
	iter, err := db.NewIter(&pebble.IterOptions{UpperBound: runs.Ordinary().Upper})
	if err != nil {
		return from, err
	}
	for ok := iter.SeekGE(from); ok; ok = iter.SeekGE(from) {
		key := iter.Key()
		table, _ := record.KeyTable(key)
		if window, windowed := record.KeyWindow(key); windowed {
			w.note(key)
			from = afterWindow(table, window)
			continue
		}
		space, ofRows := record.KeySpace(key)
		from = record.AppendSpacePrefix(nil, table, space+1)
		if !ofRows { // the entries of secondary indexes, which are last in their table
			from = record.AppendSpacePrefix(nil, table+1, 0)
		}
	}
	return from, iter.Close()
}

// NoteWindow tells of the window of a key that may be stored, though it cannot be read.
func (e *Engine) NoteWindow(key []byte) { e.windows.note(key) }

// afterWindow is the first key after all rows of a window.
func afterWindow(table, window uint32) []byte {
	if window == 1<<32-1 {
		return record.AppendSpacePrefix(nil, table, record.SpaceWindows+1)
	}
	return record.AppendWindowPrefix(nil, table, window+1)
}

// note adds the window of a key that is about to be written.
func (w *Windows) note(key []byte) {
	if window, ok := record.KeyWindow(key); ok {
		table, _ := record.KeyTable(key)
		w.Add(table, window)
	}
}

// of lists a table's windows, ascending.
func (w *Windows) of(table uint32) []uint32 {
	if all := w.byTable.Load(); all != nil {
		return (*all)[table]
	}
	return nil
}

// Any reports whether there is a window of a table.
func (w *Windows) Any(table uint32) bool { return len(w.of(table)) > 0 }

// Has reports whether a window of a table is among them.
func (w *Windows) Has(table, window uint32) bool {
	_, known := slices.BinarySearch(w.of(table), window)
	return known
}

// hadSince reports whether a window of a table may have been among them at some time since a moment.
func (w *Windows) hadSince(table, window uint32, since time.Time) bool {
	if w.Has(table, window) { // first, since Remove changes the other field first
		return true
	}
	removed := w.removed.Load()
	return removed != nil && !removed.Before(since)
}

// Add adds a window of a table.
func (w *Windows) Add(table, window uint32) {
	if w.Has(table, window) {
		return
	}
	w.replace(table, func(all []uint32) []uint32 {
		at, known := slices.BinarySearch(all, window)
		switch {
		case known:
			return all
		case at == len(all): // as time goes by; no reader looks beyond its own end
			return append(all, window)
		}
		return slices.Insert(slices.Clone(all), at, window)
	})
}

// Remove removes a window that holds no rows any more.
// Call it once the keys are gone, or no read may use them: hadSince trusts its time.
func (w *Windows) Remove(table, window uint32) {
	w.replace(table, func(all []uint32) []uint32 {
		if at, known := slices.BinarySearch(all, window); known {
			w.removed.Store(new(time.Now()))
			return slices.Delete(slices.Clone(all), at, at+1)
		}
		return all
	})
}

func (w *Windows) replace(table uint32, change func([]uint32) []uint32) {
	w.mu.Lock()
	defer w.mu.Unlock()
	next := map[uint32][]uint32{}
	if before := w.byTable.Load(); before != nil {
		maps.Copy(next, *before)
	}
	if next[table] = change(next[table]); len(next[table]) == 0 {
		delete(next, table)
	}
	w.byTable.Store(&next)
}

// between returns the windows from first to last that lie at or above the floor.
func (w *Windows) between(table, first, last, floor uint32) []uint32 {
	all := w.of(table)
	from, _ := slices.BinarySearch(all, max(first, floor))
	to, exact := slices.BinarySearch(all, last)
	if exact {
		to++
	}
	return all[from:max(from, to)]
}

// prefixes returns the prefix of each window that may hold rows, in order.
func (w *Windows) prefixes() (prefixes [][]byte) {
	byTable := w.byTable.Load()
	if byTable == nil {
		return nil
	}
	for _, table := range slices.Sorted(maps.Keys(*byTable)) {
		for _, window := range (*byTable)[table] {
			prefixes = append(prefixes, record.AppendWindowPrefix(nil, table, window))
		}
	}
	return prefixes
}

// Windows lists the windows of a table that may hold rows, ascending.
func (e *Engine) Windows(table uint32) []uint32 {
	return slices.Clone(e.windows.of(table))
}

// Excise removes every window of a table below a floor, at the cost of a few
// file operations whatever the number of rows. No committer may be writing below
// the floor: callers have made the committers refuse such rows before, and call
// it inside Between.
func (e *Engine) Excise(table, below uint32) error {
	if below == 0 {
		return nil
	}
	lower, upper := record.AppendSpacePrefix(nil, table, record.SpaceWindows), record.AppendWindowPrefix(nil, table, below)
	if doomed := e.windows.between(table, 0, below-1, 0); len(doomed) == 0 {
		e.exciseRemnants(Span{Lower: lower, Upper: upper})
		return nil
	}
	err := e.Cut(lower, upper)
	if errors.Is(err, ErrCorrupt) {
		// A range deletion frees the space later, but reads nothing. Waiting for the repair is no
		// choice: a node removes these windows before it starts to serve.
		err = e.rewrite(func(b *Batch) error {
			b.DeleteRange(lower, upper)
			return nil
		})
	}
	if err != nil {
		return fmt.Errorf("storage: excise windows of table %d below %d: %w", table, below, err)
	}
	e.windows.replace(table, func(all []uint32) []uint32 {
		at, _ := slices.BinarySearch(all, below)
		return all[at:]
	})
	return nil
}

// exciseRemnants frees what runs still store of windows that have no rows: packs that were deleted before
// the last start, and synopses that release 0.5 only marked as deleted. No read depends on that, so a
// failure must not keep the node from serving.
func (e *Engine) exciseRemnants(s Span) {
	if e.Disk.check() != nil || !e.runs.Stores(runs.Span(s)) {
		return // on a full disk the reclaimer searches all files
	}
	if err := e.Cut(s.Lower, s.Upper); err != nil {
		e.env.Logger.Warn("storage: cannot free the files of windows that have no rows; the next start will retry", "error", err)
	}
}
