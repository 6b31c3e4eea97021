package runs

import (
	"math"

	"github.com/dunlindb/dunlin/internal/format/words"
	"github.com/dunlindb/dunlin/record"
	"github.com/dunlindb/dunlin/storage/internal/runs/pack"
)

// This file has the ways in which a walk over many partitions leaves out what it does not need.

// OnlySuffixes lets the iterator skip, from the next SetBounds on, the sources that have no row in a
// span of suffixes. A row outside the span may then be missing, or lack some of its fragments.
func (it *Iter) OnlySuffixes(span record.Span) {
	it.query.times = &timeRange{least: leading(span.Start), greatest: math.MaxUint64}
	if span.End != nil {
		it.query.times.greatest = leading(span.End)
	}
}

// SkippedPacks are consecutive packs of one run.
type SkippedPacks struct {
	Packs, Rows int
	Last        []byte // their last key; valid until the next SkipPacks
}

// skimming is the state of SkipPacks.
type skimming struct {
	SkippedPacks
	words   *words.Set
	left    int // how many more packs may be skimmed
	skimmer pack.Skimmer
}

// skimmedMax limits how many packs all runs together skim ahead of the walk. The work is lost if the walk ends.
const skimmedMax = 64

// SkipPacks moves a forward walk past the pack that has the present key, if that lacks the words, and
// past at most further such packs of its run. Other sources stay where they are, so rows up to the
// last skipped key may then lack some of their fragments.
func (it *Iter) SkipPacks(set *words.Set, further int) SkippedPacks {
	if it.plain {
		return SkippedPacks{}
	}
	c, s := it.heap[0], &it.skimming
	if !c.packed() || c.pack.MayHave(set) {
		return SkippedPacks{}
	}
	s.SkippedPacks = SkippedPacks{Packs: 1, Rows: c.pack.Len() - c.row, Last: append(s.Last[:0], lastKey(c.pack)...)}
	s.words, s.left = set, min(further, skimmedMax/len(it.heap))
	it.moved(it.standAt(c, c.pack.Len()))
	s.words, s.left = nil, 0
	it.settle()
	return s.SkippedPacks
}

// skips reports whether SkipPacks passes a pack, and then counts the pack.
func (s *skimming) skips(key, encoded []byte, rows int) bool {
	if s.left == 0 || !s.skimmer.Lacks(encoded, s.words) {
		return false
	}
	s.left--
	s.Packs++
	s.Rows += rows
	s.Last = append(s.Last[:0], Logical(key)...)
	return true
}
