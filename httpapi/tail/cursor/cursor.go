package cursor

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/dunlindb/dunlin/hlc"
	"github.com/dunlindb/dunlin/token"
)

// Cursor is how far a reader has come. Each of its ranges is in one span.
type Cursor struct {
	Part  Part
	Spans []Span // rising by At
}

// Span is ranges that have come equally far.
type Span struct {
	At     hlc.Timestamp // everything up to here has come
	Ranges token.Set
	Half   *Half // nil: and nothing else has
}

// Half is the middle of a long slice: of what was written up to To, all that lies before a
// place has come. Key is the coordinator's word for it.
type Half struct {
	To  hlc.Timestamp
	Key []byte
}

// spansMax bounds the spans, and so the text.
const spansMax = 4

// At is the cursor of a reader that has everything up to a time.
func At(t hlc.Timestamp, p Part) Cursor {
	return Cursor{Part: p, Spans: []Span{{At: t, Ranges: p.Ranges()}}}
}

// Low is the time up to which everything has come of all ranges.
func (c *Cursor) Low() hlc.Timestamp { return c.Spans[0].At }

// Of is the time up to which everything has come of a range.
func (c *Cursor) Of(id token.RangeID) hlc.Timestamp {
	last := len(c.Spans) - 1
	for i := range last {
		if c.Spans[i].Ranges.Has(id) {
			return c.Spans[i].At
		}
	}
	return c.Spans[last].At
}

// Before are the ranges that have not come to a time.
func (c *Cursor) Before(t hlc.Timestamp) (all token.Set) {
	for i := range c.Spans {
		if c.Spans[i].At < t {
			all = all.Or(c.Spans[i].Ranges)
		}
	}
	return all
}

// Behind finds a span with some of the ranges that has not come to a time, or is half; -1: there
// is none.
func (c *Cursor) Behind(ranges token.Set, t hlc.Timestamp) int {
	return slices.IndexFunc(c.Spans, func(s Span) bool { return (s.At < t || s.Half != nil) && !s.Ranges.And(ranges).Empty() })
}

// Move notes that everything up to a time has come of some ranges.
func (c *Cursor) Move(ranges token.Set, to hlc.Timestamp) {
	var moved token.Set
	for i := range c.Spans {
		if s := &c.Spans[i]; s.At < to {
			moved = moved.Or(s.Ranges.And(ranges))
			s.Ranges = s.Ranges.Without(ranges)
		}
	}
	c.Spans = append(c.Spans, Span{At: to, Ranges: moved})
	c.settle()
}

// Read notes what a page of span i has brought: everything up to a time or, if there is a
// next page, a part of it; nothing of the ranges that stand.
func (c *Cursor) Read(i int, mark hlc.Timestamp, next []byte, standing token.Set) {
	s := c.Spans[i]
	mark = max(mark, s.At)
	if s.Half != nil {
		mark = min(mark, s.Half.To)
	}
	stays, goes := Span{At: s.At, Ranges: s.Ranges.And(standing)}, Span{At: mark, Ranges: s.Ranges.Without(standing)}
	if next != nil {
		goes.At, goes.Half = s.At, &Half{To: mark, Key: next}
	}
	c.Spans = append(slices.Delete(c.Spans, i, i+1), stays, goes)
	c.settle()
}

// settle brings the spans in order, and makes one of those that are equal. If they are too
// many the two lowest become one, so that some events come again.
func (c *Cursor) settle() {
	c.Spans = slices.DeleteFunc(c.Spans, func(s Span) bool { return s.Ranges.Empty() })
	slices.SortStableFunc(c.Spans, byTime)
	for i := len(c.Spans) - 1; i > 0; i-- {
		if a, b := &c.Spans[i-1], &c.Spans[i]; a.At == b.At && a.Half == nil && b.Half == nil {
			c.join(i - 1)
		}
	}
	for len(c.Spans) > spansMax {
		c.join(0)
	}
}

func byTime(a, b Span) int { return cmp.Compare(a.At, b.At) }

// join makes one span of a span and the next.
func (c *Cursor) join(i int) {
	c.Spans[i] = Span{At: c.Spans[i].At, Ranges: c.Spans[i].Ranges.Or(c.Spans[i+1].Ranges)}
	c.Spans = slices.Delete(c.Spans, i+1, i+2)
}

var errOtherParts = errors.New("belongs to a different part: pass the cursors of all previous parts, each as after=, or a time")

// Continue is the cursor of a reader of some ranges of a part that goes on from where one or
// several others were. Of each range the one counts that has come least far.
func Continue(p Part, ranges token.Set, from []Cursor) (Cursor, error) {
	c, missing := Cursor{Part: p}, ranges
	var all []Span
	for i := range from {
		all = append(all, from[i].Spans...)
	}
	slices.SortStableFunc(all, byTime)
	for _, s := range all {
		if len(from) > 1 {
			s.Half = nil
		}
		s.Ranges = s.Ranges.And(missing)
		missing = missing.Without(s.Ranges)
		c.Spans = append(c.Spans, s)
	}
	if !missing.Empty() {
		return c, errOtherParts
	}
	c.settle()
	return c, nil
}

// Part is the ranges whose number, divided by Of, leaves Number - 1. The zero value is all.
type Part struct{ Number, Of int }

// ParsePart reads a part such as 2/8.
func ParsePart(text string) (Part, error) {
	var p Part
	if n, err := fmt.Sscanf(text, "%d/%d", &p.Number, &p.Of); n < 2 || err != nil || p.String() != text || !p.valid() {
		return Part{}, fmt.Errorf("must have the form 2/8 (the second of eight parts), with at most %d parts", token.Ranges)
	}
	return p, nil
}

func (p Part) valid() bool { return 1 <= p.Number && p.Number <= p.Of && p.Of <= token.Ranges }

// String writes the part as ParsePart reads it.
func (p Part) String() string { return fmt.Sprintf("%d/%d", p.Number, p.Of) }

// Ranges are the ranges of the part.
func (p Part) Ranges() token.Set {
	if p.Of == 0 {
		return token.AllRanges()
	}
	var s token.Set
	for r := p.Number - 1; r < token.Ranges; r += p.Of {
		s.Add(token.RangeID(r))
	}
	return s
}
