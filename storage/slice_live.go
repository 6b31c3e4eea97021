package storage

import "context"

// ProvesLive reports whether synopses, or the open run's index, show that a slice of events has a live row
// in one window. That costs a fraction of Read, since no pack is decoded. False says nothing: the caller
// then calls Read, which also reports whatever is damaged.
// Of the request's bounds, only Start and End count.
func (s *Slices) ProvesLive(ctx context.Context, q *SliceRequest, window uint32) bool {
	var out Slice
	r := &s.slicer
	r.ctx, r.q, r.out = ctx, q, &out
	r.trim.dropped = q.Dropped
	if r.head(s.engine) != nil {
		_ = r.done() // Read meets the error again, with a new iterator
		return false
	}
	if len(out.Head) > 0 || r.state.runs != nil { // its tombstones may hide any row
		return false
	}
	end := q.End
	if len(end) == 0 {
		end = []byte{partitionEnd}
	}
	r.lower = q.Shape.AppendPartitionPrefix(r.lower[:0], window, q.Token, q.Partition)
	r.upper = append(append(r.upper[:0], r.lower...), end...)
	r.lower = append(r.lower, q.Start...)
	keys := Span{Lower: r.lower, Upper: r.upper}
	if keys.Empty() || window < q.Floor || len(q.Gaps.meeting(keys)) > 0 {
		return false
	}
	r.iter.SetBounds(keys.Lower, keys.Upper)
	proven := s.prover.Proves(r.iter, q.Now)
	if r.iter.Error() != nil {
		_ = r.done()
	}
	return proven
}
