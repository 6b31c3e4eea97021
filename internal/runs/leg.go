package runs

import (
	"bytes"
	"fmt"
	"slices"
	"sync"

	"github.com/cockroachdb/pebble/v2"

	"github.com/dunlindb/dunlin/internal/runs/pack"
	"github.com/dunlindb/dunlin/record"
)

// leg is an Iter's position in one source, or in ordinary keys.
type leg struct {
	source *source // nil: ordinary keys
	extent *extent // the first one in the bounds; nil: unknown

	open  bool   // it stands at a row; otherwise it waits
	key   []byte // logical: of that row, or where it waits
	bound []byte // memory for the key at which it waits

	iter *pebble.Iterator // of ordinary keys or a generation
	pack *pack.Pack       // of a run
	row  int              // in pack
}

// decodedPack is a pack that an Iter may come back to, as a scan does that alternates among windows.
type decodedPack struct {
	*pack.Pack
	source *source
}

// These limit the packs that an Iter keeps besides those of its legs. Reads of one partition are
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

func (l *leg) packed() bool { return l.source != nil && l.source.kind == run }

func (l *leg) prefix() []byte {
	if l.source == nil {
		return nil
	}
	return l.source.prefix
}

// wait places the leg at the nearest key at which it can have a row, on a walk from a key.
func (l *leg) wait(from, partition []byte, reverse bool) {
	switch e := l.extent; {
	case e == nil || reverse && partition == nil:
		l.bound = append(l.bound[:0], from...)
	case reverse:
		l.bound = e.appendCeiling(l.bound[:0], partition)
	case partition != nil:
		l.bound = e.appendFloor(l.bound[:0], partition)
	default:
		l.bound = append(l.bound[:0], e.window.Lower...)
	}
	if bytes.Compare(l.bound, from) < 0 != reverse {
		l.bound = append(l.bound[:0], from...)
	}
	l.key, l.open = l.bound, false
}

// waitBeyond makes the leg wait after a row's key if its extent excludes the row's time, and reports
// whether it did. Looking up recent rows one after another then reads nothing of older sources.
func (l *leg) waitBeyond(key, suffix []byte) bool {
	e, partition := l.extent, key[:len(key)-len(suffix)]
	if e == nil || !bytes.HasPrefix(key, e.window.Lower) {
		return false
	}
	switch at := leading(suffix); {
	case at < e.least.Load():
		l.bound = e.appendFloor(l.bound[:0], partition)
	case at > e.greatest.Load():
		l.bound = bytes.TrimRight(record.After(append(l.bound[:0], partition...)), "\x00")
	default:
		return false
	}
	if bytes.Compare(l.bound, key) <= 0 { // a write has just widened the extent
		l.bound = append(append(l.bound[:0], key...), 0)
	}
	l.key, l.open = l.bound, false
	return true
}

// retire takes back what a leg holds.
func (it *Iter) retire(l *leg) {
	if l.iter != nil {
		it.unused = append(it.unused, l.iter)
		l.iter = nil
	}
	if l.pack == nil {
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
	it.decoded = append(it.decoded, decodedPack{l.pack, l.source})
	l.pack = nil
}

// seek moves a leg to its first row at or after a key, or in reverse to its last one before it.
func (it *Iter) seek(l *leg, key []byte) (found bool, err error) {
	waited := !l.open
	l.open = true
	switch {
	case !it.reverse && bytes.Compare(key, it.query.Upper) >= 0:
		return false, nil
	case it.reverse && bytes.Compare(key, it.query.Lower) <= 0:
		return false, nil
	case !l.packed():
		return it.seekRows(l, key)
	case waited && it.ruledOut(l.source):
		return false, nil
	}
	return it.seekPacks(l, key)
}

// step moves a leg to its next row.
func (it *Iter) step(l *leg) (found bool, err error) {
	switch {
	case it.exact:
		return false, nil
	case l.packed() && it.reverse:
		return it.standAt(l, l.row-1)
	case l.packed():
		return it.standAt(l, l.row+1)
	case it.reverse:
		return l.arrived(l.iter.Prev())
	}
	return l.arrived(l.iter.NextPrefix()) // Next would step through the versions below a collapsed key
}

func (it *Iter) value(l *leg) (value []byte, err error) {
	if !l.packed() {
		value, err = l.iter.ValueAndErr()
	} else if value, err = l.pack.Value(l.row); err != nil {
		err = undecodable(err)
	}
	if err != nil {
		it.culprit = l.source
	}
	return value, err
}

func (it *Iter) seekRows(l *leg, key []byte) (found bool, err error) {
	b := &it.scratch
	if l.iter == nil {
		if l.iter, err = it.borrow(); err != nil {
			return false, err
		}
		b.lower = append(append(b.lower[:0], l.prefix()...), it.query.Lower...)
		b.upper = append(append(b.upper[:0], l.prefix()...), it.query.Upper...)
		l.iter.SetBounds(b.lower, b.upper)
	}
	b.lower = append(append(b.lower[:0], l.prefix()...), key...)
	switch {
	case it.exact:
		return l.arrived(l.iter.SeekPrefixGE(b.lower))
	case it.reverse:
		return l.arrived(l.iter.SeekLT(b.lower))
	}
	return l.arrived(l.iter.SeekGE(b.lower))
}

func (l *leg) arrived(found bool) (bool, error) {
	if !found {
		return false, l.iter.Error()
	}
	l.key = l.iter.Key()[len(l.prefix()):]
	return true, nil
}

// borrow returns an iterator of Pebble that no leg holds. Most legs of a short read find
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

// ruledOut reports whether the bounds are in one partition, which a run's filter says it lacks.
// A read of one row does not ask: its time has already chosen the run.
func (it *Iter) ruledOut(src *source) bool {
	if it.query.partition == nil || it.exact || src.noFilter.Load() {
		return false
	}
	iter, err := it.packIter()
	if err != nil {
		return false
	}
	lacks, err := lacksPartition(iter, src, it.query.partition, &it.scratch)
	if err != nil { // the packs can do without; but an iterator that has failed may not seek again
		src.noFilter.Store(pebble.IsCorruptionError(err))
		_ = iter.Close()
		it.packs = nil
	}
	return lacks
}

func (it *Iter) seekPacks(l *leg, key []byte) (found bool, err error) {
	if !it.reusePack(l, key) {
		found, err = it.loadPack(l, key, false)
		if err == nil && !found && it.reverse {
			found, err = it.loadPack(l, key, true)
		}
		if !found {
			return false, err
		}
	}
	row := l.pack.Search(key)
	if it.reverse {
		row--
	}
	return it.standAt(l, row)
}

// reusePack gives a leg a decoded pack that has rows on both sides of a key, if there is one.
func (it *Iter) reusePack(l *leg, key []byte) bool {
	around := func(p *pack.Pack) bool {
		return p.Len() > 0 && bytes.Compare(p.Key(0), key) <= 0 && bytes.Compare(key, lastKey(p)) <= 0
	}
	if l.pack != nil {
		return around(l.pack)
	}
	i := slices.IndexFunc(it.decoded, func(d decodedPack) bool { return d.source == l.source && around(d.Pack) })
	if i < 0 {
		return false
	}
	l.pack = it.decoded[i].Pack
	it.decoded = slices.Delete(it.decoded, i, i+1)
	return true
}

// standAt moves a leg to a row of its pack. One step beyond either end leads into the next pack.
func (it *Iter) standAt(l *leg, row int) (found bool, err error) {
	switch {
	case row < 0:
		if found, err = it.loadPack(l, l.pack.Key(0), true); !found {
			return false, err
		}
		row = l.pack.Len() - 1
	case row == l.pack.Len():
		l.bound = append(append(l.bound[:0], lastKey(l.pack)...), 0)
		if found, err = it.loadPack(l, l.bound, false); !found {
			return false, err
		}
		row = 0
	}
	l.row, l.key = row, l.pack.Key(row)
	if it.reverse {
		return bytes.Compare(l.key, it.query.Lower) >= 0, nil
	}
	return bytes.Compare(l.key, it.query.Upper) < 0, nil
}

// loadPack decodes the first pack that ends at or after a key, or the last that ends before it.
// found is false if that has no rows in the bounds.
func (it *Iter) loadPack(l *leg, key []byte, back bool) (found bool, err error) {
	iter, err := it.packIter()
	if err != nil {
		return false, err
	}
	b := &it.scratch
	b.lower, b.upper = append(b.lower[:0], l.prefix()...), append(b.upper[:0], l.prefix()...)
	if back {
		b.lower, b.upper = append(b.lower, it.query.Lower...), append(b.upper, key...)
	} else {
		b.lower, b.upper = append(b.lower, key...), appendPacksEnd(b.upper, it.query.Upper)
	}
	if bytes.Compare(b.lower, b.upper) >= 0 || !it.reverse && bytes.Compare(key, it.query.Upper) >= 0 {
		return false, nil
	}
	iter.SetBounds(b.lower, b.upper)
	if back {
		found = iter.Last()
	} else if found, err = it.firstWanted(iter); err != nil {
		return false, err
	}
	if !found {
		return false, iter.Error()
	}
	if l.pack == nil {
		l.pack = packs.Get().(*pack.Pack)
	}
	err = decodePack(l.pack, iter)
	return err == nil, err
}

// firstWanted moves to the first pack whose header shows that it may have rows for the query.
func (it *Iter) firstWanted(iter *pebble.Iterator) (found bool, err error) {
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
		case it.query.after <= 0 || h.Latest > it.query.after:
			return true, nil
		}
	}
	return false, nil
}
