package query

import (
	"bytes"
	"time"

	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/peer/round"
)

// task is a part of a scan that no complete round has covered.
type task struct {
	round.Scope
	mismatches int // how often the replicas' digests of these events have differed

	share   float64 // of the query's work; an estimate for Progress
	reached float64 // round.Result.Reached of the round that has left this task
}

// rest returns the tasks that a round has left of t, in the order in which to run them. window is the
// width of the table's time windows.
func (t task) rest(r *round.Result, backward bool, window time.Duration) (rest []task) {
	// The round has covered one replica set. Other ranges go on from where the task began.
	others := t
	others.Ranges = t.Ranges.Without(r.Ranges)
	others.share *= float64(others.Ranges.Len()) / float64(t.Ranges.Len())
	t.Ranges = r.Ranges
	t.share -= others.share

	covered, later := t, t
	if r.End != nil {
		covered.Until, later.From = r.End, r.End
		later.reached = max(t.reached, r.Reached)
		later.share *= (1 - later.reached) / (1 - t.reached)
		covered.share -= later.share
	}
	if r.Outcome == round.Mismatch {
		covered.mismatches++
	}
	if r.Outcome != round.Complete {
		rest = append(rest, covered)
	}
	switch {
	case r.End == nil:
	case backward:
		rest = append(rest, later.newerHalfFirst(r.Events, window)...)
	default:
		rest = append(rest, later)
	}
	if !others.Ranges.Empty() {
		rest = append(rest, others)
	}
	return rest
}

// newerHalfFirst halves the span of a task if one stream has filled the previous round.
//
// Replicas read a stream from its oldest event on. In a search for the newest events, each match
// would then displace an earlier match from the page, up to the end of the stream. Bisection finds
// that end in a few rounds, and the full page then rules out the older halves.
func (t task) newerHalfFirst(matches []round.Event, window time.Duration) []task {
	if !round.Fills(matches) {
		return []task{t}
	}
	first, last := &matches[0], &matches[len(matches)-1]
	if !bytes.Equal(first.Stream, last.Stream) {
		return []task{t}
	}
	older, newer := t, t
	var worthwhile bool
	older.Span, newer.Span, worthwhile = halve(t.Span, first.ID, last.ID, window)
	if !worthwhile {
		return []task{t}
	}
	older.share /= 2
	newer.share /= 2
	return []task{newer, older}
}

// halve cuts a span halfway between a round's last match and the span's end. That is not worthwhile
// if one more such round would cover the half.
func halve(span round.Span, first, last event.ID, window time.Duration) (older, newer round.Span, worthwhile bool) {
	if sameInstant(first, span.Last) && sameInstant(last, span.Last) {
		half := rankDistance(last, span.Last) / 2
		older, newer = cutAfter(span, withRank(last, rank(last)+half))
		return older, newer, half > rankDistance(first, last)
	}
	at := last.Time()
	half := min(span.Last.Time().Sub(at), window) / 2
	older, newer = span.Cut(at.Add(half))
	return older, newer, half > at.Sub(first.Time()).Abs()
}
