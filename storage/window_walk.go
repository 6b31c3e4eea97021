package storage

import (
	"cmp"
	"slices"

	"github.com/dunlindb/dunlin/internal/model/record"
)

// WindowIndex knows in which windows a partition has rows. Windows knows that only of a whole token
// range, and in a store with many partitions every range has rows in every window.
type WindowIndex interface {
	// WindowsOf lists the windows from first to last that may have rows of a partition, in ascending
	// order. The list covers all rows that were committed before the call. ok is false if the index
	// cannot promise that.
	WindowsOf(table uint32, partition []byte, first, last uint32) (windows []uint32, ok bool)
}

// A lookup in a WindowIndex costs about as much as the seeks in a few windows. So a read asks only
// after missesBeforeIndex windows without rows, and only if indexedWindowsMin windows remain.
const (
	missesBeforeIndex = 2
	indexedWindowsMin = 8
)

// windowWalk is the windows that a read of one partition has yet to visit.
type windowWalk struct {
	left       []uint32 // ascending; shared with other readers
	descending bool

	index     WindowIndex // nil: the walk visits all windows
	table     uint32
	partition []byte
	misses    int
}

// next takes the next window.
func (w *windowWalk) next() (window uint32, ok bool) {
	last := len(w.left) - 1
	switch {
	case last < 0:
		return 0, false
	case w.descending:
		window, w.left = w.left[last], w.left[:last]
	default:
		window, w.left = w.left[0], w.left[1:]
	}
	return window, true
}

// skipTo drops the windows below a window from an ascending walk.
func (w *windowWalk) skipTo(window uint32) {
	at, _ := slices.BinarySearch(w.left, window)
	w.left = w.left[at:]
}

// missed notes a seek that has found no row of the partition.
//
// The index is read later than the rows' snapshot was taken. That is safe: the index gets a window no
// later than the window's first row, and loses the window only after the last row is gone.
func (w *windowWalk) missed() {
	w.misses++
	if w.index == nil || w.misses != missesBeforeIndex || len(w.left) < indexedWindowsMin {
		return
	}
	if occupied, ok := w.index.WindowsOf(w.table, w.partition, w.left[0], w.left[len(w.left)-1]); ok {
		w.left = occupied
	}
}

// onlyWindow stands for the rows of a table without windows. Its number does not matter.
var onlyWindow = []uint32{0}

// walkOf begins a walk through the windows that a span of a slice crosses.
func (w *Windows) walkOf(q *SliceRequest, span record.Span) windowWalk {
	if q.Shape.Window == 0 {
		return windowWalk{left: onlyWindow}
	}
	first, last := q.Shape.WindowBounds(span.Start, span.End)
	walk := windowWalk{
		left:       cmp.Or(q.Windows, w).between(q.Shape.Table, first, last, q.Floor),
		descending: q.Shape.Clustering[0].Desc != q.Reverse,
		table:      q.Shape.Table,
		partition:  q.Partition,
	}
	if len(q.Gaps) == 0 { // an index that was rebuilt knows nothing of the rows that a gap has lost
		walk.index = q.Index
	}
	return walk
}

// crossedBy lists all windows of walkOf, in walk order.
func (w *Windows) crossedBy(q *SliceRequest, span record.Span) []uint32 {
	walk := w.walkOf(q, span)
	if walk.descending {
		walk.left = slices.Clone(walk.left)
		slices.Reverse(walk.left)
	}
	return walk.left
}
