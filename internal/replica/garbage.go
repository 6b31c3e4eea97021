package replica

import (
	"encoding/binary"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// Garbage is what tombstone GC may drop: tombstones, expired data, and shadowed rows. A dirty leaf
// that is known to have none need not be read while it is being written. Data with a TTL becomes
// garbage later, so its leaves are marked as expiring, and their set knows the first expiry.

const (
	// inspectedMax limits the time that a committer spends on a fragment, and the cells that it retains.
	inspectedMax = 64 << 10
	// expiryStep is the seconds to which a set's first expiry is rounded down, so that it seldom changes.
	expiryStep = 256
)

// garbageFrom returns the Unix second from which a fragment may have any: 0 for a tombstone, and
// record.Never for plain data. Partition headers mostly have some, and are not decoded.
func (m *leafTracker) garbageFrom(space record.Space, fragment []byte) int64 {
	if space == record.SpaceHeads || len(fragment) > inspectedMax || record.DecodeRow(fragment, &m.row) != nil {
		return 0
	}
	return garbageInRow(&m.row)
}

// garbageInRow is garbageFrom for a decoded row.
func garbageInRow(row *record.Row) int64 {
	if !row.Deletion.IsZero() {
		return 0
	}
	from := record.Never
	if row.Liveness.TTL > 0 {
		from = row.Liveness.Expiry
	}
	for i := range row.Cells {
		switch c := &row.Cells[i]; {
		case c.Tombstone:
			return 0
		case c.TTL > 0:
			from = min(from, c.Expiry)
		}
	}
	return from
}

// inspect notes what a fragment of the batch at hand brings to a leaf.
func (m *leafTracker) inspect(b *storage.Batch, s *leafSet, r token.RangeID, fragment []byte) {
	m.noteGarbage(b, s, r, m.garbageFrom(s.Space, fragment))
}

// noteGarbage notes that a leaf gets rows that may have garbage from a Unix second on.
func (m *leafTracker) noteGarbage(b *storage.Batch, s *leafSet, r token.RangeID, from int64) {
	switch {
	case from == record.Never:
	case s.newExpiring.has(r) && from >= s.firstExpiry.Load():
	case isFuture(from):
		s.newExpiring.put(r)
		m.addExpiring(b, s, r, from)
	default:
		m.addGarbage(b, s, r)
	}
}

// isFuture chooses between two true descriptions of a leaf, so a wrong clock only costs reads.
func isFuture(seconds int64) bool { return seconds > time.Now().Unix() }

// addGarbage notes that a leaf gets some with the batch at hand.
func (m *leafTracker) addGarbage(b *storage.Batch, s *leafSet, r token.RangeID) {
	s.newGarbage.put(r)
	if s.garbage.has(r) {
		return
	}
	s.garbage.put(r)
	if s.dirty.has(r) {
		m.recordDirty(b, s, r)
	}
}

// addExpiring notes that a leaf has data that expires at a second. The records of all dirty,
// expiring leaves have the set's first expiry.
func (m *leafTracker) addExpiring(b *storage.Batch, s *leafSet, r token.RangeID, expiry int64) {
	known := s.expiring.has(r)
	if !s.expireAt(r, expiry) {
		if !known && s.dirty.has(r) {
			m.recordDirty(b, s, r)
		}
		return
	}
	for other := range token.RangeID(token.Ranges) {
		if s.expiring.has(other) && s.dirty.has(other) {
			m.recordDirty(b, s, other)
		}
	}
}

// expireAt marks a leaf as expiring, and reports whether that has lowered the set's first expiry.
func (s *leafSet) expireAt(r token.RangeID, expiry int64) (lowered bool) {
	if lowered = expiry < s.firstExpiry.Load(); lowered {
		s.firstExpiry.Store(expiry - expiry%expiryStep)
	}
	s.expiring.put(r)
	return lowered
}

// garbageIn returns the second from which a hashed leaf has any.
func garbageIn(c *record.LeafContent) int64 { return min(c.Oldest, c.Expires) }

// replaceGarbage replaces what is known of a leaf by what a hash has found, and what has come since its cut.
func (m *leafTracker) replaceGarbage(b *storage.Batch, s *leafSet, cut *record.LeafCut) {
	r, from := cut.Range, garbageIn(&cut.LeafContent)
	hadGarbage, wasExpiring := s.garbage.has(r), s.expiring.has(r)
	if from != record.Never && isFuture(from) {
		m.addExpiring(b, s, r, from)
	} else if !s.newExpiring.has(r) {
		s.expiring.drop(r)
	}
	if s.newGarbage.has(r) || !isFuture(from) {
		s.garbage.put(r)
	} else {
		s.garbage.drop(r)
	}
	if s.dirty.has(r) && (hadGarbage != s.garbage.has(r) || wasExpiring != s.expiring.has(r)) {
		m.recordDirty(b, s, r)
	}
}

// loaded takes up the second from which a leaf has garbage, by its stored record.
func (s *leafSet) loaded(r token.RangeID, from int64) {
	switch {
	case from == record.Never:
	case isFuture(from):
		s.expireAt(r, from)
	default:
		s.garbage.put(r)
	}
}

// dirtyRecordOf is the record of a dirty leaf, with what is known of its garbage.
func (s *leafSet) dirtyRecordOf(r token.RangeID) []byte {
	switch {
	case s.garbage.has(r):
		return dirtyRecord
	case s.expiring.has(r):
		return binary.BigEndian.AppendUint64([]byte(expiringRecord), uint64(s.firstExpiry.Load()))
	}
	return plainRecord
}

// garbageInDirty returns the second from which a leaf may have any, by a record that is not clean.
func garbageInDirty(value []byte) int64 {
	n := len(expiringRecord)
	switch {
	case string(value) == string(plainRecord):
		return record.Never
	case len(value) == n+8 && string(value[:n]) == expiringRecord:
		return int64(binary.BigEndian.Uint64(value[n:]))
	}
	return 0
}

// MayHaveGarbage reports whether a leaf may have tombstones, shadowed rows, or data that had
// expired by a Unix second.
func (ls *Leaves) MayHaveGarbage(l record.Leaf, expired int64) bool {
	id := l.Range
	l.Range = 0
	found, ok := ls.committers[ls.engine.CommitterOf(id)].shared.Load(l)
	if !ok {
		return true
	}
	s := found.(*leafSet)
	return s.garbage.has(id) || s.expiring.has(id) && s.firstExpiry.Load() <= expired
}
