package storage

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage/internal/runs"
)

// SliceRequest asks for rows of one partition. Start (inclusive) and End
// (exclusive) bound the encoded clustering columns; nil is open.
type SliceRequest struct {
	Shape      *record.Shape
	Token      token.Token
	Partition  []byte
	Start, End []byte
	Spans      []record.Span // sorted and disjoint: only these parts of Start to End; nil: all
	Reverse    bool
	MaxRows    int   // rows visible at Now; at least 1
	MaxBytes   int   // the slice ends once it has so many; at least 1
	MaxLooked  int   // and once it has looked at so many rows, whatever they are; 0: no limit
	Now        int64 // Unix seconds; counts what is live, hides nothing
	Floor      uint32
	Windows    *Windows // those that may hold rows of the partition's range; nil: all of the table
	Heads      *Windows // instead of windows, the parts of the range that may have heads; nil: all
	// Index lets the slice skip windows without rows of the partition. It may be nil.
	Index WindowIndex
	// Digest takes head, rows and end of the slice in the place of Slice.Rows; nil: nobody does.
	Digest *record.Digester
	Counts bool // only the numbers of Slice are wanted
	Gaps   Gaps // ErrGap: the slice would come by one
	// Dropped are the columns whose cells are left out.
	Dropped record.Columns
	// Tombstones says which range tombstones Slice.Head has. With Counts it has to be all.
	Tombstones record.TombstoneScope
}

// Slice is rows of one partition with their deletions, of one moment.
type Slice struct {
	Head []byte // the partition's head; empty if there is none
	// Rows has entries (suffix, fragment), in walk order, tombstones included. Rows
	// of which the head hides everything are left out, except that one at which a
	// limit ended the slice is there, empty, to go on from.
	Rows   []byte
	Bytes  int  // that the entries have, also those that only a digest was made of
	Count  int  // entries
	Live   int  // rows of them that a reader would see at Now
	Looked int  // rows looked at, and windows
	More   bool // a limit ended the slice: rows may remain

	LiveBytes int // the part of Bytes that the live rows have
}

// partitionEnd is above every suffix, which begin with 0x40 or are empty.
const partitionEnd = 0xff

// Slice reads rows of a partition into out, whose memory it reuses. The errors are
// *CorruptError for what cannot be read, ErrCorrupt for what cannot be decoded, ErrGap,
// ErrClosed, and that of ctx.
func (e *Engine) Slice(ctx context.Context, q *SliceRequest, out *Slice) error {
	if !e.gate.enter() {
		return ErrClosed
	}
	defer e.gate.leave()
	*out = Slice{Head: out.Head[:0], Rows: out.Rows[:0]}
	s := e.takeSlicer()
	defer e.releaseSlicer(s)
	s.ctx, s.q, s.out = ctx, q, out
	return s.read(e)
}

func (e *Engine) takeSlicer() *slicer {
	if s, ok := e.readers.Get().(*slicer); ok {
		return s
	}
	return new(slicer)
}

func (e *Engine) releaseSlicer(s *slicer) {
	_ = s.done() // the iterator is still open only after a failure or a panic
	s.ctx, s.q, s.out = nil, nil, nil
	s.digest, s.state.runs = nil, nil
	s.kept = false
	e.readers.Put(s)
}

// Slices reads slices of one moment, that of the first, with one iterator: of many small ones most of
// the cost is to make it. It belongs to one goroutine, and Engine.Close waits until it is closed.
type Slices struct {
	engine *Engine
	slicer slicer

	prover runs.Prover
}

// Slices makes a Slices.
func (e *Engine) Slices() (*Slices, error) {
	if !e.gate.enter() {
		return nil, ErrClosed
	}
	return &Slices{engine: e, slicer: slicer{kept: true, began: time.Now()}, prover: e.runs.NewProver()}, nil
}

// Read is Engine.Slice. After an error the next slice is of a later moment.
func (s *Slices) Read(ctx context.Context, q *SliceRequest, out *Slice) error {
	*out = Slice{Head: out.Head[:0], Rows: out.Rows[:0]}
	s.slicer.ctx, s.slicer.q, s.slicer.out = ctx, q, out
	err := s.slicer.read(s.engine)
	if err != nil {
		err = errors.Join(err, s.slicer.done())
	}
	return err
}

// Close ends the iterator.
func (s *Slices) Close() error {
	defer s.engine.gate.leave()
	return s.slicer.done()
}

// slicer is one slice in progress. Its iterator is made once, so that head and
// rows are of one moment, and is moved by its bounds. (An iterator kept for the
// next slice would show that the old moment.)
type slicer struct {
	ctx   context.Context
	q     *SliceRequest
	out   *Slice
	iter  *runs.Iter
	kept  bool // for the next slice, which is of the same moment
	state visibility
	trim  trimmer
	lower []byte
	upper []byte
	last  []byte // suffix of the last row, if the head hides it
	at    []byte // suffix of the last row
	end   []byte // suffix of the last entry, for the digest

	digest     *record.Digester // takes the rows as they are found; nil: the slice does
	began      time.Time        // before a kept iterator was made
	unreported int              // reads that earlyFlush has yet to hear of
}

func (s *slicer) read(e *Engine) error {
	s.trim.dropped = s.q.Dropped
	if s.q.Digest != nil {
		s.q.Digest.Now = s.q.Now
	}
	err := s.head(e)
	if err == nil && s.state.runs == nil {
		err = s.behindWholeHead(e)
	} else if err == nil {
		err = s.behindPartialHead(e)
	}
	s.countRead(e)
	if !s.kept {
		if closing := s.done(); err == nil {
			err = closing
		}
	}
	return err
}

func (s *slicer) behindWholeHead(e *Engine) error {
	s.digest = s.q.Digest
	if s.digest != nil {
		s.digest.Reset()
		if err := s.digest.AddHead(s.out.Head); err != nil {
			return undecodable("partition head", err)
		}
	}
	return s.rows(e)
}

func (s *slicer) behindPartialHead(e *Engine) error {
	s.digest = nil
	if err := s.rows(e); err != nil {
		return err
	}
	if err := s.partialHead(); err != nil || s.q.Digest == nil {
		return err
	}
	return s.digestRows(s.q.Digest)
}

// done closes the iterator, if there is one.
func (s *slicer) done() error {
	if s.iter == nil {
		return nil
	}
	err := s.iter.Close()
	s.iter = nil
	return corrupted("storage: slice", err)
}

// bound moves the iterator to other keys, or makes it.
func (s *slicer) bound(e *Engine, keys Span) (err error) {
	if s.iter != nil {
		s.iter.SetBounds(keys.Lower, keys.Upper)
		return nil
	}
	s.iter, err = e.runs.NewIter(runs.IterOptions{Lower: keys.Lower, Upper: keys.Upper})
	return corrupted("storage: slice", err)
}

// visibility decides what counts as live, with reused memory.
type visibility struct {
	head record.Head
	runs []*record.IndexedHead // if not nil, their merge takes the place of head
	row  record.Row
}

func (v *visibility) shadowAt(suffix []byte) int64 {
	if v.runs == nil {
		return v.head.ShadowAt(suffix)
	}
	shadow := int64(record.NoShadow)
	for _, run := range v.runs {
		shadow = max(shadow, run.ShadowAt(suffix))
	}
	return shadow
}

// look decodes a fragment and reports whether a reader would see the row, and, if
// not, whether that is because the head hides all of it.
func (v *visibility) look(suffix, fragment []byte, now int64) (live, hidden bool, err error) {
	if err := record.DecodeRow(fragment, &v.row); err != nil {
		return false, false, fmt.Errorf("%w: row: %w", ErrCorrupt, err)
	}
	shadow := v.shadowAt(suffix)
	live = v.row.LiveAt(shadow, now)
	return live, !live && v.row.HiddenBy(shadow), nil
}

func (v *visibility) setHead(fragment []byte) error {
	if len(fragment) == 0 {
		v.head = record.Head{}
		return nil
	}
	if err := record.DecodeHead(fragment, &v.head); err != nil {
		return fmt.Errorf("%w: partition header: %w", ErrCorrupt, err)
	}
	return nil
}

var errFull = errors.New("the slice is full")

func (s *slicer) rows(e *Engine) error {
	s.last, s.end = s.last[:0], s.end[:0]
	if err := s.spans(e); !errors.Is(err, errFull) {
		return err
	}
	s.out.More = true
	if len(s.last) > 0 {
		s.keep(s.last, emptyRow, new(record.Row))
	}
	if s.digest != nil {
		s.digest.AddEnd(s.end)
	}
	return nil
}

// spans walks the wanted parts of the partition.
func (s *slicer) spans(e *Engine) error {
	all := record.Span{Start: s.q.Start, End: s.q.End}
	if s.q.Spans == nil {
		return s.span(e, all)
	}
	for i := range s.q.Spans {
		if s.q.Reverse {
			i = len(s.q.Spans) - 1 - i
		}
		if err := s.span(e, all.Both(s.q.Spans[i])); err != nil {
			return err
		}
	}
	return nil
}

// span walks one part of the partition, window by window.
func (s *slicer) span(e *Engine, span record.Span) error {
	if span.Empty() {
		return nil
	}
	windows := e.windows.walkOf(s.q, span)
	for w, ok := windows.next(); ok; w, ok = windows.next() {
		s.lower = s.q.Shape.AppendPartitionPrefix(s.lower[:0], w, s.q.Token, s.q.Partition)
		prefix := len(s.lower)
		s.upper = append(s.upper[:0], s.lower...)
		s.lower = append(s.lower, span.Start...)
		switch {
		case len(s.q.Shape.Clustering) == 0: // its only row is asked for by its key
			s.upper = append(s.upper, 0)
		case span.End == nil:
			s.upper = append(s.upper, partitionEnd)
		default:
			s.upper = append(s.upper, span.End...)
		}
		before := s.out.Looked
		if err := s.beside(e, prefix); err != nil {
			return err
		}
		if s.out.Looked == before+1 { // only the window itself was counted
			windows.missed()
		}
	}
	return nil
}

// keep adds an entry.
func (s *slicer) keep(suffix, fragment []byte, row *record.Row) {
	s.out.Count++
	s.out.Bytes += record.EntrySize(suffix, fragment)
	if d := s.digest; d != nil {
		d.AddDecoded(suffix, fragment, row)
		s.end = append(s.end[:0], suffix...)
		return
	}
	if !s.q.Counts {
		s.out.Rows = record.AppendEntry(s.out.Rows, suffix, fragment)
	}
}

// beside walks up to the first gap, if there is one.
func (s *slicer) beside(e *Engine, prefix int) error {
	part, met := s.q.Gaps.Clip(Span{Lower: s.lower, Upper: s.upper}, s.q.Reverse)
	if !part.Empty() {
		if err := looked(s.ctx, &s.out.Looked); err != nil {
			return err
		}
		if err := s.walkAroundDeepKeys(e, part, prefix); err != nil {
			return err
		}
	}
	switch {
	case met && s.full():
		return errFull
	case met:
		return ErrGap
	}
	return nil
}

// emptyRow is the fragment that says nothing.
var emptyRow = new(record.Row).Append(nil)

// full reports that a limit ends the slice, which has at least one row to go on from.
func (s *slicer) full() bool {
	return s.out.Live >= max(1, s.q.MaxRows) || s.out.Bytes >= max(1, s.q.MaxBytes) ||
		s.q.MaxLooked > 0 && s.out.Looked >= s.q.MaxLooked && (s.out.Count > 0 || len(s.last) > 0)
}

// looksBetween is how many rows are looked at between two looks at whether anybody
// still waits.
const looksBetween = 64

// looked counts a row or window looked at. The error is that of ctx.
func looked(ctx context.Context, n *int) error {
	if *n++; *n%looksBetween == 0 {
		return ctx.Err()
	}
	return nil
}

// walkAroundDeepKeys is walk, but a reverse one reads each deep key by itself.
func (s *slicer) walkAroundDeepKeys(e *Engine, keys Span, prefix int) error {
	if !s.q.Reverse {
		return s.walk(e, keys, prefix)
	}
	for _, deep := range slices.Backward(e.hot.deep.within(keys)) {
		if deep.written <= e.unflushed.flushed.Load() {
			continue
		}
		next := slices.Concat(deep.key, []byte{0})
		if err := s.walk(e, Span{Lower: next, Upper: keys.Upper}, prefix); err != nil {
			return err
		}
		if err := s.walk(e, Span{Lower: deep.key, Upper: next}, prefix); err != nil {
			return err
		}
		keys.Upper = deep.key
	}
	return s.walk(e, keys, prefix)
}

// walk adds the rows of some keys.
func (s *slicer) walk(e *Engine, keys Span, prefix int) error {
	if keys.Empty() {
		return nil
	}
	if err := s.bound(e, keys); err != nil {
		return err
	}
	s.at = s.at[:0]
	for ok := s.first(keys); ok; ok = s.next(keys) {
		if s.full() {
			return errFull
		}
		if err := looked(s.ctx, &s.out.Looked); err != nil {
			return err
		}
		fragment, err := s.iter.ValueAndErr()
		if err != nil {
			return corruptedAt("storage: slice", s.iter.Key(), err)
		}
		if fragment, err = s.trim.row(fragment); err != nil {
			return err
		}
		suffix := s.iter.Key()[prefix:]
		s.at = append(s.at[:0], suffix...)
		live, hidden, err := s.state.look(suffix, fragment, s.q.Now)
		if err != nil {
			return err
		}
		if hidden {
			s.last = append(s.last[:0], suffix...)
			continue
		}
		s.last = s.last[:0]
		s.keep(suffix, fragment, &s.state.row)
		if live {
			s.out.Live++
			s.out.LiveBytes += record.EntrySize(suffix, fragment)
		}
	}
	if err := s.iter.Error(); err != nil {
		return corruptedAt("storage: slice", s.position(keys, prefix), err)
	}
	return nil
}

// oneKey reports whether there is just one key in the bounds.
func oneKey(keys Span) bool {
	n := len(keys.Lower)
	return len(keys.Upper) == n+1 && keys.Upper[n] == 0 && bytes.Equal(keys.Upper[:n], keys.Lower)
}

// first moves the iterator to where the walk begins. Filters tell which tables do not have a
// key that is asked for alone.
func (s *slicer) first(keys Span) bool {
	switch {
	case oneKey(keys):
		return s.iter.SeekPrefixGE(keys.Lower)
	case s.q.Reverse:
		return s.iter.Last()
	}
	return s.iter.First()
}

func (s *slicer) next(keys Span) bool {
	switch {
	case oneKey(keys):
		return false
	case s.q.Reverse:
		return s.iter.Prev()
	}
	return s.iter.NextPrefix() // Next would step through the versions below a collapsed key
}

// position is where a walk ended: at the last row, or where it began.
func (s *slicer) position(keys Span, prefix int) []byte {
	switch {
	case len(s.at) > 0 && s.q.Reverse:
		return slices.Concat(s.lower[:prefix], s.at)
	case len(s.at) > 0:
		return slices.Concat(s.lower[:prefix], s.at, []byte{0})
	case s.q.Reverse:
		return keys.Upper
	}
	return keys.Lower
}
