package storage

import (
	"bytes"
	"errors"
	"fmt"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
)

// WalkRequest says what of a leaf is walked, and how its keys are seen.
type WalkRequest struct {
	Leaf record.Leaf
	Span Span  // of the leaf's keys; the zero value is all of them
	Gaps Gaps  // the walk ends before the first one, with ErrGap
	Now  int64 // record.Canon's
	record.PurgeForm

	Following uint8 // how many of the next leaves a given Span reaches into: see record.Leaf.Advance
}

// Walker is the one reader of leaves: it walks rows in the order of their keys, each
// behind the head of its partition, or partition heads. All that one walk sees is of one
// moment. Hashes, purges and copies are made of what it shows. It is reused, by one
// goroutine at a time:
//
//	err := w.Begin(request)
//	for w.Next() { … }
//	err = w.End()
type Walker struct {
	engine *Engine
	yields bool // walks give way to requests
	q      WalkRequest
	canon  record.Canon

	rows      *Cursor // nil: there is no key in the span
	heads     headFinder
	began     bool
	clipped   bool // the span ends before a gap
	err       error
	partition []byte // whose head canon has
	suffix    []byte // of the key at hand
	fragment  []byte // as it is stored
	left      []byte // of the fragment
}

// NewWalker makes a walker of an engine's rows.
func NewWalker(e *Engine) *Walker { return &Walker{engine: e} }

// NewYieldingWalker makes a walker whose walks give way to requests. It must not be used on a
// committer, whose writes would wait meanwhile.
func NewYieldingWalker(e *Engine) *Walker { return &Walker{engine: e, yields: true} }

// Begin begins a walk, which End has to end if there is no error.
func (w *Walker) Begin(q WalkRequest) (err error) {
	w.q, w.rows, w.heads, w.began, w.err, w.partition = q, nil, headFinder{}, false, nil, w.partition[:0]
	w.canon.Horizon, w.canon.Expired, w.canon.Now, w.canon.Dropped = q.Horizon, q.Expired, q.Now, q.Dropped
	w.canon.Kept = q.Kept
	if q.Leaf.Space == record.SpacePaxos {
		w.canon.Dropped = nil          // its columns are not the table's
		w.canon.Kept = record.KeptNone // and its tombstones hide no rows
	}
	w.canon.Oldest, w.canon.Expires = record.Never, record.Never
	if q.Span.Lower == nil && q.Span.Upper == nil {
		w.q.Span.Lower, w.q.Span.Upper = q.Leaf.Bounds()
	}
	if w.q.Span, w.clipped = q.Gaps.Clip(w.q.Span, false); w.q.Span.Empty() {
		return nil
	}
	if w.rows, err = w.engine.Cursor(w.q.Span.Lower, w.q.Span.Upper); err != nil {
		return err
	}
	if w.yields {
		w.rows.worker = w.engine.readingWorker()
	}
	if q.Leaf.Space == record.SpaceHeads {
		return nil
	}
	if q.Leaf.Space == record.SpacePaxos {
		return w.setHead(nil) // which cannot fail
	}
	lower, _ := q.Leaf.HeadBounds()
	_, upper := q.Leaf.Advance(q.Following).HeadBounds()
	if w.heads, err = headsBehind(w.rows, q.Leaf.Table, lower, upper, q.Gaps); err != nil {
		return errors.Join(err, w.rows.Close())
	}
	return nil
}

// Next moves to the next key. false: the span is over, or End says why not.
func (w *Walker) Next() bool {
	switch {
	case w.err != nil || w.rows == nil:
		return false
	case w.began:
		return w.moved(w.rows.Next())
	}
	w.began = true
	return w.moved(w.rows.Seek(w.q.Span.Lower))
}

// NextIn is Next for a walk that skips the keys outside some sorted, disjoint spans. The last span
// must reach to the end of the walk.
func (w *Walker) NextIn(spans []Span) bool {
	if w.err != nil || w.rows == nil {
		return false
	}
	var ok bool
	if w.began {
		ok = w.rows.Next()
	} else {
		ok = w.rows.Seek(w.q.Span.Lower)
	}
	w.began = true
	for _, s := range spans {
		if ok && bytes.Compare(w.rows.Key(), s.Lower) < 0 {
			ok = w.rows.Seek(s.Lower)
		}
		if !ok || bytes.Compare(w.rows.Key(), s.Upper) < 0 {
			break
		}
	}
	return w.moved(ok)
}

// Find moves to a key, which is after the one at hand. false: it is not there, or End says why not.
func (w *Walker) Find(key []byte) bool {
	if w.err != nil || w.rows == nil {
		return false
	}
	w.began = true
	found := w.rows.Seek(key)
	if found && !bytes.Equal(w.rows.Key(), key) {
		return false
	}
	return w.moved(found)
}

// moved reads what the rows' cursor stands on.
func (w *Walker) moved(ok bool) bool {
	if !ok {
		w.err = w.rows.Err()
		return false
	}
	if w.fragment, w.err = w.rows.Value(); w.err != nil {
		return false
	}
	if w.suffix = nil; w.q.Leaf.Space != record.SpaceHeads && w.q.Leaf.Space != record.SpacePaxos {
		w.err = w.enter()
	}
	return w.err == nil
}

// enter shows the head of a row's partition to canon, if it is another's.
func (w *Walker) enter() error {
	k, err := record.ParseKey(w.rows.Key())
	if err != nil {
		return undecodable("key", err)
	}
	w.suffix = k.Suffix
	partition := record.PartitionOf(w.rows.Key(), k.Suffix)
	if len(w.partition) > 0 && bytes.Equal(partition, w.partition) {
		return nil
	}
	w.partition = append(w.partition[:0], partition...)
	head, err := w.heads.of(partition)
	if err != nil {
		return err
	}
	return w.setHead(head)
}

// setHead shows canon a head, with the deletion that the request assumes.
func (w *Walker) setHead(head []byte) (err error) {
	if w.q.Deleted > 0 {
		head, err = record.HeadDeleted(head, w.q.Deleted)
	}
	if err == nil {
		err = w.canon.SetHead(head)
	}
	return undecodable("partition head", err)
}

// Waited is how long the present walk has given way to requests.
func (w *Walker) Waited() time.Duration {
	if w.rows == nil {
		return 0
	}
	return w.rows.worker.Waited()
}

// Key is the key at hand, and Fragment what is stored of it, valid until the walker moves.
func (w *Walker) Key() []byte { return w.rows.Key() }

// Fragment is what is stored of the key at hand, valid until the walker moves.
func (w *Walker) Fragment() []byte { return w.fragment }

// Digest is the digest of the key at hand in canonical form. counts is false if nothing of
// it is left there.
func (w *Walker) Digest() (sum record.Digest, counts bool, err error) {
	if w.q.Leaf.Space == record.SpaceHeads {
		sum, counts, err = w.canon.Head(w.Key(), w.fragment)
	} else {
		sum, counts, err = w.canon.Row(w.Key(), w.suffix, w.fragment)
	}
	return sum, counts, undecodable("row", err)
}

// Purged is what a purge leaves of the fragment at hand, valid until the next call; less
// says that it is not all of it.
func (w *Walker) Purged() (left []byte, less bool, err error) {
	switch {
	case w.q.Leaf.Space == record.SpaceHeads && w.q.Deleted > 0:
		w.left, err = withoutOldStatics(w.left[:0], w.fragment, w.q.Deleted)
		return w.left, err == nil && !bytes.Equal(w.left, w.fragment), undecodable("partition head", err)
	case w.q.Leaf.Space == record.SpaceHeads:
		w.left, err = w.canon.PurgeHead(w.left[:0], w.fragment)
	default:
		w.left, err = w.canon.PurgeRow(w.left[:0], w.suffix, w.fragment)
	}
	if err != nil || !w.canon.Purgeable {
		return w.fragment, false, undecodable("row", err)
	}
	return w.left, true, nil
}

// withoutOldStatics appends a head without the static cells that were written in a second or before.
// Its tombstones stay, whatever their age: the rows that they hide may still be stored.
func withoutOldStatics(dst, fragment []byte, seconds int64) ([]byte, error) {
	deleted, err := record.HeadDeleted(fragment, seconds)
	if err != nil {
		return dst, err
	}
	purged, err := new(record.Canon).PurgeHead(nil, deleted)
	if err != nil {
		return dst, err
	}
	var head, young record.Head
	if err := errors.Join(record.DecodeHead(fragment, &head), record.DecodeHead(purged, &young)); err != nil {
		return dst, err
	}
	head.Static = young.Static
	if head.IsZero() {
		return dst, nil
	}
	return head.Append(dst), nil
}

// Less reports whether a purge would leave less of the key that Digest was asked of last.
func (w *Walker) Less() bool { return w.canon.Purgeable }

// Ages are Oldest and Expires of record.Canon, of the keys that Digest was asked of.
func (w *Walker) Ages() (oldest, expires int64) { return w.canon.Oldest, w.canon.Expires }

// End ends a walk, and says why it ended before its span: ErrGap, ErrCorrupt with what
// cannot be read or decoded, or another error of the store.
func (w *Walker) End() error {
	if w.rows == nil {
		return w.gap()
	}
	through := w.began && !w.rows.iter.Valid()
	err := errors.Join(w.err, w.heads.close(), w.rows.Close())
	if err == nil && through {
		return w.gap()
	}
	return err
}

// gap is why a walk that came to its end did not come further.
func (w *Walker) gap() error {
	if w.clipped {
		return ErrGap
	}
	return nil
}

// undecodable marks what cannot be decoded as corrupt.
func undecodable(what string, err error) error {
	if errors.Is(err, record.ErrCorrupt) || errors.Is(err, record.ErrPoison) {
		return fmt.Errorf("storage: %s: %w: %w", what, ErrCorrupt, err)
	}
	return err
}

// headFinder finds the heads of partitions that come in order. Its cursor only moves on,
// and rests where there are none.
type headFinder struct {
	cursor  *Cursor
	gaps    Gaps
	table   uint32
	at, end bool // it stands on a key; there are no more
	key     []byte
}

// headsBehind finds heads with keys from lower (inclusive) to upper (exclusive), as of the
// moment of a cursor over their rows.
func headsBehind(rows *Cursor, table uint32, lower, upper []byte, gaps Gaps) (headFinder, error) {
	cursor, err := rows.Clone(lower, upper)
	return headFinder{cursor: cursor, gaps: gaps, table: table}, err
}

// of returns the head of a partition, as record.PartitionOf names it; nil: it has none. It
// is valid until the next call.
func (h *headFinder) of(partition []byte) ([]byte, error) {
	h.key = record.AppendHeadOf(h.key[:0], h.table, partition)
	if h.gaps.Has(h.key) {
		return nil, ErrGap
	}
	if !h.end && (!h.at || record.ComparePartition(h.cursor.Key(), partition) < 0) {
		h.at = h.cursor.Seek(h.key)
		h.end = !h.at
		if err := h.cursor.Err(); err != nil {
			return nil, err
		}
	}
	if h.end || record.ComparePartition(h.cursor.Key(), partition) != 0 {
		return nil, nil
	}
	return h.cursor.Value()
}

func (h *headFinder) close() error {
	if h.cursor == nil {
		return nil
	}
	return h.cursor.Close()
}
