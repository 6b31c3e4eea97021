package storage

import (
	"slices"

	"github.com/dunlindb/dunlin/internal/model/record"
)

// head reads the partition's head: into the slice, or into s.state.runs if it has range
// tombstones of which only some are wanted.
//
// Where there may be one is looked up before the iterator is made and after it: it must not show
// rows without a head that came with them, nor without one that was purged meanwhile, which hid
// them. A kept iterator is older than both lookups, so for it they also ask what was removed since.
func (s *slicer) head(e *Engine) (err error) {
	s.state.runs = nil
	s.lower = s.q.Shape.AppendHeadKey(s.lower[:0], s.q.Token, s.q.Partition)
	if s.q.Gaps.Has(s.lower) {
		return ErrGap
	}
	s.upper = append(append(s.upper[:0], s.lower...), 0)
	open := func() error { return s.bound(e, Span{Lower: s.lower, Upper: s.upper}) }
	before := s.mayHaveHead()
	partial := s.q.Tombstones != record.AllTombstones
	if before && partial && !s.kept {
		s.state.runs, err = e.heads.pin(s.ctx, s.lower, open)
	} else {
		err = open()
	}
	if err != nil || s.state.runs != nil {
		return err
	}
	if (before || s.mayHaveHead()) && s.iter.SeekPrefixGE(s.lower) {
		value, err := s.iter.ValueAndErr()
		if err != nil {
			return corruptedAt("storage: slice", s.lower, err)
		}
		if partial && record.CountRanges(value) > 0 {
			return s.indexHead(e, value)
		}
		if s.out.Head, err = s.trim.appendHead(s.out.Head[:0], value); err != nil {
			return err
		}
	}
	if err := s.iter.Error(); err != nil {
		return corruptedAt("storage: slice", s.lower, err)
	}
	return s.state.setHead(s.out.Head)
}

func (s *slicer) mayHaveHead() bool {
	q, part := s.q, uint32(record.PartOf(s.q.Token))
	switch {
	case q.Heads == nil:
		return true
	case s.kept:
		return q.Heads.hadSince(q.Shape.Table, part, s.began)
	}
	return q.Heads.Has(q.Shape.Table, part)
}

// indexHead takes a head that is not cached, and has it cached for later reads if it is large.
func (s *slicer) indexHead(e *Engine, value []byte) error {
	run, err := record.IndexHead(slices.Clone(value))
	if err != nil {
		return undecodable("partition head", err)
	}
	if e.heads.wants(value) {
		e.hot.report(hotKey{key: string(s.lower), cache: true})
	}
	s.state.runs = []*record.IndexedHead{run}
	return nil
}

// partialHead puts the wanted part of the head into the slice, whose rows are complete.
func (s *slicer) partialHead() error {
	var suffixes [][]byte
	for rest := s.out.Rows; len(rest) > 0; {
		suffix, _, next, _ := record.NextEntry(rest) // keep has written it
		suffixes = append(suffixes, suffix)
		rest = next
	}
	var head record.Head
	covered := s.covered(suffixes)
	for _, run := range slices.Backward(s.state.runs) { // the largest static row is walked last, once
		var err error
		if s.q.Tombstones == record.TombstonesOverRows {
			err = run.MergeAt(&head, suffixes)
		} else {
			err = run.MergeWithin(&head, covered)
		}
		if err != nil {
			return undecodable("partition head", err)
		}
	}
	s.q.Dropped.Strip(&head.Static)
	if !head.IsZero() {
		s.out.Head = head.Append(s.out.Head[:0])
	}
	return nil
}

// covered returns the spans that the slice speaks for: those that were asked for, up to its
// last entry if a limit ended it.
func (s *slicer) covered(suffixes [][]byte) []record.Span {
	all := record.Span{Start: s.q.Start, End: s.q.End}
	if s.out.More && len(suffixes) > 0 {
		last := suffixes[len(suffixes)-1]
		if s.q.Reverse {
			all.Start = last
		} else {
			all.End = slices.Concat(last, []byte{0})
		}
	}
	if s.q.Spans == nil {
		return []record.Span{all}
	}
	var spans []record.Span
	for _, span := range s.q.Spans {
		if part := all.Both(span); !part.Empty() {
			spans = append(spans, part)
		}
	}
	return spans
}

// digestRows moves the slice's head and rows into a digest. A partial head depends on where the
// rows end, and comes before them in the digest, so these cannot be added as they are found.
func (s *slicer) digestRows(d *record.Digester) error {
	d.Reset()
	if err := d.AddHead(s.out.Head); err != nil {
		return undecodable("partition head", err)
	}
	var last []byte
	for rest := s.out.Rows; len(rest) > 0; {
		suffix, fragment, next, _ := record.NextEntry(rest) // keep has written it
		if err := d.AddRow(suffix, fragment); err != nil {
			return undecodable("row", err)
		}
		last, rest = suffix, next
	}
	if s.out.More {
		d.AddEnd(last)
	}
	s.out.Rows = s.out.Rows[:0]
	return nil
}
