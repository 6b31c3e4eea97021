package storage

import (
	"bytes"
	"slices"

	"github.com/dunlindb/dunlin/internal/model/record"
)

const (
	spanSetMax = 4096
	// keyPrefixLen covers a key's table, window and token, and the start of its partition key.
	keyPrefixLen = 24
)

// prefixSpan is a span with short bounds that contains a key.
func prefixSpan(key []byte) Span {
	prefix := key[:min(len(key), keyPrefixLen)]
	bounds := slices.Concat(prefix, prefix)
	return Span{Lower: bounds[:len(prefix):len(prefix)], Upper: record.After(bounds[len(prefix):])}
}

// appendPrefixSpan appends prefixSpan(key), unless the last span contains the key.
func appendPrefixSpan(spans []Span, key []byte) []Span {
	if n := len(spans); n > 0 && bytes.Compare(spans[n-1].Lower, key) <= 0 && bytes.Compare(key, spans[n-1].Upper) < 0 {
		return spans
	}
	return append(spans, prefixSpan(key))
}

// spanSet covers at least the spans that were added, with at most spanSetMax spans: when
// there are too many, neighbours are joined. The zero value is empty.
type spanSet struct{ spans []Span }

func (s *spanSet) empty() bool { return len(s.spans) == 0 }

// add keeps the spans' bounds, which must not change.
func (s *spanSet) add(spans ...Span) {
	for _, span := range spans {
		if len(s.spans) == spanSetMax {
			s.shrink()
		}
		s.spans = append(s.spans, span)
	}
}

// take empties the set and returns its spans, disjoint and in order.
func (s *spanSet) take() []Span {
	s.normalize()
	spans := s.spans
	s.spans = nil
	return spans
}

// normalize sorts the spans and joins those that touch.
func (s *spanSet) normalize() {
	slices.SortFunc(s.spans, func(a, b Span) int { return bytes.Compare(a.Lower, b.Lower) })
	kept := s.spans[:0]
	for _, span := range s.spans {
		last := len(kept) - 1
		switch {
		case last < 0 || bytes.Compare(kept[last].Upper, span.Lower) < 0:
			kept = append(kept, span)
		case bytes.Compare(kept[last].Upper, span.Upper) < 0:
			kept[last].Upper = span.Upper
		}
	}
	s.spans = kept
}

// shrink frees half of the set. It joins the neighbours that are closest, those whose bounds
// share the longest prefix, so that a span comes to cover a table without deletions last.
func (s *spanSet) shrink() {
	s.normalize()
	for shared := keyPrefixLen; len(s.spans) > spanSetMax/2; shared-- {
		excess := len(s.spans) - spanSetMax/2
		kept := s.spans[:1]
		for _, span := range s.spans[1:] {
			last := &kept[len(kept)-1]
			if excess > 0 && len(span.Lower) >= shared && bytes.HasPrefix(last.Upper, span.Lower[:shared]) {
				last.Upper = span.Upper
				excess--
			} else {
				kept = append(kept, span)
			}
		}
		s.spans = kept
	}
}
