package recent

import (
	"bytes"
	"container/heap"
	"sort"
)

// Batch is keys that are committed together, in ascending order.
type Batch struct {
	keys   []byte
	ends   []uint32 // of each key in keys
	newest int64    // the greatest time of their fragments
}

// NewBatch returns an empty batch with room for so many keys, of so many bytes together.
func NewBatch(keys, size int) *Batch {
	return &Batch{keys: make([]byte, 0, size), ends: make([]uint32, 0, keys)}
}

// Add copies a key that is not before the last one. latest is the time of its fragment.
func (b *Batch) Add(key []byte, latest int64) {
	b.keys = append(b.keys, key...)
	b.ends = append(b.ends, uint32(len(b.keys)))
	b.newest = max(b.newest, latest)
}

// batchOverhead is about the memory of an empty batch and of its place in the journal.
const batchOverhead = 112

func (b *Batch) size() int { return cap(b.keys) + 4*cap(b.ends) + batchOverhead }

func (b *Batch) key(i int) []byte {
	if i == 0 {
		return b.keys[:b.ends[0]]
	}
	return b.keys[b.ends[i-1]:b.ends[i]]
}

// Cursor merges batches into one ascending walk, in which no key repeats. It moves only forward, and
// begins with First or SeekGE. It belongs to one goroutine.
type Cursor struct {
	heap  positions
	begun bool
}

// position is the next key of a batch.
type position struct {
	batch *Batch
	index int
	key   []byte
}

// First moves to the first key, and reports whether there is one.
func (c *Cursor) First() bool { return c.SeekGE(nil) }

// SeekGE moves to the first key at or after a target, but never back. It reports whether there is one.
func (c *Cursor) SeekGE(target []byte) bool {
	if !c.begun {
		c.begin(target)
	}
	for len(c.heap) > 0 && bytes.Compare(c.Key(), target) < 0 {
		c.moved(c.heap[0].seek(target))
	}
	return len(c.heap) > 0
}

func (c *Cursor) begin(target []byte) {
	kept := c.heap[:0]
	for _, p := range c.heap {
		if p.seek(target) {
			kept = append(kept, p)
		}
	}
	c.heap, c.begun = kept, true
	heap.Init(&c.heap)
}

// NextPrefix moves to the next key, and reports whether there is one. Pebble's iterator has that name.
func (c *Cursor) NextPrefix() bool {
	present := c.Key()
	for len(c.heap) > 0 && bytes.Equal(c.Key(), present) {
		c.moved(c.heap[0].standAt(c.heap[0].index + 1))
	}
	return len(c.heap) > 0
}

// Key returns the present key, which must not be changed.
func (c *Cursor) Key() []byte { return c.heap[0].key }

// moved restores the heap's order, after its first position has moved to a key or found none.
func (c *Cursor) moved(found bool) {
	if found {
		heap.Fix(&c.heap, 0)
	} else {
		heap.Pop(&c.heap)
	}
}

func (p *position) seek(target []byte) bool {
	passed := sort.Search(len(p.batch.ends)-p.index, func(i int) bool {
		return bytes.Compare(p.batch.key(p.index+i), target) >= 0
	})
	return p.standAt(p.index + passed)
}

func (p *position) standAt(index int) bool {
	if index == len(p.batch.ends) {
		return false
	}
	p.index, p.key = index, p.batch.key(index)
	return true
}

// positions is a heap.Interface, with the least key first.
type positions []position

func (h positions) Len() int           { return len(h) }
func (h positions) Less(i, j int) bool { return bytes.Compare(h[i].key, h[j].key) < 0 }
func (h positions) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (h *positions) Push(p any)        { *h = append(*h, p.(position)) }

// Pop returns nothing, since nobody uses the position, and returning it would allocate.
func (h *positions) Pop() any {
	*h = (*h)[:len(*h)-1]
	return nil
}
