package runs

import (
	"bytes"
	"math"
	"slices"
	"sort"

	"github.com/cockroachdb/pebble/v2"

	"github.com/dunlindb/dunlin/internal/process/panics"
)

// closedIndexesMax is how many closed runs keep their blockIndex. Tails and anti-entropy are seconds
// behind, and skip an older run as a whole.
const closedIndexesMax = 2

// blockIndex says in memory where the blocks of a run lie, and when they came. Without it, each poll of a
// tail would read the header of every pack of the open run, to find the few that are new.
//
// Each pack of the run lies in one span, which was added before the pack could be seen. Spans stay where rows
// were removed: a crash may undo the removal, and files may still have the old pack. So the index covers
// every earlier snapshot. It is safe for concurrent use.
type blockIndex struct {
	mu     panics.Mutex   // guards leaves
	leaves []*indexedLeaf // sorted
}

// indexedLeaf is the blocks of one leaf, at least one.
type indexedLeaf struct {
	latest int64 // of all spans
	key    leafKey
	spans  []blockSpan // sorted and disjoint
}

// blockSpan describes a block.
type blockSpan struct {
	first, last []byte // logical keys of its rows
	firstPlace  int64  // no row has an earlier place
	latest      int64  // the greatest record.Latest
	arrival     uint64 // it has not arrived after this mark
	batch       uint64 // OpenRuns.batches, once it counts the block's; 0: the block may not be there
	liveUntil   int64  // all its rows are live before this Unix second; 0 once any may have been removed
}

// recency chooses the rows that were written after a time, and have arrived since a mark. The zero value chooses all.
type recency struct {
	after int64
	since uint64
}

func (r recency) tooOld(latest int64) bool { return r.after > 0 && latest <= r.after }

// search returns the index of the first span that ends at or after a key.
func (l *indexedLeaf) search(key []byte) int {
	return sort.Search(len(l.spans), func(i int) bool { return bytes.Compare(l.spans[i].last, key) >= 0 })
}

// from returns the leaves that may have keys at or after one. It compares only their own keys, since the
// spans of a large run are seldom in the processor's caches. mu is held.
func (x *blockIndex) from(key []byte) []*indexedLeaf {
	next := sort.Search(len(x.leaves), func(i int) bool { return bytes.Compare(x.leaves[i].key[:], key) > 0 })
	return x.leaves[max(0, next-1):]
}

// find returns where the leaf of a row is, or belongs. mu is held.
func (x *blockIndex) find(row []byte) (at int, found bool) {
	return slices.BinarySearchFunc(x.leaves, leafKeyOf(row), func(l *indexedLeaf, key leafKey) int { return bytes.Compare(l.key[:], key[:]) })
}

// add gives a block its span, unless that overlaps another. Until noteArrival, no mark rules the block out.
func (x *blockIndex) add(block *Block) (added bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	at, found := x.find(block.First)
	if !found {
		x.leaves = slices.Insert(x.leaves, at, &indexedLeaf{key: leafKeyOf(block.First)})
	}
	leaf := x.leaves[at]
	at = leaf.search(block.First)
	if at < len(leaf.spans) && bytes.Compare(leaf.spans[at].first, block.Last) <= 0 {
		return false
	}
	keys := slices.Concat(block.First, block.Last)
	leaf.spans = slices.Insert(leaf.spans, at, blockSpan{
		first: keys[:len(block.First)], last: keys[len(block.First):],
		firstPlace: block.Ingested.Least, latest: block.Latest, arrival: math.MaxUint64, liveUntil: block.Expires,
	})
	leaf.latest = max(leaf.latest, block.Latest)
	return true
}

// noteArrival takes a block that was added, a mark that was read after its batch was applied, and
// the number of that batch, which is 0 if it has failed.
func (x *blockIndex) noteArrival(block *Block, mark, batch uint64) {
	x.mu.Lock()
	defer x.mu.Unlock()
	at, _ := x.find(block.First)
	leaf := x.leaves[at]
	span := &leaf.spans[leaf.search(block.Last)]
	span.arrival, span.batch = mark, batch
}

// withdraw keeps the spans that meet some keys from proving a live row.
func (x *blockIndex) withdraw(keys Span) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for _, leaf := range x.from(keys.Lower) {
		if bytes.Compare(leaf.key[:], keys.Upper) >= 0 {
			break
		}
		for i := leaf.search(keys.Lower); i < len(leaf.spans) && bytes.Compare(leaf.spans[i].first, keys.Upper) < 0; i++ {
			leaf.spans[i].liveUntil = 0
		}
	}
}

// all returns the spans in order.
func (x *blockIndex) all() (spans []blockSpan) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for _, leaf := range x.leaves {
		spans = append(spans, leaf.spans...)
	}
	return spans
}

// first returns the first span that may have recent rows among some keys.
func (x *blockIndex) first(keys Span, r recency) (_ blockSpan, ok bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for _, leaf := range x.from(keys.Lower) {
		if r.tooOld(leaf.latest) {
			continue
		}
		if bytes.Compare(leaf.key[:], keys.Upper) >= 0 {
			break
		}
		for i := leaf.search(keys.Lower); i < len(leaf.spans); i++ {
			if span := &leaf.spans[i]; !r.tooOld(span.latest) && span.arrival >= r.since {
				return *span, bytes.Compare(span.first, keys.Upper) < 0
			}
		}
	}
	return blockSpan{}, false
}

// lacksBlocks reports whether a run has an index, and no block among some keys.
func (s *source) lacksBlocks(keys Span) bool {
	index := s.index.Load()
	if index == nil {
		return false
	}
	_, found := index.first(keys, recency{})
	return !found
}

// recency returns which fragments the Iter must show.
func (it *Iter) recency() recency {
	switch {
	case it.reverse:
		return recency{}
	case it.since == everyArrival: // it shows an open run whole
		return recency{after: it.query.after}
	}
	return recency{after: it.query.after, since: it.since}
}

// PlacedAfter reports whether the row at hand certainly has no place up to a time. It decodes no value.
// A tail stays behind the newest blocks, and would otherwise decompress each of them in several polls.
func (it *Iter) PlacedAfter(at int64) bool {
	return !it.plain && it.heap[0].packed() && it.heap[0].firstPlace > at && !it.Scattered()
}

// findRecentPack moves to the first pack from a key on that may have recent rows in the bounds. It reads
// no pack of an older block.
func (it *Iter) findRecentPack(iter *pebble.Iterator, c *child, index *blockIndex, key []byte) (found bool, err error) {
	src := c.source
	for {
		span, ok := index.first(Span{Lower: key, Upper: it.query.Upper}, it.recency())
		if !ok {
			return false, nil
		}
		if bytes.Compare(key, span.first) < 0 {
			key = span.first
		}
		b := &it.scratch
		b.lower = append(append(b.lower[:0], src.prefix...), key...)
		b.upper = append(append(append(b.upper[:0], src.prefix...), span.last...), 0)
		if found, err = it.findPackOf(iter, src, PhysicalSpan{Lower: b.lower, Upper: b.upper}, false); found || err != nil {
			c.firstPlace = span.firstPlace
			return found, err
		}
		key = keySpan(span.last).Upper // the block was removed, or is later than the snapshot
	}
}
