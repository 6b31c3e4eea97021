package replica

import (
	"slices"

	"github.com/dunlindb/dunlin/record"
	"github.com/dunlindb/dunlin/storage"
	"github.com/dunlindb/dunlin/token"
)

// Garbage is what tombstone GC may drop one day: tombstones, data with a TTL, and shadowed rows.
// A dirty leaf that is known to have none need not be read while it is being written.

// hasGarbage reports whether a fragment may have any. Partition headers mostly do, and are not decoded.
func (m *marks) hasGarbage(space record.Space, fragment []byte) bool {
	if space == record.SpaceHeads || len(fragment) > inspectedMax || record.DecodeRow(fragment, &m.row) != nil {
		return true
	}
	expires := func(c record.Cell) bool { return c.Tombstone || c.TTL > 0 }
	return !m.row.Deletion.IsZero() || m.row.Liveness.TTL > 0 || slices.ContainsFunc(m.row.Cells, expires)
}

// inspectedMax limits the time that a committer spends on a fragment, and the cells that it retains.
const inspectedMax = 64 << 10

// addGarbage notes that a leaf gets some with the batch at hand.
func (m *marks) addGarbage(b *storage.Batch, s *leafSet, r token.RangeID) {
	s.newGarbage.put(r)
	if s.garbage.has(r) {
		return
	}
	s.garbage.put(r)
	if s.dirty.has(r) {
		m.recordDirty(b, s, r)
	}
}

// scanned takes up what a hash has found in a leaf that was written meanwhile.
func (m *marks) scanned(b *storage.Batch, cut *record.LeafCut) {
	s, r := m.sets[cut.Space][setKey(cut.Leaf)], cut.Range
	if s == nil || !s.dirty.has(r) {
		return
	}
	switch garbage := s.newGarbage.has(r) || holdsGarbage(&cut.LeafContent); {
	case garbage == s.garbage.has(r):
		return
	case garbage:
		s.garbage.put(r)
	default:
		s.garbage.drop(r)
	}
	m.recordDirty(b, s, r)
}

func holdsGarbage(c *record.LeafContent) bool {
	return c.Oldest != record.Never || c.Expires != record.Never
}

// MayHaveGarbage reports whether a leaf may have tombstones, data with a TTL, or shadowed rows.
func (r *Replica) MayHaveGarbage(l record.Leaf) bool {
	id := l.Range
	l.Range = 0
	found, ok := r.committers[r.engine.CommitterOf(id)].marks.shown.Load(l)
	return !ok || found.(*leafSet).garbage.has(id)
}
