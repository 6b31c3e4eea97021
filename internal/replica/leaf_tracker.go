package replica

import (
	"bytes"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// leafTracker knows which leaves of a committer's ranges were written since they were
// hashed. It belongs to the committer's goroutine. A leaf that has rows has a
// record in the store, below all tables: its content while it is clean, else that
// it is dirty. The record turns dirty in the batch of the first row that is
// written after a hash, so no crash can leave a clean record of other rows. Rows
// after that one find a bit in memory and cost a look at it.
type leafTracker struct {
	ranges *rangeLeaves                               // of the whole replica
	sets   [record.SpacePaxos + 1]map[uint64]*leafSet // by setKey
	tables map[uint32][]*leafSet                      // the same, by table
	list   []*leafSet                                 // the same, in the order in which they came up
	shared sync.Map                                   // the same, for any goroutine

	prefix []byte                 // what the keys at hand begin with
	parts  uint8                  // of a part's bits those that tell their leaves apart
	at     [record.Parts]*leafSet // their sets, by part; nil: not looked up

	changed []token.RangeID        // whose records the batch at hand changes
	cuts    map[record.Leaf]uint64 // leaves not written since they were cut
	ticket  uint64                 // of the last cut
	failed  *atomic.Bool           // a batch with marks was not committed
	key     []byte                 // scratch
	head    record.Head            // scratch
	row     record.Row             // scratch

	arriving map[record.Leaf]struct{} // leaves whose received packs are being installed

	tellsGarbage bool // a view was adopted, so no rollback meets plainRecord and expiringRecord
}

// leafSet is the leaves of all ranges that are otherwise alike: a bit for each range.
type leafSet struct {
	record.Leaf            // of range 0
	known       leafBits   // there is a record
	dirty       leafBits   // which says dirty
	hot         atomicBits // written in this period, and since the last cut
	recent      atomicBits // written in this period before that, or in the last
	hides       leafBits   // of heads: deletions have come since the start, by no copy
	garbage     atomicBits // it may have some
	newGarbage  leafBits   // some may have come since the last cut
	expiring    atomicBits // it may have data with a TTL
	newExpiring leafBits   // some has come since the last cut

	firstExpiry atomic.Int64 // nothing in the expiring leaves expires before this Unix second
}

// leafBits has a bit for each range.
type leafBits [token.Ranges / 64]uint64

func (b *leafBits) has(r token.RangeID) bool { return b[r/64]&(1<<(r%64)) != 0 }
func (b *leafBits) put(r token.RangeID)      { b[r/64] |= 1 << (r % 64) }
func (b *leafBits) drop(r token.RangeID)     { b[r/64] &^= 1 << (r % 64) }

// atomicBits is leafBits that other goroutines read.
type atomicBits [token.Ranges / 64]atomic.Uint64

func (b *atomicBits) has(r token.RangeID) bool { return b[r/64].Load()&(1<<(r%64)) != 0 }
func (b *atomicBits) put(r token.RangeID)      { b[r/64].Or(1 << (r % 64)) }
func (b *atomicBits) drop(r token.RangeID)     { b[r/64].And(^uint64(1 << (r % 64))) }

// rangeLeaves is what others may read of all committers' trackers, without waiting for a committer.
type rangeLeaves [token.Ranges]struct {
	changes atomic.Uint64 // counts batches' changes of the range's records, once these can be read
	dirty   dirtyLeaves
	windows storage.Windows // of leaves with a record
	heads   storage.Windows // the same of leaves of heads: their parts
}

// settled counts that changes of some ranges' records can be read, or will never be.
func (m *rangeLeaves) settled(changed []token.RangeID) {
	for _, r := range changed {
		m[r].changes.Add(1)
	}
}

// cutsMax bounds the cuts that were never kept; beyond it all are forgotten.
const cutsMax = 4096

func newLeafTracker(ranges *rangeLeaves) *leafTracker {
	m := &leafTracker{ranges: ranges, tables: map[uint32][]*leafSet{}, cuts: map[record.Leaf]uint64{}, failed: &atomic.Bool{}}
	m.arriving = map[record.Leaf]struct{}{}
	for space := range m.sets {
		m.sets[space] = map[uint64]*leafSet{}
	}
	return m
}

// setKey tells the sets of a space apart.
func setKey(l record.Leaf) uint64 { return uint64(l.Table)<<32 | uint64(l.Window) | uint64(l.Part) }

// set finds or makes the set of a leaf.
func (m *leafTracker) set(l record.Leaf) *leafSet {
	s := m.sets[l.Space][setKey(l)]
	if s == nil {
		l.Range = 0
		s = &leafSet{Leaf: l}
		s.firstExpiry.Store(record.Never)
		m.sets[l.Space][setKey(l)] = s
		m.tables[l.Table] = append(m.tables[l.Table], s)
		m.list = append(m.list, s)
		m.shared.Store(l, s)
	}
	return s
}

// wasWritten reports whether a leaf was written in this period or the last. Any goroutine
// may ask.
func (m *leafTracker) wasWritten(l record.Leaf) bool {
	r := l.Range
	l.Range = 0
	found, ok := m.shared.Load(l)
	if !ok {
		return false
	}
	return found.(*leafSet).wasWritten(r)
}

func (s *leafSet) wasWritten(r token.RangeID) bool { return s.hot.has(r) || s.recent.has(r) }

// markKnown notes that there is a record of a set's leaf.
func (m *leafTracker) markKnown(s *leafSet, r token.RangeID) {
	if s.known.has(r) {
		return
	}
	s.known.put(r)
	switch s.Space {
	case record.SpaceWindows:
		m.ranges[r].windows.Add(s.Table, s.Window)
	case record.SpaceHeads:
		m.ranges[r].heads.Add(s.Table, uint32(s.Part))
	}
}

// markUnknown notes that there is none any more.
func (m *leafTracker) markUnknown(s *leafSet, r token.RangeID) {
	s.known.drop(r)
	switch s.Space {
	case record.SpaceWindows:
		m.ranges[r].windows.Remove(s.Table, s.Window)
	case record.SpaceHeads:
		m.ranges[r].heads.Remove(s.Table, uint32(s.Part))
	}
}

func (s *leafSet) leaf(r token.RangeID) record.Leaf {
	l := s.Leaf
	l.Range = r
	return l
}

// write marks the leaf of a row or head that is about to be merged. Its key was
// parsed before. copied is the ticket of the copy that it is part of, if any: what comes by
// the copy of a leaf does not end it.
func (m *leafTracker) write(b *storage.Batch, v *schema.View, key, value []byte, copied uint64) {
	s, r := m.leafOf(key)
	if !s.newGarbage.has(r) {
		m.inspect(b, s, r, value)
	}
	switch heads := s.Space == record.SpaceHeads; {
	case copied > 0 && m.cuts[s.leaf(r)] == copied:
		m.markDirty(b, s, r)
	case heads || !s.hot.has(r):
		m.markWritten(b, s, r)
	}
	if s.Space == record.SpaceHeads && m.markHidden(b, v, s, r, value) && copied == 0 {
		s.hides.put(r)
	}
}

// writeBlock is write for the rows of a block.
func (m *leafTracker) writeBlock(b *storage.Batch, block *storage.Block) {
	s, r := m.leafOf(block.First)
	if !s.newGarbage.has(r) {
		m.noteGarbage(b, s, r, block.Expires)
	}
	if !s.hot.has(r) {
		m.markWritten(b, s, r)
	}
}

// leafOf finds or makes the set of a key's leaf.
func (m *leafTracker) leafOf(key []byte) (*leafSet, token.RangeID) {
	if len(m.prefix) == 0 || !bytes.HasPrefix(key, m.prefix) {
		m.switchPrefix(key)
	}
	t, _ := record.KeyToken(key)
	part := record.PartOf(t) & m.parts
	s, r := m.at[part], t.Range()
	if s == nil {
		leaf, _ := record.LeafOf(key)
		s = m.set(leaf)
		m.at[part] = s
	}
	return s, r
}

// switchPrefix turns to keys that begin as one does.
func (m *leafTracker) switchPrefix(key []byte) {
	clear(m.at[:int(m.parts)+1])
	table, _ := record.KeyTable(key)
	if window, ok := record.KeyWindow(key); ok {
		m.prefix, m.parts = record.AppendWindowPrefix(m.prefix[:0], table, window), 0
		return
	}
	space, _ := record.KeySpace(key)
	m.prefix, m.parts = record.AppendSpacePrefix(m.prefix[:0], table, space), record.Parts-1
}

// markWritten marks a leaf, in the batch if it was clean or unknown.
func (m *leafTracker) markWritten(b *storage.Batch, s *leafSet, r token.RangeID) {
	s.hot.put(r)
	if len(m.cuts) > 0 {
		delete(m.cuts, s.leaf(r))
	}
	m.markDirty(b, s, r)
}

// markDirty records that a leaf is dirty, if it was clean or unknown.
func (m *leafTracker) markDirty(b *storage.Batch, s *leafSet, r token.RangeID) {
	if s.dirty.has(r) {
		return
	}
	m.markKnown(s, r)
	s.dirty.put(r)
	m.recordDirty(b, s, r)
	m.ranges[r].dirty.add(s)
	m.changed = append(m.changed, r)
}

// recordDirty writes the record of a dirty leaf.
func (m *leafTracker) recordDirty(b *storage.Batch, s *leafSet, r token.RangeID) {
	m.key = appendLeafKey(m.key[:0], s.leaf(r))
	if m.tellsGarbage {
		b.Set(m.key, s.dirtyRecordOf(r))
	} else {
		b.Set(m.key, dirtyRecord)
	}
}

// takeChanged returns the ranges whose records the batch at hand changes, for whoever hears
// when it is committed.
func (m *leafTracker) takeChanged() (changed []token.RangeID) {
	changed, m.changed = m.changed, nil
	return changed
}

// markHidden marks the leaves of rows that a head's deletions may reach: what a deletion hides is
// left out of a leaf's content. It reports whether there are any deletions.
func (m *leafTracker) markHidden(b *storage.Batch, v *schema.View, heads *leafSet, r token.RangeID, fragment []byte) (any bool) {
	first, last := m.deletedWindows(v, heads.Table, fragment)
	if first > last {
		return false
	}
	for _, s := range m.tables[heads.Table] {
		inside := s.Space != record.SpaceWindows || first <= s.Window && s.Window <= last
		switch {
		case !inside || !s.HasRowsOf(heads.Leaf):
		case s.known.has(r):
			m.addGarbage(b, s, r)
			m.markWritten(b, s, r)
		default:
			delete(m.cuts, s.leaf(r)) // its first rows may be on their way, by a copy
		}
	}
	return true
}

// deletedWindows returns the windows that a head's deletions may reach: all of them if the
// fragment cannot be read; first above last if there are none.
func (m *leafTracker) deletedWindows(v *schema.View, table uint32, fragment []byte) (first, last uint32) {
	const all = 1<<32 - 1
	t := v.Table(table)
	if t == nil || record.DecodeHead(fragment, &m.head) != nil || !m.head.Deletion.IsZero() {
		return 0, all
	}
	first, last = all, 0
	for _, deleted := range m.head.Ranges {
		from, to := t.Shape.WindowBounds(deleted.Start, deleted.End)
		first, last = min(first, from), max(last, to)
	}
	return first, last
}

// beginCopy begins to copy leaves, but for those that have rows, or whose rows a deletion may hide
// that is not where they come from.
func (m *leafTracker) beginCopy(leaves []record.Leaf) (ticket uint64) {
	m.ticket++
	ticket = m.ticket
	for _, l := range leaves {
		hidden := func(s *leafSet) bool { return l.HasRowsOf(s.leaf(l.Range)) && s.hides.has(l.Range) }
		if !m.set(l).known.has(l.Range) && !slices.ContainsFunc(m.tables[l.Table], hidden) {
			m.beginHash(l, ticket)
		}
	}
	return ticket
}

// beginHashes is beginHash for leaves that share a new ticket.
func (m *leafTracker) beginHashes(leaves ...record.Leaf) (ticket uint64) {
	m.ticket++
	for _, l := range leaves {
		m.beginHash(l, m.ticket)
	}
	return m.ticket
}

// beginHash begins a hash of a leaf: what is written from now on is noticed by recordHash.
func (m *leafTracker) beginHash(l record.Leaf, ticket uint64) {
	s := m.set(l)
	if s.hot.has(l.Range) {
		s.hot.drop(l.Range)
		s.recent.put(l.Range)
	}
	s.newGarbage.drop(l.Range)
	s.newExpiring.drop(l.Range)
	if len(m.cuts) >= cutsMax {
		clear(m.cuts)
	}
	m.cuts[l] = ticket
}

// recordHash makes a leaf clean, unless it was written since its cut. The record of a
// leaf without rows goes.
func (m *leafTracker) recordHash(b *storage.Batch, cut *record.LeafCut) bool {
	if _, pending := m.arriving[cut.Leaf]; pending {
		return false
	}
	if m.cuts[cut.Leaf] != cut.Ticket {
		if s := m.sets[cut.Space][setKey(cut.Leaf)]; s != nil && s.dirty.has(cut.Range) {
			m.replaceGarbage(b, s, cut)
		}
		return false
	}
	delete(m.cuts, cut.Leaf)
	s, r := m.set(cut.Leaf), cut.Range
	s.newGarbage.drop(r)
	s.newExpiring.drop(r)
	if s.dirty.has(r) {
		m.ranges[r].dirty.remove(s)
	}
	s.dirty.drop(r)
	m.replaceGarbage(b, s, cut)
	m.changed = append(m.changed, r)
	m.key = appendLeafKey(m.key[:0], cut.Leaf)
	if cut.Keys == 0 && cut.Bytes == 0 {
		m.markUnknown(s, r)
		s.garbage.drop(r)
		b.Delete(m.key)
		return true
	}
	m.markKnown(s, r)
	b.Set(m.key, appendCleanRecord(nil, &cut.LeafContent))
	return true
}

// rotate begins a new period of settling.
func (m *leafTracker) rotate() {
	for _, s := range m.list {
		for i := range s.hot {
			s.recent[i].Store(s.hot[i].Swap(0))
		}
	}
}

// rewriteDirty writes every dirty mark again, after a batch with marks has failed:
// nobody knows which of them are on disk.
func (m *leafTracker) rewriteDirty(b *storage.Batch) {
	for _, s := range m.list {
		for r := range token.RangeID(token.Ranges) {
			if s.dirty.has(r) {
				m.recordDirty(b, s, r)
				m.changed = append(m.changed, r)
			}
		}
	}
}

// gone reports whether the leaves of a set are those of a dropped table, or lie below a
// retention floor. A table that a view does not have, and does not name as dropped either,
// is not gone: rows must not go for want of a fact.
func (s *leafSet) gone(v *schema.View) bool {
	if t := v.Table(s.Table); t != nil {
		return s.Space == record.SpaceWindows && s.Window < t.Floor
	}
	return v.Dropped.Has(s.Table)
}

// forget drops the sets that are gone, with their records, and the rows of dropped tables.
// It returns these.
func (m *leafTracker) forget(b *storage.Batch, v *schema.View) (dropped []uint32) {
	for table := range m.tables {
		if v.Dropped.Has(table) {
			b.DeleteTable(table)
			dropped = append(dropped, table)
		}
	}
	kept := m.list[:0]
	for _, s := range m.list {
		if !s.gone(v) {
			kept = append(kept, s)
			continue
		}
		delete(m.sets[s.Space], setKey(s.Leaf))
		m.shared.Delete(s.Leaf)
		if m.tables[s.Table] = slices.DeleteFunc(m.tables[s.Table], func(o *leafSet) bool { return o == s }); len(m.tables[s.Table]) == 0 {
			delete(m.tables, s.Table)
		}
		for r := range token.RangeID(token.Ranges) {
			if s.known.has(r) {
				m.forgetLeaf(b, s, r)
			}
		}
	}
	clear(m.list[len(kept):])
	m.list, m.at, m.prefix = kept, [record.Parts]*leafSet{}, m.prefix[:0]
	slices.Sort(dropped)
	return dropped
}

// forgetLeaf drops the record of a leaf whose set goes.
func (m *leafTracker) forgetLeaf(b *storage.Batch, s *leafSet, r token.RangeID) {
	if s.dirty.has(r) {
		m.ranges[r].dirty.remove(s)
	}
	delete(m.cuts, s.leaf(r))
	m.changed = append(m.changed, r)
	m.markUnknown(s, r)
	m.key = appendLeafKey(m.key[:0], s.leaf(r))
	b.Delete(m.key)
}
