package round

import (
	"time"

	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/format/labelset"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/ring/token"
)

// Scope says which events a round may cover.
type Scope struct {
	Ranges token.Set
	Span   Span
	// From (inclusive) and Until (exclusive) are keys, in the order of storage.Search; nil is open.
	From, Until []byte
}

// Span is the ids from First to Last, both inclusive.
type Span struct{ First, Last event.ID }

// tick is the resolution of the time in an id.
const tick = 100 * time.Nanosecond

// Between returns the ids of the times [from, to), in Unix nanoseconds.
func Between(from, to int64) Span {
	return Span{First: firstFrom(time.Unix(0, from)), Last: lastBefore(time.Unix(0, to))}
}

// LinesBetween is Between for pushed lines, whose ids have every nanosecond: see labelset.Nanoseconds.
func LinesBetween(from, to int64) Span {
	const afterNanoseconds = 25 // bits of an id's counter
	first, last := clamp(time.Unix(0, from)), clamp(time.Unix(0, to)).Add(-1)
	rest := func(t time.Time) uint32 { return uint32(t.Nanosecond() % int(tick)) }
	span := Span{First: event.FirstID(first), Last: event.LastID(last)}
	// The nanoseconds end within byte 9. The later bytes stay the least or the greatest.
	lowest := event.LineID(first, rest(first)<<afterNanoseconds, 0)
	copy(span.First[8:10], lowest[8:10])
	if rest(last) < labelset.MaxNanoseconds {
		highest := event.LineID(last, (rest(last)+1)<<afterNanoseconds-1, 0)
		copy(span.Last[8:10], highest[8:10])
	}
	return span
}

func firstFrom(t time.Time) event.ID  { return event.FirstID(clamp(t).Add(tick - 1)) }
func lastBefore(t time.Time) event.ID { return event.LastID(clamp(t).Add(-1)) }

func clamp(t time.Time) time.Time {
	switch {
	case t.Before(event.MinTime):
		return event.MinTime
	case t.After(event.MaxTime):
		return event.MaxTime
	}
	return t
}

// Empty reports whether the span has no id.
func (s Span) Empty() bool { return s.First.Compare(s.Last) > 0 }

// From returns the span without the ids before id.
func (s Span) From(id event.ID) Span {
	if id.Compare(s.First) > 0 {
		s.First = id
	}
	return s
}

// Through returns the span without the ids after id.
func (s Span) Through(id event.ID) Span {
	if id.Compare(s.Last) < 0 {
		s.Last = id
	}
	return s
}

// Cut divides the span before a time.
func (s Span) Cut(at time.Time) (older, newer Span) {
	return s.Through(lastBefore(at)), s.From(firstFrom(at))
}

// Suffixes returns the span as clustering keys of the table of events.
func (s Span) Suffixes(shape *record.Shape) (record.Span, error) {
	start, err := shape.AppendSuffix(nil, s.First[:])
	if err != nil {
		return record.Span{}, err
	}
	last, err := shape.AppendSuffix(nil, s.Last[:])
	return record.Span{Start: start, End: append(last, 0)}, err
}
