package tree

import (
	"bytes"
	"errors"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/storage"
)

// Span is part of a leaf: the keys after one (nil: from the first) up to and with
// another (nil: to the last), or only those of some partitions (nil: of all), as
// record.PartitionOf returns them.
type Span struct {
	Leaf           record.Leaf
	After, Through []byte
	// Following is how many of the next leaves of the range the span also covers, without Partitions: see record.Leaf.Advance.
	Following uint8
	// Partitions are in key order.
	Partitions [][]byte
	// End is the suffix before which each of Partitions ends; nil: they are whole.
	End []byte
	// Gap is a key inside the span from which on something is missing; nil: nothing is.
	Gap []byte
}

// Past is which gaps are walked past, as if nothing was missing there.
type Past int

// A gap ends a walk, but those that were dropped need not, or none.
const (
	NoGap Past = iota
	DroppedGaps
	AllGaps
)

// Form is how keys are seen.
type Form struct {
	record.PurgeForm
	Strip bool  // fragments are shown without what does not count, empty if nothing does, and without digests
	Now   int64 // record.Canon's
	Past  Past
	// Since lets the walk skip keys that were not written after the mark. The others are seen whole.
	Since storage.Arrival
}

// Bounds returns the span's keys: from lower (inclusive) to upper (exclusive).
func (s *Span) Bounds() (lower, upper []byte) {
	lower, upper = s.Leaf.Bounds()
	if s.Following > 0 {
		_, upper = s.Leaf.Advance(s.Following).Bounds()
	}
	if n := len(s.Partitions); n > 0 {
		lower, _ = s.Leaf.PartitionBounds(s.Partitions[0])
		upper = s.keysOf(s.Partitions[n-1]).Upper
	}
	if s.After != nil {
		lower = append(bytes.Clone(s.After), 0)
	}
	if s.Through != nil {
		upper = append(bytes.Clone(s.Through), 0)
	}
	return lower, upper
}

// keysOf returns the keys of one of Partitions.
func (s *Span) keysOf(partition []byte) (keys storage.Span) {
	keys.Lower, keys.Upper = s.Leaf.PartitionBounds(partition)
	if s.End != nil {
		keys.Upper = slices.Concat(keys.Lower, s.End)
	}
	return keys
}

// Visit takes a key of a walk, with its digest if counts is true: if not, nothing
// of the key is left in canonical form. It returns false to end the walk after it.
type Visit func(key, fragment []byte, sum record.Digest, counts bool) (more bool)

// Limits bound one walk.
type Limits struct {
	Rows      int
	Time      time.Duration
	Purgeable int // 0: purgeable keys are not looked for
}

// timeAfter is how long a walk may last whose first key took some time to find. That decodes a pack
// of each sealed run, which short walks would spend all their time on.
func (l Limits) timeAfter(opening time.Duration) time.Duration {
	return max(l.Time, min(24*opening, 32*l.Time))
}

// Walked is how far a walk came.
type Walked struct {
	Through []byte // the last key visited; nil: the span's end was reached
	Rows    int    // visited
	// Oldest and Expires are those of record.Canon.
	Oldest, Expires int64
	// Purgeable are keys of which a purge would leave less, and the fragments if they
	// are heads; as many as Limits allow, which ends the walk.
	Purgeable, Heads [][]byte
}

// Walker walks leaves in canonical form, a piece at a time. It is reused, by one goroutine
// at a time.
type Walker struct {
	engine *storage.Engine
	walk   *storage.Walker
}

// NewWalker makes a walker of an engine's rows.
func NewWalker(e *storage.Engine) *Walker { return &Walker{e, storage.NewYieldingWalker(e)} }

// Walk visits the keys of a span in order, as they are at one moment, until a
// limit or the span's gap. Errors are those of storage: ErrCorrupt for what cannot be
// decoded, ErrGap if there was nothing to visit before the gap.
func (w *Walker) Walk(s Span, f Form, l Limits, see Visit) (at Walked, err error) {
	q := storage.WalkRequest{Leaf: s.Leaf, Following: s.Following, PurgeForm: f.PurgeForm, Now: f.Now}
	q.Span.Lower, q.Span.Upper = s.Bounds()
	if s.Gap != nil {
		q.Gaps = storage.Gaps{{Lower: s.Gap, Upper: q.Span.Upper}}
	}
	if err := w.walk.Begin(q); err != nil {
		return at, err
	}
	next := w.within(&s)
	if f.Since > 0 && s.Gap == nil && !q.Span.Empty() { // only a walk through all keys comes to a gap
		arrived, failed := w.engine.CursorSince(q.Span.Lower, q.Span.Upper, f.Since)
		if failed != nil {
			return at, errors.Join(failed, w.walk.End())
		}
		defer func() { err = errors.Join(err, arrived.Err(), arrived.Close()) }()
		next = w.among(arrived, q.Span.Lower)
	}
	began, more := time.Now(), true
	// Time in which the walk gives way does not count, or a busy node would cut it into tiny pieces.
	worked := func() time.Duration { return time.Since(began) - w.walk.Waited() }
	var limit time.Duration
	var last []byte
	for more && err == nil && next() {
		if at.Rows++; at.Rows == 1 {
			limit = l.timeAfter(worked())
		}
		last = append(last[:0], w.walk.Key()...)
		more, err = w.visit(s.Leaf, f.Strip, l.Purgeable > 0, &at, see)
		late := at.Rows%64 == 0 && worked() >= limit
		more = more && at.Rows < l.Rows && !late && (l.Purgeable == 0 || len(at.Purgeable) < l.Purgeable)
	}
	at.Oldest, at.Expires = w.walk.Ages()
	end := w.walk.End()
	if errors.Is(end, storage.ErrGap) && at.Rows > 0 {
		more, end = false, nil // the next piece says so
	}
	if !more {
		at.Through = last
	}
	return at, errors.Join(err, end)
}

// within returns a function that moves the walk to the next key of a span.
func (w *Walker) within(s *Span) func() bool {
	if len(s.Partitions) == 0 {
		return w.walk.Next
	}
	spans := make([]storage.Span, len(s.Partitions))
	for i, p := range s.Partitions {
		spans[i] = s.keysOf(p)
	}
	return func() bool { return w.walk.NextIn(spans) }
}

// among returns a function that moves the walk to the next of a cursor's keys that is stored.
func (w *Walker) among(keys *storage.Cursor, first []byte) func() bool {
	step := func() bool { return keys.Seek(first) }
	return func() bool {
		for step() {
			step = keys.Next
			if w.walk.Find(keys.Key()) {
				return true
			}
		}
		return false
	}
}

// visit shows the key at hand.
func (w *Walker) visit(l record.Leaf, strip, purgeable bool, at *Walked, see Visit) (more bool, err error) {
	key, fragment := w.walk.Key(), w.walk.Fragment()
	if strip {
		fragment, _, err = w.walk.Purged()
		return err == nil && see(key, fragment, record.Digest{}, len(fragment) > 0), err
	}
	sum, counts, err := w.walk.Digest()
	if err != nil {
		return false, err
	}
	if w.walk.Less() && purgeable {
		at.Purgeable = append(at.Purgeable, bytes.Clone(key))
		if l.Space == record.SpaceHeads {
			at.Heads = append(at.Heads, bytes.Clone(fragment))
		}
	}
	return see(key, fragment, sum, counts), nil
}
