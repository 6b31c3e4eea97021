package replica

import (
	"slices"
	"sync/atomic"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/ring/token"
)

// dirtyLeaves lists the dirty leaves of one range. The range's committer changes the list only when a leaf
// turns dirty or clean, so most writes never take its lock.
type dirtyLeaves struct {
	count atomic.Int64 // of sets

	mu   panics.Mutex // guards sets
	sets []*leafSet   // in the order of their leaves
}

func (d *dirtyLeaves) add(s *leafSet) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if at, found := d.find(s); !found {
		d.sets = slices.Insert(d.sets, at, s)
		d.count.Add(1)
	}
}

func (d *dirtyLeaves) remove(s *leafSet) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if at, found := d.find(s); found {
		d.sets = slices.Delete(d.sets, at, at+1)
		d.count.Add(-1)
	}
}

func (d *dirtyLeaves) find(s *leafSet) (at int, found bool) {
	return slices.BinarySearchFunc(d.sets, s, func(a, b *leafSet) int { return a.Compare(b.Leaf) })
}

// DirtyInRange is InRange for the dirty leaves alone, and reads no record. It may already list a leaf whose
// first write is still being committed.
func (ls *Leaves) DirtyInRange(id token.RangeID) []record.LeafState {
	d := &ls.ranges[id].dirty
	d.mu.Lock()
	defer d.mu.Unlock()
	states := make([]record.LeafState, len(d.sets))
	for i, s := range d.sets {
		states[i] = record.LeafState{Leaf: s.leaf(id), Recent: s.wasWritten(id)}
	}
	return states
}
