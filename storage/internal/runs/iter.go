package runs

import (
	"bytes"
	"cmp"
	"math"
	"sync"

	"github.com/cockroachdb/pebble/v2"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/storage/internal/runs/rowlog"
	"github.com/dunlindb/dunlin/storage/internal/runs/shapes"
)

// IterOptions says what an Iter shows.
type IterOptions struct {
	Lower, Upper []byte // logical; nil is open

	// The fields below let it skip stored fragments, but do not oblige it to.

	// Filters apply to the files of ordinary keys and generations.
	Filters []pebble.BlockPropertyFilter
	// WrittenAfter skips fragments whose record.Latest is not later. It needs a forward walk.
	WrittenAfter int64
	// ArrivedSince skips runs and logged rows that arrived before this mark.
	ArrivedSince uint64
}

// everyArrival is the ArrivedSince that skips all runs to which no rows are being added, and nothing else.
const everyArrival = math.MaxUint64

// Iter walks logical keys as they were when it was made, and merges what the sources have of
// each. It is used like Pebble's iterator, but a walk does not change direction without a seek,
// and an error is final. It belongs to one goroutine.
//
// Where no source has rows in the bounds, an Iter is plain: it passes every call to Pebble. Otherwise it
// merges children: one for ordinary keys, and one for each source whose extents meet the bounds.
//
// # The states of a child
//
// A store may have hundreds of runs, and opening a child costs a seek and the decoding of a pack. So a
// child first waits in the heap, at the nearest key that its extent allows, and is opened only if the
// walk comes that far. A page of a stream's newest events thus opens none of the older runs.
//
//	state     its key is                  it holds                    it changes
//	-------------------------------------------------------------------------------------------------
//	waiting   a bound: no row is nearer   nothing, unless once open   when it is first in the heap
//	open      that of a row               a Pebble iterator or pack   when the walk passes its key
//	retired   unused: it is in no heap    nothing                     at a seek that begins a walk
//
// A child that is opened or stepped stays open if it finds a row in the bounds, and is retired
// otherwise. A forward seek may also send an open child back to waiting: see waitBeyond.
//
// For example, runs A, B and C have a stream's events of 10:00 to 10:30, 10:20 to 11:00, and 11:00 to
// 12:00. A walk from 10:00 opens A, while B waits at 10:20 and C at 11:00. When A reaches 10:20, B is
// opened. A walk that ends at 10:45 has retired A, and has read nothing of C.
//
// # Rules, and what breaks without each
//
//  1. The list of sources is the same before and after the root iterator is made (NewIter). Otherwise
//     a job could move rows to a run that the list lacks, and the rows would be found nowhere. So is the
//     moment of the buffers. Otherwise the Iter could show a write, and lack an earlier one.
//  2. All Pebble iterators are clones of the root, and so show one moment. With a moment for each child,
//     a row that a job moves could be missed in its new run, and then be gone from its old one.
//  3. A waiting child's key is never beyond its next row. Otherwise the walk would pass that row
//     before it opens the child, and return keys out of order.
//  4. At equal keys, a waiting child comes before an open one (before), and a move ends only when the
//     first child is open (settle). Otherwise a row could be returned without one of its fragments,
//     which may be its tombstone.
//  5. A move steps every child that stands at the present key (advance). Otherwise a row that two
//     sources have, as during every job, would be returned twice.
//  6. Packs are read without the caller's block filters (packIter). A filter could hide the block with
//     a pack's replacement, and so revive the old pack with its removed rows.
//  7. Only readers skip masked spans, and jobs do not (ordinary). A job that skipped damage would
//     drop its input afterwards, and nothing would show that rows are missing.
//  8. An error is final. A walk that went on without the failed child would return incomplete rows
//     as if they were whole.
type Iter struct {
	store    *Store
	sources  []*source
	moment   *moment      // in which the Iter counts as a reader
	drops    shapes.Epoch // at or before that moment
	ordinary bool         // ordinary keys are read too, and masks apply: the iterator is not a job's
	filters  []pebble.BlockPropertyFilter
	since    uint64
	query    query
	bounds   boundsBuffer // of the query
	children []*child     // one for ordinary keys, and for each source that may have rows in the bounds
	plain    bool         // only root is used

	walks  bool                          // it is a job's, which moves only forward, and takes every row
	ahead  map[*source]*rowlog.ReadAhead // of a seal
	search searchAhead

	root    *pebble.Iterator   // the others are its clones
	clones  []*pebble.Iterator // to be closed
	unused  []*pebble.Iterator // of root and clones: those that no child holds
	packs   *pebble.Iterator   // shared by all runs; without filters, which could revive replaced packs
	decoded []decodedPack      // that no child holds

	heap    []*child // those that may have more rows, the next one first
	reverse bool
	exact   bool // only the key that was sought is wanted
	err     error
	culprit *source // in which err was met
	skipped int     // packs
	walked  int     // moves in generations, and see rowsPerCall

	target  []byte
	scratch boundsBuffer
	merger  record.Merger
	merged  []byte
}

type boundsBuffer struct{ lower, upper []byte }

var iters = sync.Pool{New: func() any { return new(Iter) }}

// retainedMax is the most memory for merging that a pooled Iter keeps.
const retainedMax = 256 << 10

// NewIter makes an iterator. It does no I/O, except for one lookup while buffered rows are being removed.
func (s *Store) NewIter(o IterOptions) (*Iter, error) {
	span := Span{Lower: o.Lower, Upper: o.Upper}.clamp()
	for {
		// A list that is the same before and after has every source with keys at that moment.
		m, drops := s.moments.enter(), s.Shapes.Epoch()
		sources := s.sources.Load()
		root, err := s.db.NewIter(&pebble.IterOptions{LowerBound: span.Lower, UpperBound: span.Upper, PointKeyFilters: o.Filters})
		if err == nil && s.sources.Load() == sources && s.moments.present.Load() == m && m.agreesWith(root) {
			return s.newIter(root, *sources, m, drops, true, o), nil
		}
		s.moments.leave(m)
		if err == nil {
			err = root.Close()
		}
		if err != nil {
			return nil, err
		}
	}
}

// derive makes an Iter of the same moment over some of the sources, given a clone of the root.
func (it *Iter) derive(root *pebble.Iterator, sources []*source, ordinary bool, o IterOptions) *Iter {
	it.moment.epoch.readers.Add(1)
	return it.store.newIter(root, sources, it.moment, it.drops, ordinary, o)
}

// newIter takes over a root, and the place of a reader in a moment.
func (s *Store) newIter(root *pebble.Iterator, sources []*source, m *moment, drops shapes.Epoch, ordinary bool, o IterOptions) *Iter {
	it := iters.Get().(*Iter)
	it.store, it.root, it.sources, it.moment, it.ordinary = s, root, sources, m, ordinary
	it.filters, it.since, it.query.after = o.Filters, o.ArrivedSince, o.WrittenAfter
	it.query.times, it.drops = nil, drops
	it.unused, it.skipped, it.walked = append(it.unused, root), 0, 0
	it.SetBounds(o.Lower, o.Upper)
	return it
}

// Clone makes an iterator of the same moment over other keys, which skips nothing.
func (it *Iter) Clone(lower, upper []byte) (*Iter, error) {
	span := Span{Lower: lower, Upper: upper}.clamp()
	root, err := it.root.Clone(pebble.CloneOptions{IterOptions: &pebble.IterOptions{LowerBound: span.Lower, UpperBound: span.Upper}})
	if err != nil {
		return nil, err
	}
	return it.derive(root, it.sources, it.ordinary, IterOptions{Lower: lower, Upper: upper}), nil
}

// OnlySuffixes lets the iterator skip, from the next SetBounds on, the sources that have no row in a
// span of suffixes. A row outside the span may then be missing, or lack some of its fragments.
func (it *Iter) OnlySuffixes(span record.Span) {
	it.query.times = &timeRange{least: leading(span.Start), greatest: math.MaxUint64}
	if span.End != nil {
		it.query.times.greatest = leading(span.End)
	}
}

// SetBounds turns to other keys. A seek must follow.
func (it *Iter) SetBounds(lower, upper []byte) {
	it.rest()
	span := Span{Lower: lower, Upper: upper}.clamp()
	it.children = it.children[:0]
	if len(it.sources) > 0 && span.maySeal() {
		it.findChildren(span)
	}
	it.search.noteBounds(it)
	it.plain = len(it.children) == 0 && it.ordinary
	if it.plain {
		it.root.SetBounds(span.Lower, span.Upper)
	} else if it.ordinary {
		it.addChild(nil, nil)
	}
}

func (it *Iter) findChildren(span Span) {
	it.bounds.lower = append(it.bounds.lower[:0], span.Lower...)
	it.bounds.upper = append(it.bounds.upper[:0], span.Upper...)
	it.query.Span = Span{Lower: it.bounds.lower, Upper: it.bounds.upper}
	it.query.partition = it.query.Span.partition()
	for _, src := range it.sources {
		if (src.kind == run && src.arrival.Load() < it.since) || it.skipsGeneration(src) {
			continue
		}
		if e, ok := src.find(&it.query); ok {
			it.addChild(src, e)
		}
	}
}

func (it *Iter) addChild(src *source, e *extent) {
	n := len(it.children)
	if n < cap(it.children) && it.children[:n+1][n] != nil {
		it.children = it.children[:n+1]
	} else {
		it.children = append(it.children, new(child))
	}
	it.children[n].source, it.children[n].extent = src, e
}

// rest takes back what the children hold.
func (it *Iter) rest() {
	for _, c := range it.heap {
		it.retire(c)
	}
	it.heap = it.heap[:0]
}

// First moves to the first key.
func (it *Iter) First() bool {
	if it.plain {
		return it.root.First()
	}
	return it.begin(it.query.Lower, false, false)
}

// Last moves to the last key.
func (it *Iter) Last() bool {
	if it.plain {
		return it.root.Last()
	}
	return it.begin(it.query.Upper, true, false)
}

// SeekPrefixGE moves to a key that is the only one in the bounds, with the help of Bloom filters.
func (it *Iter) SeekPrefixGE(key []byte) bool {
	if it.plain {
		return it.root.SeekPrefixGE(key)
	}
	return it.begin(key, false, true)
}

// SeekGE moves to the first key at or after one.
func (it *Iter) SeekGE(key []byte) bool {
	if it.plain {
		return it.root.SeekGE(key)
	}
	if !it.Valid() || it.reverse || it.exact || bytes.Compare(key, it.Key()) < 0 {
		return it.begin(key, false, false)
	}
	// Children that are beyond the key stay where they are.
	it.target = append(it.target[:0], key...)
	suffix, isRow := it.targetSuffix()
	for it.Valid() && bytes.Compare(it.heap[0].key, it.target) < 0 {
		if isRow && it.heap[0].waitBeyond(it.target, suffix) {
			it.sink(0)
			continue
		}
		it.moved(it.seek(it.heap[0], it.target))
	}
	return it.settle()
}

// begin starts a walk at a key, or in reverse before it. Each child waits at the nearest key that
// its extent allows, and is opened only if the walk comes that far.
func (it *Iter) begin(key []byte, reverse, exact bool) bool {
	if bytes.Compare(key, it.query.Lower) < 0 {
		key = it.query.Lower
	}
	it.target = append(it.target[:0], key...)
	it.rest()
	it.reverse, it.exact = reverse, exact
	suffix, isRow := it.targetSuffix()
	for _, c := range it.children {
		if !isRow || !c.waitBeyond(it.target, suffix) {
			c.wait(it.target, it.query.partition, reverse)
		}
		it.heap = append(it.heap, c)
	}
	for i := len(it.heap)/2 - 1; i >= 0; i-- {
		it.sink(i)
	}
	return it.settle()
}

// targetSuffix returns the clustering columns of the target, if a forward walk through several
// partitions seeks a row. In one partition, the bounds of extents have been applied already.
func (it *Iter) targetSuffix() (suffix []byte, ok bool) {
	if it.reverse || it.query.partition != nil {
		return nil, false
	}
	return suffixOf(it.target)
}

// settle opens children until the first one stands at a row.
func (it *Iter) settle() bool {
	for it.Valid() && !it.heap[0].open {
		it.moved(it.seek(it.heap[0], it.heap[0].key))
	}
	return it.Valid()
}

// NextPrefix moves to the next key.
func (it *Iter) NextPrefix() bool {
	if it.plain {
		return it.root.NextPrefix()
	}
	return it.advance()
}

// Prev moves to the previous key.
func (it *Iter) Prev() bool {
	if it.plain {
		return it.root.Prev()
	}
	return it.advance()
}

func (it *Iter) advance() bool {
	if !it.Valid() {
		return false
	}
	for n := it.count(0); n > 0 && it.err == nil; n-- {
		it.moved(it.step(it.heap[0]))
	}
	return it.settle()
}

// Scattered reports whether more than one source has a fragment of the present key.
func (it *Iter) Scattered() bool { return !it.plain && it.count(0) > 1 }

// count returns how many children stand at the present key, in the heap from an index down.
func (it *Iter) count(i int) int {
	if i >= len(it.heap) || i > 0 && !bytes.Equal(it.heap[i].key, it.heap[0].key) {
		return 0
	}
	return 1 + it.count(2*i+1) + it.count(2*i+2)
}

// moved puts the first child in its place, after it has moved to a row or found none.
func (it *Iter) moved(found bool, err error) {
	c := it.heap[0]
	if c.source != nil && c.source.kind != run {
		it.walked++
	}
	if err != nil {
		it.err, it.culprit = err, c.source
		return
	}
	if !found {
		it.retire(c)
		last := len(it.heap) - 1
		it.heap[0] = it.heap[last]
		it.heap = it.heap[:last]
	}
	it.sink(0)
}

func (it *Iter) sink(i int) {
	h := it.heap
	for next := 2*i + 1; next < len(h); next = 2*i + 1 {
		if next+1 < len(h) && it.before(h[next+1], h[next]) {
			next++
		}
		if !it.before(h[next], h[i]) {
			return
		}
		h[i], h[next] = h[next], h[i]
		i = next
	}
}

// before orders children. One that waits at a key comes first, since it may have that key too.
func (it *Iter) before(a, b *child) bool {
	order := bytes.Compare(a.key, b.key)
	if order == 0 {
		return !a.open && b.open
	}
	return order < 0 != it.reverse
}

// Valid reports whether the iterator stands at a key.
func (it *Iter) Valid() bool {
	if it.plain {
		return it.root.Valid()
	}
	return it.err == nil && len(it.heap) > 0
}

// Key returns the present key, which is valid until the iterator moves.
func (it *Iter) Key() []byte {
	switch {
	case it.plain:
		return it.root.Key()
	case len(it.heap) == 0:
		return nil
	}
	return it.heap[0].key
}

// ValueAndErr returns the merged value of the present key, which is valid until the iterator moves.
func (it *Iter) ValueAndErr() ([]byte, error) {
	if it.plain {
		return it.root.ValueAndErr()
	}
	if it.count(0) == 1 {
		return it.value(it.heap[0])
	}
	it.merger.Reset(record.SpaceWindows)
	for _, c := range it.heap {
		if !bytes.Equal(c.key, it.Key()) {
			continue
		}
		value, err := it.value(c)
		if err != nil {
			return nil, err
		}
		it.merger.Add(value)
	}
	it.merged = it.merger.Finish(it.merged[:0])
	return it.merged, nil
}

// Error returns why the iterator ended early.
func (it *Iter) Error() error {
	if it.plain {
		return it.root.Error()
	}
	return it.err
}

// Skipped returns how many packs were read, but not opened because of IterOptions.WrittenAfter.
func (it *Iter) Skipped() int { return it.skipped }

// Stats returns Pebble's counts of the work for ordinary keys.
func (it *Iter) Stats() pebble.IteratorStats { return it.root.Stats() }

// Close ends the iterator, and returns its error.
func (it *Iter) Close() error {
	it.rest()
	err := cmp.Or(it.err, it.root.Close())
	for _, clone := range it.clones {
		err = cmp.Or(err, clone.Close())
	}
	if it.packs != nil {
		err = cmp.Or(err, it.packs.Close())
	}
	for _, d := range it.decoded {
		packs.Put(d.Pack)
	}
	clear(it.decoded)
	it.clones, it.unused, it.decoded = it.clones[:0], it.unused[:0], it.decoded[:0]
	it.search.close(it.store)
	it.store.moments.leave(it.moment)
	it.moment, it.walks, it.ahead = nil, false, nil
	it.store, it.root, it.packs, it.sources, it.filters, it.err, it.culprit = nil, nil, nil, nil, nil, nil, nil
	if cap(it.merged)+it.merger.Retained() <= retainedMax {
		iters.Put(it)
	}
	return err
}
