package sieve

import (
	"context"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/peer/wire"
)

// In an indexed scan the candidates are the rows that meet the indexed conditions on this replica,
// or the partitions if those are about a static or partition key column. Only candidates enter the
// digest, whole and with their partition's header. So it is the same whether the source is an index,
// with any number of stale entries, or the table.
//
// The other conditions have no say in this. They may be met by cells that only other replicas have.

// selector picks the candidates among what a source has.
type selector struct {
	filter
	miss func() // tells the source that what it stands at is no candidate

	head     []byte // of the partition at hand
	offered  bool   // the digest, or the list of keys, has that partition
	admitted bool   // its key and static row meet all conditions
	last     []byte // the last partition of the part that was offered; nil: none was
	visible  record.Row
}

// listen lets a source that wants to know hear of misses.
func (c *selector) listen(src Source) {
	c.miss = func() {}
	if indexed, ok := src.(interface{ Miss() }); ok {
		c.miss = indexed.Miss
	}
}

// selectPartition is enter for an indexed scan, once the header has been decoded.
func (s *Sieve) selectPartition(ctx context.Context, head []byte) (wanted bool, err error) {
	c := s.selector
	c.head, c.offered = head, false
	s.static = s.head.StaticAt(s.q.Now)
	c.admitted, err = s.filter.admits(ctx, s.at.Partition, &s.static)
	if err != nil || c.ofRows() {
		return true, err
	}
	candidate, err := c.admits(ctx, s.at.Partition, &s.static)
	if !candidate {
		c.miss()
		return false, err
	}
	// Without a header it is offered with its first row: a stale entry may name a partition that has neither.
	if s.q.Raw || len(head) > 0 {
		err = s.offer()
	}
	return c.admitted && !s.q.Raw, err
}

// selectRow adds the decoded row at hand to the digest or the list of keys if it is a candidate,
// and reports whether it may be part of the answer.
func (s *Sieve) selectRow(ctx context.Context, suffix, fragment []byte) (wanted bool, err error) {
	c := s.selector
	if c.ofRows() {
		c.visible = record.Row{Liveness: s.row.Liveness, Deletion: s.row.Deletion, Cells: append(c.visible.Cells[:0], s.row.Cells...)}
		candidate := c.visible.Visible(s.head.ShadowAt(suffix), s.q.Now)
		if candidate {
			candidate, err = c.passes(ctx, suffix, &c.visible)
		}
		if !candidate {
			c.miss()
			return false, err
		}
	}
	err = s.offer()
	switch {
	case s.q.Raw:
		s.list(Row, suffix)
	case s.q.Digest:
		s.digester.AddDecoded(suffix, fragment, &s.row)
	}
	return c.admitted && !s.q.Raw, err
}

// offer adds the partition at hand to the digest or the list of keys, once.
func (s *Sieve) offer() error {
	c := s.selector
	if c.offered {
		return nil
	}
	c.offered, c.last = true, append(c.last[:0], s.at.Partition...)
	switch {
	case s.q.Raw:
		s.list(Partition, s.at.Partition)
	case s.q.Digest:
		return s.digester.AddPartition(s.at.Partition, c.head)
	}
	return nil
}

// list adds a key without its value.
func (s *Sieve) list(kind Kind, key []byte) {
	if kind == Row || !s.selector.ofRows() {
		s.spend(wire.ScanCost{Rows: 1})
	}
	s.addRaw(kind, key, nil)
}

// settlePart makes the last part, if no limit has ended it, independent of what was looked at in
// vain: it ends with its last candidate, and without one it is left out.
func (s *Sieve) settlePart() {
	last := s.selector.last
	s.selector.last = nil
	switch {
	case s.Answer.Open.Has(s.part.Range):
	case last == nil:
		s.Answer.Parts = s.Answer.Parts[:len(s.Answer.Parts)-1]
	default:
		s.part.End = wire.ScanPosition{Partition: last}
	}
}
