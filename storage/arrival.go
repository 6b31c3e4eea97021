package storage

import (
	"encoding/binary"
	"math"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"

	"github.com/dunlindb/dunlin/storage/internal/runs"
)

// Arrival is a mark in the order in which rows reach one store. Marks only grow, also across
// restarts, and depend on no clock. Zero is before all rows.
type Arrival uint64

// Unsealed is no mark. In its place, CursorSince finds the keys that are stored outside sealed runs.
const Unsealed Arrival = math.MaxUint64

const (
	arrivalProperty = "dunlin.arrival"

	// A mark is the boot number, and below it a counter of the marks taken since.
	arrivalCounterBits = 40
)

// arrivals holds the latest mark. Each table file has as a property what that was when the file
// was finished. A row that is committed after a mark was taken can therefore only be in a memtable,
// or in a file whose property is at least that mark.
type arrivals struct{ latest atomic.Uint64 }

// load begins above the marks of earlier starts. It precedes opening the row store, which makes
// files at once of what is in its log.
func (a *arrivals) load(meta *Meta) error {
	value, _, err := meta.Get(keyBoot)
	boot, _ := binary.Uvarint(value) // 0 in a new directory; identify refuses an unreadable one
	a.latest.Store((boot + 1) << arrivalCounterBits)
	return err
}

// bound is at or after the arrival of every row that has been committed.
func (a *arrivals) bound() Arrival { return Arrival(a.latest.Load()) }

// MarkArrival returns a new mark. CursorSince finds every row that is committed after the call.
func (e *Engine) MarkArrival() Arrival { return Arrival(e.arrivals.latest.Add(1)) }

// CursorSince is Cursor over a superset of the keys that were written since a mark was taken.
// Only its keys mean anything, and some of them may have been deleted: it does not see the
// older files, which hold other fragments and deletions.
func (e *Engine) CursorSince(lower, upper []byte, since Arrival) (*Cursor, error) {
	if since == Unsealed {
		return e.cursor(runs.IterOptions{Lower: lower, Upper: upper, ArrivedSince: uint64(since)})
	}
	if since > e.arrivals.bound() { // not a mark of this store, so it rules nothing out
		return e.Cursor(lower, upper)
	}
	filters := append(make([]pebble.BlockPropertyFilter, 0, 2), arrivedSince(since)) // Pebble appends one
	return e.cursor(runs.IterOptions{Lower: lower, Upper: upper, Filters: filters, ArrivedSince: uint64(since)})
}

// arrivalCollector writes the property of one file. Like newestCollector, it ignores keys and blocks.
type arrivalCollector struct {
	newestCollector
	arrivals *arrivals
}

// Name is the property's.
func (arrivalCollector) Name() string { return arrivalProperty }

// FinishTable is called when all keys of the file are known.
func (c arrivalCollector) FinishTable(buf []byte) ([]byte, error) {
	return binary.BigEndian.AppendUint64(buf, uint64(c.arrivals.bound())), nil
}

// arrivedSince skips the files that were finished before a mark was taken.
type arrivedSince Arrival

// Name is the property's.
func (arrivedSince) Name() string { return arrivalProperty }

// Intersects reports whether a file, or a part of it that has no property, must be read.
func (since arrivedSince) Intersects(property []byte) (bool, error) {
	return len(property) != 8 || binary.BigEndian.Uint64(property) >= uint64(since), nil
}

// SyntheticSuffixIntersects is not asked here.
func (arrivedSince) SyntheticSuffixIntersects([]byte, []byte) (bool, error) { return true, nil }
