package rowlog

import (
	"encoding/binary"
	"math"
	"slices"

	"github.com/dunlindb/dunlin/internal/format/varint"
)

// Removal is rows that are to leave a buffer. It names them by their offsets, so its stored form has
// none of their bytes, and needs no order among the commits. The zero value is empty.
type Removal struct {
	leaves []leafRemoval // in order
}

type leafRemoval struct {
	window, leaf int // in the view that they were found in
	prefix       [windowSize]byte
	offsets      []uint32
}

// Add adds the rows that a view has in a span. Spans must come in order, and all from one view.
func (r *Removal) Add(v *View, lower, upper []byte) {
	var c Cursor
	c.Reset(v, lower, upper, 0)
	for ok := c.Seek(lower, false); ok; ok = c.Step() {
		if n := len(r.leaves); n == 0 || r.leaves[n-1].window != c.window || r.leaves[n-1].leaf != c.leaf {
			r.leaves = append(r.leaves, leafRemoval{window: c.window, leaf: c.leaf, prefix: v.windows[c.window].prefix})
		}
		l := &r.leaves[len(r.leaves)-1]
		for _, fragment := range c.fragments {
			l.offsets = append(l.offsets, fragment.offset())
		}
	}
}

// Empty reports whether there is no row to remove.
func (r *Removal) Empty() bool { return len(r.leaves) == 0 }

// Encode returns the stored form of a removal that is not empty, and the first of its offsets. No other
// removal from the buffer has that offset.
func (r *Removal) Encode() (encoded []byte, first uint32) {
	var all []uint32
	for _, l := range r.leaves {
		all = append(all, l.offsets...)
	}
	slices.Sort(all)
	var last uint32
	for _, offset := range all {
		encoded = binary.AppendUvarint(encoded, uint64(offset-last))
		last = offset
	}
	return encoded, all[0]
}

// AppendRemoved appends the offsets of a stored removal. ok is false for bytes that Encode has not written.
func AppendRemoved(offsets []uint32, encoded []byte) (_ []uint32, ok bool) {
	in := varint.NewReader(encoded)
	for last := uint64(0); in.Len() > 0; {
		last += in.UpTo(math.MaxUint32 - last)
		offsets = append(offsets, uint32(last))
	}
	return offsets, in.Done()
}

// Remove takes rows out of later views. It replaces their windows and leaves, so earlier views keep the rows.
func (b *Buffer) Remove(r *Removal) {
	b.mu.Lock()
	defer b.mu.Unlock()
	next := *b.View()
	next.windows = slices.Clone(next.windows)
	var w *window
	for _, l := range r.leaves {
		if w == nil || w.prefix != l.prefix {
			i, _ := next.findWindow(l.prefix[:])
			w = next.windows[i].clone()
			next.windows[i] = w
		}
		slices.Sort(l.offsets)
		w.leaves[l.leaf].Store(w.leaves[l.leaf].Load().without(b.arena, l.offsets))
	}
	b.view.Store(&next)
}

func (w *window) clone() *window {
	clone := &window{prefix: w.prefix}
	for i := range w.leaves {
		clone.leaves[i].Store(w.leaves[i].Load())
		clone.last[i].Store(w.last[i].Load())
	}
	clone.bytes.Store(w.bytes.Load())
	return clone
}
