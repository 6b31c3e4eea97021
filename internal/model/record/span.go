package record

import (
	"bytes"
	"sort"
)

// Span is the rows of a partition whose suffix lies from Start (inclusive; empty is the
// beginning) to End (exclusive; nil is open).
type Span struct{ Start, End []byte }

// Empty reports whether no suffix is in the span.
func (s Span) Empty() bool { return s.End != nil && bytes.Compare(s.Start, s.End) >= 0 }

// Both is what two spans have in common.
func (s Span) Both(o Span) Span {
	if bytes.Compare(o.Start, s.Start) > 0 {
		s.Start = o.Start
	}
	if compareEnds(o.End, s.End) < 0 {
		s.End = o.End
	}
	return s
}

// SpansFrom leaves out those of some sorted, disjoint spans that end at or before a suffix.
func SpansFrom(spans []Span, suffix []byte) []Span {
	return spans[sort.Search(len(spans), func(i int) bool {
		return spans[i].End == nil || bytes.Compare(spans[i].End, suffix) > 0
	}):]
}
