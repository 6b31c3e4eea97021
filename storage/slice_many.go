package storage

import (
	"context"
	"errors"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
)

// SliceMany reads slices of many partitions into out, with one iterator. They are cheapest in the order of
// their keys. It calls found after each slice, until that returns false.
//
// SliceMany leaves out the slices that would meet a gap, and those whose head is cached: the cache has
// only the present state of a head, which the iterator may be older than. Any other error of Slice ends
// the call, and last is then the request that has failed.
func (e *Engine) SliceMany(ctx context.Context, requests []SliceRequest, out *Slice, found func(i int) (goOn bool)) (last int, err error) {
	if !e.gate.enter() {
		return 0, ErrClosed
	}
	defer e.gate.leave()
	s := e.takeSlicer()
	defer e.releaseSlicer(s)
	s.ctx, s.out, s.kept, s.began = ctx, out, true, time.Now()
	for last = range requests {
		if err := ctx.Err(); err != nil { // a slice of few rows does not look
			return last, err
		}
		s.q = &requests[last]
		if s.mayHaveHead() && s.wantsCachedHead(e) {
			continue
		}
		*out = Slice{Head: out.Head[:0], Rows: out.Rows[:0]}
		switch err := s.read(e); {
		case errors.Is(err, ErrGap):
		case err != nil:
			return last, err
		case !found(last):
			return last, s.done()
		}
	}
	return last, s.done()
}

// wantsCachedHead reports whether Engine.Slice would take the head from the cache.
func (s *slicer) wantsCachedHead(e *Engine) bool {
	s.lower = s.q.Shape.AppendHeadKey(s.lower[:0], s.q.Token, s.q.Partition)
	return s.q.Tombstones != record.AllTombstones && e.heads.has(s.lower)
}
