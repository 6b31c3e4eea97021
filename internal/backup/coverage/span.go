package coverage

import (
	"cmp"
	"encoding/json"
	"math"
	"slices"
	"strings"
	"time"
)

// Forever is later than any event.
const Forever = math.MaxInt64

// At converts a time. It clamps the times that no event can have, so the zero time is 0.
func At(t time.Time) int64 { return max(int64(t.Sub(time.Unix(0, 0))), 0) }

// Time is the inverse of At.
func Time(at int64) time.Time { return time.Unix(0, at).UTC() }

// Span is the times from From, and before To.
type Span struct{ From, To int64 }

// Since returns all times from one on.
func Since(from int64) Span { return Span{from, Forever} }

// Empty reports whether the span has no time.
func (s Span) Empty() bool { return s.From >= s.To }

// Has reports whether a time is in the span.
func (s Span) Has(at int64) bool { return s.From <= at && at < s.To }

// Within returns the times that are in both spans.
func (s Span) Within(other Span) Span { return Span{max(s.From, other.From), min(s.To, other.To)} }

// Overlaps reports whether the spans share a time.
func (s Span) Overlaps(other Span) bool { return !s.Within(other).Empty() }

// String names the times in a form that --since and --until take.
func (s Span) String() string {
	from, to := Time(s.From).Format(time.RFC3339), Time(s.To).Format(time.RFC3339)
	if s.From <= 0 {
		from = "the beginning"
	}
	if s.To == Forever {
		return "from " + from + " on"
	}
	return "from " + from + " to " + to
}

type spanJSON struct {
	From time.Time `json:"from"`
	To   time.Time `json:"to"`
}

// MarshalJSON writes both times in RFC 3339.
func (s Span) MarshalJSON() ([]byte, error) { return json.Marshal(spanJSON{Time(s.From), Time(s.To)}) }

// UnmarshalJSON is the inverse of MarshalJSON.
func (s *Span) UnmarshalJSON(text []byte) error {
	var times spanJSON
	err := json.Unmarshal(text, &times)
	*s = Span{At(times.From), At(times.To)}
	return err
}

// Set is ascending spans that are not empty, and do not touch. No method changes a set.
type Set []Span

// Union returns the set of any spans.
func Union(spans ...Span) (set Set) {
	for _, s := range slices.SortedFunc(slices.Values(spans), func(a, b Span) int { return cmp.Compare(a.From, b.From) }) {
		switch last := len(set) - 1; {
		case s.Empty():
		case last >= 0 && s.From <= set[last].To:
			set[last].To = max(set[last].To, s.To)
		default:
			set = append(set, s)
		}
	}
	return set
}

// Has reports whether a time is in the set.
func (s Set) Has(at int64) bool { return s.Overlaps(Span{at, at + 1}) }

// Overlaps reports whether the set has a time of a span.
func (s Set) Overlaps(span Span) bool { return slices.ContainsFunc(s, span.Overlaps) }

// Within returns the part of the set that lies in a span.
func (s Set) Within(span Span) (part Set) {
	for _, own := range s {
		if own.Overlaps(span) {
			part = append(part, own.Within(span))
		}
	}
	return part
}

// Without returns the part of the set that lies in none of the spans.
func (s Set) Without(spans ...Span) Set {
	for _, cut := range spans {
		if s.Overlaps(cut) {
			s = append(s.Within(Span{0, cut.From}), s.Within(Since(cut.To))...)
		}
	}
	return s
}

// Bounds returns the smallest span that has the whole set.
func (s Set) Bounds() Span {
	if len(s) == 0 {
		return Span{}
	}
	return Span{s[0].From, s[len(s)-1].To}
}

// String names all spans.
func (s Set) String() string {
	texts := make([]string, len(s))
	for i, span := range s {
		texts[i] = span.String()
	}
	return strings.Join(texts, ", and ")
}
