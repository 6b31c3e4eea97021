package round

import (
	"math"

	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/ring/token"
)

// NoMark is the mark of a range for which a replica cannot vouch. No baseline lies above it.
const NoMark = math.MaxUint64

// ReplicaMarks is what one replica has reported to a query. A leader whose baseline of that replica
// lies above the mark of a range has all that the replica had there, of the times that were asked for.
type ReplicaMarks struct {
	Node   [16]byte
	Ranges token.Set
	Marks  []uint64 // one for each of Ranges, in their order
}

// Marks are the reports of a quorum for each of some ranges, made after the query began.
type Marks struct {
	// Generation, Version and Table say for which catalog the replicas are a quorum.
	Generation, Version uint64
	Table               uint32

	Ranges   token.Set
	Through  event.ID // the marks cover the events up to this id
	Replicas []ReplicaMarks
}

// For returns the marks for the leader of a call; nil if they do not cover all its events. m may be nil.
func (m *Marks) For(generation uint64, call *Call) (all []ReplicaMarks) {
	if m == nil || m.Generation != generation || m.Version != call.Version || m.Table != call.Table {
		return nil
	}
	if call.Span.Last.Compare(m.Through) > 0 || !call.Ranges.Without(m.Ranges).Empty() {
		return nil
	}
	for i := range m.Replicas {
		if part := m.Replicas[i].in(call.Ranges); len(part.Marks) > 0 {
			all = append(all, part)
		}
	}
	return all
}

func (r *ReplicaMarks) in(ranges token.Set) ReplicaMarks {
	part := ReplicaMarks{Node: r.Node, Ranges: r.Ranges.And(ranges)}
	if part.Ranges.Empty() {
		return part
	}
	part.Marks = make([]uint64, 0, part.Ranges.Len())
	for id, mark := range r.All {
		if part.Ranges.Has(id) {
			part.Marks = append(part.Marks, mark)
		}
	}
	return part
}

// All yields each range with its mark.
func (r *ReplicaMarks) All(yield func(token.RangeID, uint64) bool) {
	i := 0
	for id := range r.Ranges.All() {
		if !yield(id, r.Marks[i]) {
			return
		}
		i++
	}
}

// WorthDividing reports whether a leader that is behind in some of a call's ranges leaves these to
// another round. If they are most of the ranges, the other ranges are compared by digests too.
func WorthDividing(behind, ranges token.Set) bool {
	return !behind.Empty() && 2*behind.Len() <= ranges.Len()
}
