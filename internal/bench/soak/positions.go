package soak

import (
	"slices"
	"sort"
)

// gapsMax bounds a set of positions. A healthy cluster has a gap only where a late retry has moved
// a batch behind its successor in the tail's order.
const gapsMax = 64

// span is the positions from From up to, but not including, To.
type span struct {
	From int64 `json:"from"`
	To   int64 `json:"to"`
}

func (s span) length() int64 { return max(s.To-s.From, 0) }

// positions is the set of a stream's events that a reader has seen: all below End, apart from the gaps.
type positions struct {
	End  int64  `json:"end"`
	Gaps []span `json:"gaps,omitempty"` // in order
	// Unlisted counts the positions of the gaps beyond gapsMax. They stay missing.
	Unlisted int64 `json:"unlisted,omitempty"`
}

// add reports whether the position is new.
func (p *positions) add(position int64) bool {
	if position >= p.End {
		p.insertGap(len(p.Gaps), span{p.End, position})
		p.End = position + 1
	} else if !p.fill(position) {
		return false
	}
	if len(p.Gaps) > gapsMax {
		// The oldest gaps may have expired, and the newest may still be filled.
		const middle = gapsMax / 2
		p.Unlisted += p.Gaps[middle].length()
		p.Gaps = slices.Delete(p.Gaps, middle, middle+1)
	}
	return true
}

// fill takes a position out of its gap, and reports whether there was such a gap.
func (p *positions) fill(position int64) bool {
	i := sort.Search(len(p.Gaps), func(i int) bool { return p.Gaps[i].To > position })
	if i == len(p.Gaps) || position < p.Gaps[i].From {
		return false
	}
	gap := p.Gaps[i]
	p.Gaps = slices.Delete(p.Gaps, i, i+1)
	p.insertGap(i, span{position + 1, gap.To})
	p.insertGap(i, span{gap.From, position})
	return true
}

func (p *positions) insertGap(i int, gap span) {
	if gap.length() > 0 {
		p.Gaps = slices.Insert(p.Gaps, i, gap)
	}
}

// lacks returns the parts of a span that were not seen, without the unlisted gaps.
func (p *positions) lacks(wanted span) (absent []span) {
	for _, gap := range append(slices.Clone(p.Gaps), span{p.End, wanted.To}) {
		part := span{max(gap.From, wanted.From), min(gap.To, wanted.To)}
		if part.length() > 0 {
			absent = append(absent, part)
		}
	}
	return absent
}
