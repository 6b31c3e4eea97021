package storage

import (
	"bytes"
	"container/heap"
	"context"
	"encoding/binary"
	"errors"
	"math"
	"slices"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/ring/token"
)

// ScanRequest says which partitions of a table are walked.
type ScanRequest struct {
	Shape       *record.Shape
	Ranges      token.Set
	First, Last token.Token // inclusive; no gap may lie between them (Gaps.Ranges)
	From        []byte      // of the partitions that have the token First, the first one
	Span        record.Span // rows outside it may be missing or incomplete
	Floor       uint32
	SkipWindows []uint32       // their rows are left out. Ascending; 0 stands for the rows of a table without windows
	Dropped     record.Columns // their cells are left out
}

// Scanner walks partitions in the order of their tokens, and the rows of each in theirs, all of
// one moment. On disk heads lie apart, and so does each window: these lanes are merged. What a
// scanner returns is valid until it moves on from that. It belongs to one goroutine.
type Scanner struct {
	ctx   context.Context
	q     ScanRequest
	trim  trimmer
	seeks int
	// passes is how many more seeks may pass rows outside the span.
	passes int
	err    error

	heads, rows needle
	waiting     lanes   // those that stand at later partitions
	here        []*lane // those that may have more rows of the partition at hand, in walk order
	begun       bool    // the first of them stands at a row that was returned

	partition []byte // at hand, as it stands in keys
	head      []byte
	key       []byte // scratch
}

// lane is the keys of a scan that have the same prefix before their token.
type lane struct {
	needle *needle
	bounds Span
	prefix []byte
	order  int    // among the lanes of one partition
	next   []byte // the partition that it stands at
}

// needle is a cursor that lanes share: one for each of thousands of windows would pin too much.
type needle struct {
	*Cursor
	lane *lane // that it is in
}

// Scan begins a scan, which Close has to end if there is no error.
func (e *Engine) Scan(ctx context.Context, q ScanRequest) (_ *Scanner, err error) {
	s := &Scanner{ctx: ctx, q: q, trim: trimmer{dropped: q.Dropped}}
	table := q.Shape.Table
	var room [16]byte
	heads := s.lane(&s.heads, record.AppendSpacePrefix(room[:0], table, record.SpaceHeads), -1)
	if s.heads.Cursor, err = e.Cursor(heads.bounds.Lower, heads.bounds.Upper); err != nil {
		return nil, err
	}
	opened := false
	defer func() {
		if !opened { // an error, or a panic
			err = errors.Join(err, closeCursors(s.heads.Cursor, s.rows.Cursor))
		}
	}()
	s.heads.worker = e.readingWorker()
	s.heads.lane = heads
	s.stand(heads, s.seek(heads, heads.bounds.Lower))
	if len(s.waiting) == 0 { // many tables have no heads
		s.rows, s.heads = s.heads, needle{}
	} else if s.rows.Cursor, err = s.heads.Clone(heads.bounds.Lower, heads.bounds.Upper); err != nil {
		return nil, err
	}
	if q.Shape.Window > 0 && (len(q.Span.Start) > 0 || q.Span.End != nil) {
		s.rows.iter.OnlySuffixes(q.Span)
		s.passes = scanPasses
	}
	// Windows are known before they have rows, so none that the cursors can see is left out.
	for i, w := range e.windows.crossedBy(&SliceRequest{Shape: q.Shape, Floor: q.Floor}, q.Span) {
		if _, skipped := slices.BinarySearch(q.SkipWindows, w); skipped {
			continue
		}
		prefix := record.AppendSpacePrefix(room[:0], table, record.SpaceRows)
		if q.Shape.Window > 0 {
			prefix = record.AppendWindowPrefix(room[:0], table, w)
		}
		l := s.lane(&s.rows, prefix, i)
		s.stand(l, s.seek(l, l.bounds.Lower))
	}
	opened = true
	return s, nil
}

func (s *Scanner) lane(n *needle, prefix []byte, order int) *lane {
	b := record.AppendPartition(append(make([]byte, 0, 96), prefix...), s.q.First, s.q.From)
	lower := len(b)
	b = record.AppendTokenPrefix(append(b, prefix...), s.q.Last)
	for i := len(b) - 1; ; i-- { // one more, which carries up to the space at most
		if b[i]++; b[i] != 0 {
			b = b[:i+1]
			break
		}
	}
	return &lane{needle: n, bounds: Span{Lower: b[:lower], Upper: b[lower:]}, prefix: b[:len(prefix)], order: order, next: b[len(b):]}
}

// seek moves to the first key of a lane that is not before a key.
func (s *Scanner) seek(l *lane, key []byte) bool {
	if s.fail(looked(s.ctx, &s.seeks)) {
		return false
	}
	if l.needle.lane != l {
		l.needle.lane = l
		l.needle.iter.SetBounds(l.bounds.Lower, l.bounds.Upper)
	}
	return l.needle.Seek(key)
}

// seekRow is seek to a suffix of the partition at hand.
func (s *Scanner) seekRow(l *lane, suffix ...byte) bool {
	s.key = append(append(append(s.key[:0], l.prefix...), s.partition...), suffix...)
	return s.seek(l, s.key)
}

// fail keeps the first error, and reports whether there has been one.
func (s *Scanner) fail(err error) bool {
	if s.err == nil {
		s.err = err
	}
	return s.err != nil
}

// stand lets a lane wait at the first wanted partition from where it has moved to; found says
// that it has come to a key.
func (s *Scanner) stand(l *lane, found bool) {
	for found {
		k, err := record.ParseKey(l.needle.Key())
		if s.fail(undecodable("key", err)) {
			return
		}
		id, ok := s.q.Ranges.From(k.Token.Range())
		if !ok {
			return
		}
		l.next = append(l.next[:0], record.PartitionOf(l.needle.Key(), k.Suffix)...)
		if id != k.Token.Range() {
			s.key = record.AppendPartition(append(s.key[:0], l.prefix...), id.First(), nil)
		} else if suffix := s.pass(&k); suffix != nil {
			s.key = append(append(append(s.key[:0], l.prefix...), l.next...), suffix...)
		} else {
			heap.Push(&s.waiting, l)
			return
		}
		found = s.seek(l, s.key)
	}
	s.fail(l.needle.Err())
}

// scanPasses limits the work that a scan does without showing a partition, where its caller could end it.
const scanPasses = 40_000

// pass returns the suffix to seek if a row lies outside the span, and else nil.
//
// Whether such a row is found at all depends on the runs of this store. If the scan showed its
// partition, replicas with the same rows would disagree, and have to be merged.
func (s *Scanner) pass(k *record.Key) (suffix []byte) {
	switch span := s.q.Span; {
	case s.passes == 0 || k.Space == record.SpaceHeads:
		return nil
	case bytes.Compare(k.Suffix, span.Start) < 0:
		suffix = span.Start
	case span.End != nil && bytes.Compare(k.Suffix, span.End) >= 0:
		suffix = []byte{partitionEnd}
	default:
		return nil
	}
	s.passes--
	return suffix
}

// NextPartition moves to the next partition that has a head or rows. false: there is none, or
// Close says why not.
func (s *Scanner) NextPartition() bool {
	for _, l := range s.here {
		s.stand(l, s.seekRow(l, partitionEnd))
	}
	s.here, s.begun, s.head = s.here[:0], false, s.head[:0]
	if s.err != nil || len(s.waiting) == 0 {
		return false
	}
	s.partition = append(s.partition[:0], s.waiting[0].next...)
	for len(s.waiting) > 0 && bytes.Equal(s.waiting[0].next, s.partition) {
		l := heap.Pop(&s.waiting).(*lane)
		if l.needle == &s.rows {
			s.here = append(s.here, l)
			continue
		}
		head, err := s.heads.Value()
		if err == nil {
			s.head, err = s.trim.appendHead(s.head, head)
		}
		if s.fail(err) {
			return false
		}
		s.stand(l, s.heads.Next())
	}
	return s.err == nil
}

// Partition tells of the partition that NextPartition has just come to: head is empty if it has
// none, and windows is in how many it has rows.
func (s *Scanner) Partition() (t token.Token, key, head []byte, windows int) {
	t, key = record.SplitPartition(s.partition)
	return t, key, s.head, len(s.here)
}

// NextRow moves to the partition's next row whose suffix is not before from.
func (s *Scanner) NextRow(from []byte) (suffix, fragment []byte, ok bool) {
	for len(s.here) > 0 && s.err == nil {
		l := s.here[0]
		found := true
		switch {
		case s.begun:
			found = s.rows.Next()
		case s.rows.lane != l:
			found = s.seekRow(l, from...)
		}
		if suffix, ok = s.suffix(l, found); ok && bytes.Compare(suffix, from) < 0 {
			found = s.seekRow(l, from...)
			suffix, ok = s.suffix(l, found)
		}
		if s.begun = ok; ok {
			fragment, err := s.rows.Value()
			if err == nil {
				fragment, err = s.trim.row(fragment)
			}
			return suffix, fragment, !s.fail(err)
		}
		s.here = s.here[:copy(s.here, s.here[1:])]
		s.stand(l, found)
	}
	return nil, nil, false
}

// suffix is that of the row that a lane has come to, if it is of the partition at hand.
func (s *Scanner) suffix(l *lane, found bool) ([]byte, bool) {
	if !found {
		return nil, false
	}
	return bytes.CutPrefix(s.rows.Key()[len(l.prefix):], s.partition)
}

// Close ends the scan, and says why it ended early: the errors are those of Engine.Slice.
func (s *Scanner) Close() error {
	if s.heads.Cursor != nil {
		s.fail(s.heads.Close())
	}
	s.fail(s.rows.Close())
	return s.err
}

// lanes is a heap, by the partitions that they stand at.
type lanes []*lane

// Len implements heap.Interface.
func (h lanes) Len() int { return len(h) }

// Less implements heap.Interface.
func (h lanes) Less(i, j int) bool {
	d := bytes.Compare(h[i].next, h[j].next)
	return d < 0 || d == 0 && h[i].order < h[j].order
}

// Swap implements heap.Interface.
func (h lanes) Swap(i, j int) { h[i], h[j] = h[j], h[i] }

// Push implements heap.Interface.
func (h *lanes) Push(l any) { *h = append(*h, l.(*lane)) }

// Pop implements heap.Interface.
func (h *lanes) Pop() any {
	last := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return last
}

// Ranges returns the ranges of a table that may have keys in a gap.
func (g Gaps) Ranges(shape *record.Shape) (all token.Set) {
	if len(g) == 0 {
		return all
	}
	heads := g.rangesIn(shape.Table, record.SpaceHeads, keysOfSpace(shape.Table, record.SpaceHeads))
	return heads.Or(g.rangesIn(shape.Table, shape.Space(), keysOfSpace(shape.Table, shape.Space())))
}

func keysOfSpace(table uint32, space record.Space) Span {
	return Span{Lower: record.AppendSpacePrefix(nil, table, space), Upper: record.AppendSpacePrefix(nil, table, space+1)}
}

// rangesIn is Ranges for some keys of one space.
func (g Gaps) rangesIn(table uint32, space record.Space, keys Span) (all token.Set) {
	prefix := record.AppendSpacePrefix(nil, table, space)
	// What follows the space is a number that counts ranges, and on through the windows.
	shift := 64 - token.RangeBits
	if space == record.SpaceWindows {
		shift -= 32
	}
	for _, gap := range g.meeting(keys) {
		part := gap.Both(keys)
		first, last := leading(part.Lower[len(prefix):]), uint64(math.MaxUint64)
		if end, inside := bytes.CutPrefix(part.Upper, prefix); inside {
			if last = leading(end); last > first && len(bytes.TrimRight(end, "\x00")) <= 8 {
				last-- // the gap ends before all keys that begin so
			}
		}
		for n := first >> shift; n <= min(last>>shift, first>>shift+token.Ranges); n++ {
			all.Add(token.RangeID(n % token.Ranges))
		}
	}
	return all
}

// leading is the first eight bytes as a number.
func leading(b []byte) uint64 {
	var padded [8]byte
	copy(padded[:], b)
	return binary.BigEndian.Uint64(padded[:])
}
