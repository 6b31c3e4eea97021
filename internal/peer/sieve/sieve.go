package sieve

import (
	"bytes"
	"context"
	"slices"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/ring/token"
)

// Source is what is sifted: *storage.Scanner, or a merge.
type Source interface {
	NextPartition() bool
	Partition() (t token.Token, key, head []byte, windows int)
	NextRow(from []byte) (suffix, fragment []byte, ok bool)
}

// Sieve makes the answer to one request.
type Sieve struct {
	Answer wire.ScanAnswer
	Cost   wire.ScanCost // of all parts

	q        *wire.ScanRequest
	limit    wire.ScanCost
	filter   filter
	selector *selector          // nil unless the scan is indexed, and is to find its candidates
	until    *wire.ScanPosition // where the source ends though its rows do not; nil: nowhere

	part     *wire.ScanPart // at hand; nil: it is closed
	data     bool           // its entries are wanted
	entries  []byte         // so far, in a block that small parts share
	digester record.Digester

	at     wire.ScanPosition // in the partition at hand
	head   record.Head
	static record.Row
	named  bool // the part has the partition's entry
	row    record.Row

	suffix, encoded []byte // scratch
}

// Besides a row, these are a look each: so many bytes of it, and so many operands to compare it with.
const lookBytes, lookOperands = 1024, 32

// New begins an answer of nothing. The limit counts in the place of the request's.
func New(t *schema.TableView, q *wire.ScanRequest, limit wire.ScanCost) *Sieve {
	s := &Sieve{q: q, limit: limit, digester: record.Digester{Now: q.Now}, suffix: []byte{}}
	if q.Indexed > 0 && q.Keys == nil {
		s.selector = &selector{filter: newFilter(t, q.Filter[:q.Indexed])}
	}
	if !q.Raw || s.selector != nil {
		s.filter = newFilter(t, q.Filter)
	}
	return s
}

// Stopped reports whether a limit has ended the answer.
func (s *Sieve) Stopped() bool { return !s.Answer.Open.Empty() }

// Reached is the token of the partition that was looked at last.
func (s *Sieve) Reached() token.Token { return max(s.q.First, token.Of(s.at.Partition)) }

// Sift adds what a source has, which begins no earlier than with the partition of the request's
// After. Another source may follow with later ranges. The errors are that of ctx, and
// record.ErrCorrupt and ErrPoison.
func (s *Sieve) Sift(ctx context.Context, src Source) error {
	defer s.closePart()
	if s.selector != nil {
		s.selector.listen(src)
	}
	for !s.Stopped() && src.NextPartition() {
		t, key, head, windows := src.Partition()
		after := &s.q.After
		if after.Partition == nil || !bytes.Equal(key, after.Partition) {
			after = &wire.ScanPosition{Bare: true}
		} else if after.Suffix == nil {
			continue
		}
		if s.Cost.Looks > 0 && s.full() {
			s.stop(t.Range())
			break
		}
		if s.part == nil || s.part.Range != t.Range() {
			s.closePart()
			s.openPart(t.Range())
		}
		s.at = wire.ScanPosition{Partition: append(s.at.Partition[:0], key...), Taken: after.Taken, Bare: after.Bare}
		s.look(max(windows, 1), head)
		wanted, err := s.enter(ctx, head)
		if err == nil && wanted {
			err = s.rows(ctx, src, after.Suffix)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (s *Sieve) full() bool {
	return s.Cost.Looks >= s.limit.Looks || s.Cost.Bytes >= s.limit.Bytes || !s.q.Count && s.Cost.Rows >= s.limit.Rows
}

func (s *Sieve) stop(in token.RangeID) {
	s.Answer.Open = s.q.Ranges.And(token.Between(in, token.Ranges-1))
}

func (s *Sieve) spend(c wire.ScanCost) {
	s.Cost.Add(c)
	s.part.Cost.Add(c)
}

func (s *Sieve) look(times int, at []byte) {
	s.spend(wire.ScanCost{Looks: times + len(at)/lookBytes + s.filter.operands/lookOperands})
}

func (s *Sieve) openPart(id token.RangeID) {
	if s.Answer.Parts == nil {
		s.Answer.Parts = make([]wire.ScanPart, 0, 4)
	}
	s.Answer.Parts = append(s.Answer.Parts, wire.ScanPart{Range: id})
	s.part, s.data = &s.Answer.Parts[len(s.Answer.Parts)-1], s.q.Data.Has(id)
	if s.q.Digest {
		s.digester.Reset()
	}
}

func (s *Sieve) closePart() {
	if s.part == nil {
		return
	}
	if s.q.Digest {
		s.part.Digest = s.digester.Sum()
	}
	s.part.End = s.at
	s.part.End.Partition = append([]byte{}, s.at.Partition...)
	s.part.Entries, s.entries = slices.Clip(s.entries), s.entries[len(s.entries):]
	s.Cost.Bytes += len(s.at.Partition)
	if s.selector != nil {
		s.settlePart()
	}
	s.part = nil
}

// enter looks at the head of the partition at hand, and reports whether its rows are wanted.
func (s *Sieve) enter(ctx context.Context, head []byte) (wanted bool, err error) {
	s.head, s.named = record.Head{}, false
	if len(head) > 0 {
		if err := record.DecodeHead(head, &s.head); err != nil {
			return false, err
		}
	}
	if s.selector != nil {
		return s.selectPartition(ctx, head)
	}
	if s.q.Raw {
		s.addRaw(Partition, s.at.Partition, head)
		return true, nil
	}
	if s.q.Digest {
		if err := s.digester.AddPartition(s.at.Partition, head); err != nil {
			return false, err
		}
	}
	s.static = s.head.StaticAt(s.q.Now)
	return s.filter.admits(ctx, s.at.Partition, &s.static)
}

// rows walks the partition at hand after a suffix; nil is from its beginning.
func (s *Sieve) rows(ctx context.Context, src Source, after []byte) error {
	var from []byte
	if after != nil {
		from = append(slices.Clip(after), 0)
	}
	spans := s.q.Spans
	if spans == nil {
		spans = []record.Span{{}}
	}
	for moved := false; s.q.Raw || s.q.PerPartition == 0 || s.at.Taken < s.q.PerPartition; moved = true {
		if spans = record.SpansFrom(spans, from); len(spans) == 0 {
			break
		}
		suffix, fragment, ok := src.NextRow(spans[0].Both(record.Span{Start: from}).Start)
		if !ok {
			s.leave()
			break
		}
		if spans = record.SpansFrom(spans, suffix); len(spans) == 0 {
			break
		}
		if moved && s.full() {
			s.at.Suffix = s.suffix
			s.stop(s.part.Range)
			break
		}
		s.suffix = append(s.suffix[:0], suffix...)
		if s.look(1, fragment); bytes.Compare(suffix, spans[0].Start) < 0 {
			continue
		}
		if err := s.sift(ctx, suffix, fragment); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// leave ends a partition of which the source has no more rows.
func (s *Sieve) leave() {
	switch {
	case s.until != nil && s.until.Suffix != nil && bytes.Equal(s.until.Partition, s.at.Partition):
		s.at.Suffix = s.until.Suffix
	case s.at.Bare && !s.static.IsZero() && s.q.Spans == nil && !s.filter.ofRows():
		s.take()
	}
}

// sift adds a row if it passes.
func (s *Sieve) sift(ctx context.Context, suffix, fragment []byte) error {
	if len(fragment) == 0 && s.q.Indexed > 0 { // an entry or a key names a row that is not stored
		if s.selector != nil {
			s.selector.miss()
		}
		return nil
	}
	if err := record.DecodeRow(fragment, &s.row); err != nil {
		return err
	}
	shadow := s.head.ShadowAt(suffix)
	switch {
	case s.selector != nil:
		if wanted, err := s.selectRow(ctx, suffix, fragment); !wanted || err != nil {
			return err
		}
	case s.q.Raw:
		if !s.row.HiddenBy(shadow) {
			s.addRaw(Row, suffix, fragment)
		}
		return nil
	case s.q.Digest:
		s.digester.AddDecoded(suffix, fragment, &s.row)
	}
	if !s.row.Visible(shadow, s.q.Now) {
		return nil
	}
	ok, err := s.filter.passes(ctx, suffix, &s.row)
	if ok {
		s.take()
		s.add(Row, suffix, &s.row)
	}
	return err
}

// take counts a row of the partition at hand.
func (s *Sieve) take() {
	s.at.Taken, s.at.Bare = s.at.Taken+1, false
	s.spend(wire.ScanCost{Rows: 1})
	if !s.named {
		s.named = true
		s.add(Partition, s.at.Partition, &s.static)
	}
}

// add adds the wanted cells of a visible row. It costs the same where only the digest is wanted.
func (s *Sieve) add(kind Kind, key []byte, r *record.Row) {
	if s.q.Count {
		return
	}
	if s.q.Columns != nil {
		r.Cells = slices.DeleteFunc(r.Cells, func(c record.Cell) bool { return !s.q.Columns.Has(c.Column) })
	}
	if s.spend(wire.ScanCost{Bytes: Size(key, r)}); !s.data {
		return
	}
	if s.encoded = s.encoded[:0]; !r.IsZero() {
		s.encoded = r.Append(s.encoded)
	}
	s.write(kind, key, s.encoded)
}

// addRaw adds something as it is stored. The partition's key counts each time, as a repair
// would repeat it.
func (s *Sieve) addRaw(kind Kind, key, fragment []byte) {
	s.spend(wire.ScanCost{Bytes: len(s.at.Partition) + record.EntrySize(key, fragment)})
	s.write(kind, key, fragment)
}

func (s *Sieve) write(kind Kind, key, value []byte) {
	if n := 1 + record.EntrySize(key, value); cap(s.entries)-len(s.entries) < n {
		s.entries = slices.Grow(s.entries, n+s.Cost.Bytes)
	}
	s.entries = record.AppendEntry(append(s.entries, byte(kind)), key, value)
}
