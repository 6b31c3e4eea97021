package runs

import (
	"bytes"
	"fmt"
	"slices"
	"sync"

	"github.com/cockroachdb/pebble/v2"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/storage/internal/runs/pack"
)

// child is one input of an Iter's merge: its position in one source, or in ordinary keys.
type child struct {
	source *source // nil: ordinary keys
	extent *extent // the first one in the bounds; nil: unknown

	open  bool   // it stands at a row; otherwise it waits
	key   []byte // logical: of that row, or where it waits
	bound []byte // memory for the key at which it waits

	iter   *pebble.Iterator // of ordinary keys, a keyed generation, or a run that a job walks
	pack   *pack.Pack       // of a run
	logged *loggedChild     // of a logged generation; it stays for reuse
	row    int              // in pack, or in the pointer block

	firstPlace int64 // no row of pack has an earlier place; 0: unknown

	synopses *pebble.Iterator // of a run whose packs a job copies
}

// decodedPack is a pack that an Iter may come back to, as a scan does that alternates among windows.
type decodedPack struct {
	*pack.Pack
	source *source
}

// These limit the packs that an Iter keeps besides those of its children. Reads of one partition are
// many, and seldom come back.
const (
	decodedMax          = 32
	decodedPartitionMax = 2
)

var packs = sync.Pool{New: func() any { return new(pack.Pack) }}

// undecodable marks a pack that is as it was written, but cannot be read by this version.
func undecodable(err error) error { return fmt.Errorf("%w: %w", record.ErrCorrupt, err) }

func decodePack(p *pack.Pack, iter *pebble.Iterator) error {
	value, err := iter.ValueAndErr()
	if err != nil {
		return err
	}
	if err := p.Decode(value); err != nil {
		return undecodable(err)
	}
	if p.Len() == 0 || !bytes.Equal(lastKey(p), Logical(iter.Key())) {
		return undecodable(pack.ErrCorrupt)
	}
	return nil
}

func lastKey(p *pack.Pack) []byte { return p.Key(p.Len() - 1) }

func (c *child) packed() bool { return c.source != nil && c.source.kind == run }

func (c *child) isLogged() bool { return c.source != nil && c.source.kind == logged }

func (c *child) prefix() []byte {
	if c.source == nil {
		return nil
	}
	return c.source.prefix
}

// wait places the child at the nearest key at which it can have a row, on a walk from a key.
func (c *child) wait(from, partition []byte, reverse bool) {
	c.bound = c.bound[:0]
	switch e := c.extent; {
	case e == nil:
	case partition == nil && !reverse:
		c.bound = append(c.bound, e.window.Lower...)
	case partition == nil || !bytes.HasPrefix(from, partition):
	case reverse:
		if at, ok := e.previous(leading(from[len(partition):])); ok {
			c.bound = appendCeiling(c.bound, partition, at)
		}
	default:
		if at, ok := e.next(leading(from[len(partition):])); ok {
			c.bound = appendFloor(c.bound, partition, at)
		}
	}
	if len(c.bound) == 0 || bytes.Compare(c.bound, from) < 0 != reverse {
		c.bound = append(c.bound[:0], from...)
	}
	c.key, c.open = c.bound, false
}

// waitBeyond makes the child wait after a row's key if its extent excludes the row's time, and reports
// whether it did. Looking up recent rows one after another then reads nothing of older sources.
func (c *child) waitBeyond(key, suffix []byte) bool {
	e, partition := c.extent, key[:len(key)-len(suffix)]
	if e == nil || !bytes.HasPrefix(key, e.window.Lower) {
		return false
	}
	switch at, ok := e.next(leading(suffix)); {
	case !ok:
		c.bound = bytes.TrimRight(record.After(append(c.bound[:0], partition...)), "\x00")
	case at > leading(suffix):
		c.bound = appendFloor(c.bound[:0], partition, at)
	default:
		return false
	}
	c.key, c.open = c.bound, false
	return true
}

// retire takes back what a child holds.
func (it *Iter) retire(c *child) {
	if c.iter != nil {
		it.unused = append(it.unused, c.iter)
		c.iter = nil
	}
	c.closeSynopses()
	if c.logged != nil {
		c.logged.release()
	}
	if c.pack == nil {
		return
	}
	limit := decodedMax
	if it.query.partition != nil {
		limit = decodedPartitionMax
	}
	for len(it.decoded) >= limit {
		packs.Put(it.decoded[0].Pack)
		it.decoded = slices.Delete(it.decoded, 0, 1)
	}
	it.decoded = append(it.decoded, decodedPack{c.pack, c.source})
	c.pack = nil
}

// seek moves a child to its first row at or after a key, or in reverse to its last one before it.
func (it *Iter) seek(c *child, key []byte) (found bool, err error) {
	waited := !c.open
	c.open = true
	switch {
	case !it.reverse && bytes.Compare(key, it.query.Upper) >= 0:
		return false, nil
	case it.reverse && bytes.Compare(key, it.query.Lower) <= 0:
		return false, nil
	case c.isLogged():
		return it.seekLogged(c, key)
	case !c.packed():
		return it.seekRows(c, key)
	case waited && it.ruledOut(c):
		return false, nil
	}
	return it.seekPacks(c, key)
}

// step moves a child to its next row.
func (it *Iter) step(c *child) (found bool, err error) {
	switch {
	case it.exact:
		return false, nil
	case c.isLogged():
		return it.stepLogged(c)
	case c.packed() && it.reverse:
		return it.standAt(c, c.row-1)
	case c.packed():
		return it.standAt(c, c.row+1)
	case it.reverse:
		return c.arrived(c.iter.Prev())
	}
	return c.arrived(c.iter.NextPrefix()) // Next would step through the versions below a collapsed key
}

func (it *Iter) value(c *child) (value []byte, err error) {
	switch {
	case c.packed():
		value, err = it.packedValue(c)
	case c.isLogged():
		value, err = c.loggedValue()
	default:
		value, err = c.iter.ValueAndErr()
	}
	if err != nil {
		it.culprit = c.source
	}
	return value, err
}

func (it *Iter) packedValue(c *child) (value []byte, err error) {
	if it.exact {
		value, err = c.pack.OneValue(c.row)
	} else {
		value, err = c.pack.Value(c.row)
	}
	if err != nil {
		return nil, undecodable(err)
	}
	return value, nil
}

func (it *Iter) seekRows(c *child, key []byte) (found bool, err error) {
	b := &it.scratch
	if c.iter == nil {
		if c.iter, err = it.borrow(); err != nil {
			return false, err
		}
		b.lower = append(append(b.lower[:0], c.prefix()...), it.query.Lower...)
		b.upper = append(append(b.upper[:0], c.prefix()...), it.query.Upper...)
		c.iter.SetBounds(b.lower, b.upper)
	}
	b.lower = append(append(b.lower[:0], c.prefix()...), key...)
	switch {
	case it.exact:
		return c.arrived(c.iter.SeekPrefixGE(b.lower))
	case it.reverse:
		return c.arrived(c.iter.SeekLT(b.lower))
	case len(b.lower) == 0: // no key is empty, and under the race detector Pebble panics on a seek for one
		b.lower = append(b.lower, 0)
	}
	return c.arrived(c.iter.SeekGE(b.lower))
}

func (c *child) arrived(found bool) (bool, error) {
	if !found {
		return false, c.iter.Error()
	}
	c.key = c.iter.Key()[len(c.prefix()):]
	return true, nil
}

// borrow returns an iterator of Pebble that no child holds. Most children of a short read find
// nothing, and give theirs back at once.
func (it *Iter) borrow() (*pebble.Iterator, error) {
	if n := len(it.unused); n > 0 {
		iter := it.unused[n-1]
		it.unused = it.unused[:n-1]
		return iter, nil
	}
	// Pebble appends to the filters in place.
	iter, err := it.root.Clone(pebble.CloneOptions{IterOptions: &pebble.IterOptions{PointKeyFilters: slices.Clip(it.filters)}})
	if err == nil {
		it.clones = append(it.clones, iter)
	}
	return iter, err
}

func (it *Iter) packIter() (_ *pebble.Iterator, err error) {
	if it.packs == nil {
		it.packs, err = it.root.Clone(pebble.CloneOptions{IterOptions: &pebble.IterOptions{}})
	}
	return it.packs, err
}

// iterForLoad returns the iterator for loading one pack. A read of one row uses an idle one, since a
// decoded pack does not need its iterator. Later lookups get packIter, which stays among the packs' files.
func (it *Iter) iterForLoad() (*pebble.Iterator, error) {
	first := it.exact && it.packs == nil && len(it.decoded) == 0
	if n := len(it.unused); first && n > 0 && len(it.filters) == 0 {
		return it.unused[n-1], nil
	}
	return it.packIter()
}

// ruledOut reports whether the bounds are in one partition, and a run's index or filter says that it has no
// row there. A read of one row asks no filter: its time has already chosen the run.
func (it *Iter) ruledOut(c *child) bool {
	if it.query.partition == nil {
		return false
	}
	if c.source.index.Load() != nil {
		return c.source.lacksBlocks(it.query.Span)
	}
	if it.exact || (c.extent != nil && !c.extent.filter.worthAsking()) {
		return false
	}
	filter, ok := it.filterFor(c.source, it.query.partition)
	lacks := filter.lacks(it.query.partition)
	if ok && c.extent != nil {
		c.extent.filter.asked(lacks)
	}
	return lacks
}

// filterFor is findFilter for a reader, which can do without. The result is valid until any child seeks.
func (it *Iter) filterFor(src *source, partition []byte) (_ runFilter, ok bool) {
	if src.noFilter.Load() {
		return noFilter, false
	}
	iter, err := it.packIter()
	if err != nil {
		return noFilter, false
	}
	filter, err := findFilter(iter, src, partition, &it.scratch)
	if err != nil { // an iterator that has failed may not seek again
		if pebble.IsCorruptionError(err) {
			it.store.jobs.loseFilter(src)
		}
		_ = iter.Close()
		it.packs = nil
	}
	return filter, err == nil
}

func (it *Iter) seekPacks(c *child, key []byte) (found bool, err error) {
	if !it.reusePack(c, key) {
		found, err = it.loadPack(c, key, false)
		if err == nil && !found && it.reverse {
			found, err = it.loadPack(c, key, true)
		}
		if !found {
			return false, err
		}
	}
	row := c.pack.Search(key)
	if it.reverse {
		row--
	}
	return it.standAt(c, row)
}

// reusePack gives a child a decoded pack that has rows on both sides of a key, if there is one.
func (it *Iter) reusePack(c *child, key []byte) bool {
	around := func(p *pack.Pack) bool {
		return p.Len() > 0 && bytes.Compare(p.Key(0), key) <= 0 && bytes.Compare(key, lastKey(p)) <= 0
	}
	if c.pack != nil {
		return around(c.pack)
	}
	i := slices.IndexFunc(it.decoded, func(d decodedPack) bool { return d.source == c.source && around(d.Pack) })
	if i < 0 {
		return false
	}
	c.pack, c.firstPlace = it.decoded[i].Pack, 0
	it.decoded = slices.Delete(it.decoded, i, i+1)
	return true
}

// standAt moves a child to a row of its pack. One step beyond either end leads into the next pack.
func (it *Iter) standAt(c *child, row int) (found bool, err error) {
	switch {
	case row < 0:
		if found, err = it.loadPack(c, c.pack.Key(0), true); !found {
			return false, err
		}
		row = c.pack.Len() - 1
	case row == c.pack.Len():
		c.bound = append(append(c.bound[:0], lastKey(c.pack)...), 0)
		if found, err = it.loadPack(c, c.bound, false); !found {
			return false, err
		}
		row = 0
	}
	c.row, c.key = row, c.pack.Key(row)
	if it.reverse {
		return bytes.Compare(c.key, it.query.Lower) >= 0, nil
	}
	return bytes.Compare(c.key, it.query.Upper) < 0, nil
}

// loadPack decodes the first pack that ends at or after a key, or the last that ends before it.
// found is false if that has no rows in the bounds.
func (it *Iter) loadPack(c *child, key []byte, back bool) (found bool, err error) {
	bounds, ok := it.blockBounds(c, key, back)
	if !ok {
		return false, nil
	}
	c.firstPlace = 0
	if it.walks {
		return it.walkToPack(c, bounds)
	}
	iter, err := it.iterForLoad()
	if err != nil {
		return false, err
	}
	if index := c.source.index.Load(); index != nil && it.recency() != (recency{}) {
		found, err = it.findRecentPack(iter, c, index, key)
	} else {
		found, err = it.findPackOf(iter, c.source, bounds, back)
	}
	if !found {
		return false, err
	}
	return c.decodePackAt(iter)
}

// walkToPack is loadPack for a job, which takes every pack of a few runs. Each run has an iterator of its own,
// whose bounds stay. So Pebble turns each seek into a step.
func (it *Iter) walkToPack(c *child, bounds PhysicalSpan) (found bool, err error) {
	if c.iter == nil {
		if c.iter, err = it.borrow(); err != nil {
			return false, err
		}
		c.iter.SetBounds(c.prefix(), bounds.Upper)
	}
	if !c.iter.SeekGE(bounds.Lower) {
		return false, c.iter.Error()
	}
	return c.decodePackAt(c.iter)
}

func (c *child) decodePackAt(iter *pebble.Iterator) (found bool, err error) {
	if c.pack == nil {
		c.pack = packs.Get().(*pack.Pack)
	}
	err = decodePack(c.pack, iter)
	return err == nil, err
}

// blockBounds returns the keys of the packs or pointer blocks that may have rows in the bounds, from a key
// on or before it. ok is false if there are none. The span is valid until the next seek of any child.
func (it *Iter) blockBounds(c *child, key []byte, back bool) (_ PhysicalSpan, ok bool) {
	rows := Span{Lower: key, Upper: it.query.Upper}
	if back {
		rows = Span{Lower: it.query.Lower, Upper: key}
	}
	// A read of a partition looks beyond its ends, and fresh packs are in memtables, where a seek costs most.
	if it.query.partition != nil && c.source.lacksBlocks(rows) {
		return PhysicalSpan{}, false
	}
	b := &it.scratch
	b.lower, b.upper = append(b.lower[:0], c.prefix()...), append(b.upper[:0], c.prefix()...)
	if back {
		b.lower, b.upper = append(b.lower, it.query.Lower...), append(b.upper, key...)
	} else {
		b.lower, b.upper = append(b.lower, key...), appendPacksEnd(b.upper, it.query.Upper)
	}
	pastBounds := !it.reverse && bytes.Compare(key, it.query.Upper) >= 0
	return PhysicalSpan{Lower: b.lower, Upper: b.upper}, !pastBounds && bytes.Compare(b.lower, b.upper) < 0
}

// findPackOf is findPack outside the masks of a run.
func (it *Iter) findPackOf(iter *pebble.Iterator, src *source, span PhysicalSpan, back bool) (found bool, err error) {
	if masks := src.masks.Load(); masks != nil && it.ordinary {
		return it.findUnmaskedPack(iter, span, *masks, back)
	}
	return it.findPack(iter, span, back)
}

// findPack moves to the first pack of a span that may have rows for the query, or to the last pack.
func (it *Iter) findPack(iter *pebble.Iterator, span PhysicalSpan, back bool) (found bool, err error) {
	iter.SetBounds(span.Lower, span.Upper)
	if back {
		found = iter.Last()
	} else {
		found, err = it.firstWanted(iter)
	}
	if found || err != nil {
		return found, err
	}
	return false, iter.Error()
}

// skippedMax is how many packs in a row are skipped for their age. The next one is shown, wanted
// or not: a run of gigabytes may have a single recent row, and the caller needs keys on the way
// there, at which it can end a page before its deadline.
const skippedMax = 256

// firstWanted moves to the first pack whose header shows that it may have rows for the query.
func (it *Iter) firstWanted(iter *pebble.Iterator) (found bool, err error) {
	limit := it.skipped + skippedMax
	for ok := iter.First(); ok; ok = iter.Next() {
		value, err := iter.ValueAndErr()
		if err != nil {
			return false, err
		}
		h, err := pack.ReadHeader(value)
		switch {
		case err != nil:
			return false, undecodable(err)
		case bytes.Compare(h.First, it.query.Upper) >= 0:
			return false, nil
		case it.query.after <= 0 || h.Latest > it.query.after || it.skipped == limit:
			return true, nil
		}
		it.skipped++
	}
	return false, nil
}
