package storage

import (
	"bytes"
	"sort"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/ring/token"
)

// Stage is how far a gap is from being whole again; the smallest is the nearest.
type Stage int

// The stages. What was Met or is Damaged is still as it was on the disk.
const (
	// Dropped: other replicas fill it. Whatever is there can be read.
	Dropped Stage = iota + 1
	// Doubted: all rows can be read, but tombstones that hid some of them may be lost.
	Doubted
	// Dropping: what is stored is about to go, or has just gone.
	Dropping
	// Damaged: it cannot be read.
	Damaged
	// Met: a read failed at its lower end. How far the damage goes is not known yet.
	Met
	// Undecodable: the bytes of some row are as they were written, probably by a newer
	// version. They are kept, and there is no span: reads fail by themselves.
	Undecodable
)

// Span is keys of the row store, from Lower (inclusive) to Upper (exclusive).
type Span struct{ Lower, Upper []byte }

// Gap is a span of which something is missing here, or cannot be read.
type Gap struct {
	Span
	ID     uint64 // among the gaps of a node
	Stage  Stage
	Leaf   record.Leaf     // Dropped and Doubted: the span is inside it
	Ranges []token.RangeID // that have rows in the span
	Since  time.Time
	Reason string

	// Damage is set while a gap is Damaged or Dropping, unless release 0.3 has stored the gap. Only
	// its doubted spans are unreadable then, and Span encloses them.
	Damage *Damage `json:",omitempty"`
	// Incomplete says that a Doubted gap may lack rows too, so that it is Dropped next.
	Incomplete bool `json:",omitempty"`
	// Unwitnessed says that all other replicas were damaged there too when the block was dropped.
	Unwitnessed bool `json:",omitempty"`
	// LostLog says that the gap is a whole leaf of a node that has started with a damaged log.
	LostLog bool `json:",omitempty"`
}

// Spans returns the keys that the gap makes unreadable, in order.
func (g *Gap) Spans() Gaps {
	if g.Damage != nil {
		return g.Damage.Doubted
	}
	return Gaps{g.Span}
}

// Gaps are spans that must not be read. They are in the order of their keys, and neither overlap nor
// are empty. A node with a damaged log may have a span for each Merkle leaf, so lookups are binary searches.
type Gaps []Span

// meeting returns the gaps that have keys of a span.
func (g Gaps) meeting(s Span) Gaps {
	if len(g) == 0 || s.Empty() {
		return nil
	}
	g = g.endingAfter(s.Lower)
	return g[:sort.Search(len(g), func(i int) bool { return bytes.Compare(g[i].Lower, s.Upper) >= 0 })]
}

func (g Gaps) endingAfter(key []byte) Gaps {
	return g[sort.Search(len(g), func(i int) bool { return bytes.Compare(g[i].Upper, key) > 0 }):]
}

// Clip returns the part of a span that a walk can read before it comes by a gap. met is
// false if there is none. The part may be empty.
func (g Gaps) Clip(s Span, back bool) (part Span, met bool) {
	g = g.meeting(s)
	switch {
	case len(g) == 0:
		return s, false
	case back:
		s.Lower = earlier(g[len(g)-1].Upper, s.Upper)
	default:
		s.Upper = later(g[0].Lower, s.Lower)
	}
	return s, true
}

// Has reports whether a key is in a gap.
func (g Gaps) Has(key []byte) bool {
	g = g.endingAfter(key)
	return len(g) > 0 && bytes.Compare(g[0].Lower, key) <= 0
}

// Empty reports whether no key is in the span.
func (s Span) Empty() bool { return bytes.Compare(s.Lower, s.Upper) >= 0 }

// Meets reports whether two spans have keys in common.
func (s Span) Meets(o Span) bool { return !s.Both(o).Empty() }

// Both is what two spans have in common.
func (s Span) Both(o Span) Span {
	return Span{Lower: later(s.Lower, o.Lower), Upper: earlier(s.Upper, o.Upper)}
}

// With is the span from the first key of two to the last.
func (s Span) With(o Span) Span {
	return Span{Lower: earlier(s.Lower, o.Lower), Upper: later(s.Upper, o.Upper)}
}

func earlier(a, b []byte) []byte {
	if bytes.Compare(a, b) < 0 {
		return a
	}
	return b
}

func later(a, b []byte) []byte {
	if bytes.Compare(a, b) > 0 {
		return a
	}
	return b
}
