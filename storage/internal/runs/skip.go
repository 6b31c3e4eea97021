package runs

import (
	"math"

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

// Words are sought in the text of packs.
type Words = pack.Words

// NewWords is pack.NewWords.
func NewWords(words [][]byte) *Words { return pack.NewWords(words) }

// PackWithout returns the last key and the remaining rows of a pack that has the present key and
// none of the words. rows is 0 if the first source of that key is no such pack.
func (it *Iter) PackWithout(words *Words) (last []byte, rows int) {
	if it.plain {
		return nil, 0
	}
	c := it.heap[0]
	if !c.packed() || c.pack.MayHave(words) {
		return nil, 0
	}
	return lastKey(c.pack), c.pack.Len() - c.row
}

// SkipPack moves a forward walk past the pack that PackWithout has found. Other sources stay where
// they are, so rows up to the pack's last key may then lack some of their fragments.
func (it *Iter) SkipPack() {
	c := it.heap[0]
	it.moved(it.standAt(c, c.pack.Len()))
	it.settle()
}
