package rowlog

import (
	"bytes"
	"slices"
	"sort"
	"sync"
	"sync/atomic"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/ring/token"
)

// About how many bytes of the Go heap the index takes for each thing in it, with room to grow.
const (
	rowCost    = 16
	leafCost   = 96
	commitCost = 48
	// WindowCost is charged, but does not count in Buffer.Size: the caller limits the windows.
	WindowCost = 12 << 10
)

// chargeSteps is in how many steps a buffer charges for its arena.
const chargeSteps = 16

// Charge takes bytes from the memory budget, and returns a function that gives them back. It must not block.
type Charge func(bytes int) (release func())

// Buffer has the rows of one generation in memory. It is safe for concurrent use.
//
// A writer calls Reserve, Encode and Publish in that order. Only Publish takes turns with other writers.
type Buffer struct {
	generation uint32
	arena      arena
	charge     Charge
	reserved   atomic.Int64 // bytes of the arena
	indexed    atomic.Int64 // bytes of the heap
	view       atomic.Pointer[View]

	mu       panics.Mutex      // is held to replace view, and guards the fields below
	turn     sync.Cond         // view.end has risen
	skipped  map[uint32]uint32 // the end of each commit that has failed before its turn, by its offset
	charged  int64
	releases []func()

	arrivalsMu panics.Mutex // guards arrivals
	arrivals   []arrival    // in order
}

// View is the rows of a buffer at one moment.
type View struct {
	arena   arena
	end     uint32    // rows from here on came later, although leaves may list them
	windows []*window // in the order of their keys
	commits []commitTime
}

// window is a buffer's rows in one window of a table. Later views share it until rows are removed.
type window struct {
	prefix [windowSize]byte
	leaves [token.Ranges]atomic.Pointer[leaf]
	// last has the offset of each leaf's newest row, or 0. A tail finds the few leaves with new rows
	// here, without a visit to the others.
	last  [token.Ranges]atomic.Uint32
	bytes atomic.Int64 // of the rows, removed ones too
}

// commitTime is a published commit.
type commitTime struct {
	offset, end uint32
	newest      int64 // the greatest Row.Latest of the commit
	through     int64 // and of all commits up to it
}

// arrival says that all rows before end were visible before the store's arrival mark rose above mark.
type arrival struct {
	end  uint32
	mark uint64
}

// NewBuffer returns an empty buffer for commits of up to capacity bytes together. Free must follow.
func NewBuffer(generation uint32, capacity int, charge Charge) (*Buffer, error) {
	memory, err := newArena(capacity)
	if err != nil {
		return nil, err
	}
	return newBuffer(generation, memory, charge), nil
}

func newBuffer(generation uint32, memory arena, charge Charge) *Buffer {
	b := &Buffer{generation: generation, arena: memory, charge: charge, skipped: map[uint32]uint32{}}
	b.turn.L = &b.mu
	b.view.Store(&View{arena: memory})
	return b
}

// Reuse takes the place of Free, and returns an empty buffer with the same memory. New pages would cost
// a fault each, which is a third of what a commit costs.
func (b *Buffer) Reuse(generation uint32) *Buffer {
	next := newBuffer(generation, b.arena, b.charge)
	next.charged, next.releases = b.charged, b.releases
	return next
}

// Free gives the memory back. No View of the buffer may be in use.
func (b *Buffer) Free() {
	b.arena.free()
	for _, release := range b.releases {
		release()
	}
}

// View returns the rows that are published.
func (b *Buffer) View() *View { return b.view.Load() }

// Size returns the bytes of the reserved commits, and those of the index.
func (b *Buffer) Size() (rows, index int64) { return b.reserved.Load(), b.indexed.Load() }

// Reserve gives a commit its place, and reports whether it fits. Calls must not overlap. If the
// commit fits, Publish or Skip must follow soon, since later commits wait for that.
func (b *Buffer) Reserve(c *Commit) bool {
	offset := b.reserved.Load()
	if offset+int64(c.Size()) > int64(len(b.arena)) {
		return false
	}
	c.offset = uint32(offset)
	b.reserved.Add(int64(c.Size()))
	return true
}

// Encode copies a commit to its place, and returns the bytes for the log.
func (b *Buffer) Encode(c *Commit) []byte { return c.append(b.arena[c.offset:c.offset], b.generation) }

// Publish adds a commit's rows to the view, after those of all earlier commits.
func (b *Buffer) Publish(c *Commit) {
	for _, l := range b.publish(c) {
		l.segments(b.arena)
	}
}

// Skip takes the place of Publish for a commit that was not logged. It does not wait for earlier commits,
// which a panic inside Pebble may have blocked for good.
func (b *Buffer) Skip(c *Commit) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.skipped[c.offset] = c.offset + uint32(c.Size())
	b.show(*b.View())
}

// show replaces the view, and lets the next commit pass. mu is held.
func (b *Buffer) show(next View) {
	for end := b.skipped[next.end]; end > 0; end = b.skipped[end] {
		next.end = end
	}
	b.view.Store(&next)
	b.turn.Broadcast()
}

func (b *Buffer) publish(c *Commit) (crowded []*leaf) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for b.View().end != c.offset {
		b.turn.Wait()
	}
	next := *b.View()
	next.end += uint32(c.Size())
	crowded = b.index(&next, commitTime{offset: c.offset, end: next.end, newest: c.newest}, nil)
	b.show(next)
	return crowded
}

// index adds an encoded commit to a view that is not published yet, without the rows at some sorted
// offsets. It returns the leaves that should be sorted. mu is held.
func (b *Buffer) index(v *View, c commitTime, removed []uint32) (crowded []*leaf) {
	cost := int64(commitCost)
	var w *window
	for at := c.offset + commitHeaderSize; at < c.end; {
		key, _, rest, _ := record.NextEntry(b.arena[at:c.end]) // the commit was encoded or checked here
		offset := at
		at = c.end - uint32(len(rest))
		if _, found := slices.BinarySearch(removed, offset); found {
			continue
		}
		if w == nil || w.prefix != [windowSize]byte(key) {
			w = v.windowFor(key)
		}
		ordinal := ordinalOf(key)
		id := rangeOf(ordinal)
		l := w.leaves[id].Load()
		if l == nil {
			l = new(leaf)
			w.leaves[id].Store(l)
			cost += leafCost
		}
		if l.add(ref(tokenBits(ordinal))<<32 | ref(offset)) {
			crowded = append(crowded, l)
		}
		w.last[id].Store(offset)
		w.bytes.Add(int64(at - offset))
		cost += rowCost
	}
	c.through = c.newest
	if n := len(v.commits); n > 0 {
		c.through = max(c.through, v.commits[n-1].through)
	}
	v.commits = append(v.commits, c)
	indexed := b.indexed.Add(cost)
	b.chargeFor(int64(c.end) + indexed + int64(len(v.windows))*WindowCost)
	return crowded
}

// chargeFor has at least so many bytes charged. mu is held.
func (b *Buffer) chargeFor(bytes int64) {
	if bytes <= b.charged {
		return
	}
	more := bytes - b.charged + int64(len(b.arena)/chargeSteps)
	b.releases = append(b.releases, b.charge(int(more)))
	b.charged += more
}

// findWindow returns the index of the first window that does not lie before a key or a bound.
func (v *View) findWindow(key []byte) (index int, found bool) {
	return slices.BinarySearchFunc(v.windows, key[:min(len(key), windowSize)], func(w *window, prefix []byte) int {
		return bytes.Compare(w.prefix[:], prefix)
	})
}

// windowFor finds or adds the window of a key, in a view that is not published yet.
func (v *View) windowFor(key []byte) *window {
	i, found := v.findWindow(key)
	if !found {
		v.windows = slices.Insert(slices.Clone(v.windows), i, &window{prefix: [windowSize]byte(key)})
	}
	return v.windows[i]
}

// Windows returns how many windows have had rows.
func (v *View) Windows() int { return len(v.windows) }

// HasWindow reports whether the window of a key has had rows.
func (v *View) HasWindow(key []byte) bool {
	_, found := v.findWindow(key)
	return found
}

// Bytes returns the bytes that were written to the windows whose keys begin with a prefix.
func (v *View) Bytes(prefix []byte) (total int64) {
	for _, w := range v.windows {
		if bytes.HasPrefix(w.prefix[:], prefix) {
			total += w.bytes.Load()
		}
	}
	return total
}

// WrittenAfter returns an offset before which no row has a later Row.Latest than a time.
func (v *View) WrittenAfter(after int64) uint32 {
	i := sort.Search(len(v.commits), func(i int) bool { return v.commits[i].through > after })
	if i == len(v.commits) {
		return v.end
	}
	return v.commits[i].offset
}

// NoteArrival records that readers could see a view before the store's arrival mark rose above mark.
// Views and marks must come in order. NoteArrival does not wait for Publish.
func (b *Buffer) NoteArrival(v *View, mark uint64) {
	b.arrivalsMu.Lock()
	defer b.arrivalsMu.Unlock()
	if n := len(b.arrivals); n > 0 && b.arrivals[n-1].mark == mark {
		b.arrivals[n-1].end = v.end
		return
	}
	b.arrivals = append(b.arrivals, arrival{v.end, mark})
}

// ArrivedSince returns an offset before which all rows were visible when a mark was taken.
func (b *Buffer) ArrivedSince(mark uint64) uint32 {
	b.arrivalsMu.Lock()
	defer b.arrivalsMu.Unlock()
	i := sort.Search(len(b.arrivals), func(i int) bool { return b.arrivals[i].mark >= mark })
	if i == 0 {
		return 0
	}
	return b.arrivals[i-1].end
}
