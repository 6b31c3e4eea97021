package runs

import (
	"bytes"
	"cmp"
	"context"
	"iter"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"
)

// This file reads Pebble's table files one by one. Pebble's own iterator fails as a whole where one
// file is damaged, and so cannot show what the other files have there.

// filesIn returns the files that overlap a span, as levels from the newest on. The files of a level
// are in order and do not overlap, so each file of Pebble's level 0 is a level here.
func (s *Store) filesIn(span PhysicalSpan) (levels [][]pebble.SSTableInfo, err error) {
	all, err := s.db.SSTables()
	if err != nil {
		return nil, err
	}
	for number, files := range all {
		files = slices.DeleteFunc(files, func(f pebble.SSTableInfo) bool { return boundsOf(&f).intersect(span).empty() })
		if number > 0 {
			levels = append(levels, files)
			continue
		}
		slices.SortStableFunc(files, func(a, b pebble.SSTableInfo) int { return cmp.Compare(a.LargestSeqNum, b.LargestSeqNum) })
		for i := range slices.Backward(files) {
			levels = append(levels, files[i:i+1])
		}
	}
	return levels, nil
}

// boundsOf returns the keys of a file. Of one that was excised from, the disk has more.
func boundsOf(f *pebble.SSTableInfo) PhysicalSpan {
	bounds := PhysicalSpan{Lower: f.Smallest.UserKey, Upper: f.Largest.UserKey}
	if !f.Largest.IsExclusiveSentinel() {
		bounds.Upper = slices.Concat(bounds.Upper, []byte{0})
	}
	return bounds
}

// entry is one version of a key in a file.
type entry struct {
	key, value []byte
	kind       pebble.InternalKeyKind
	seq        pebble.SeqNum
}

// rangeDeletion removes the keys of a span from older levels, and from its file those below seq.
type rangeDeletion struct {
	PhysicalSpan
	seq pebble.SeqNum
}

// levelReader walks the readable entries that the files of one level have in a span.
type levelReader struct {
	dir   Directory
	span  PhysicalSpan
	whole bool // damage is an error anywhere
	empty bool // no entry is wanted, so only the bounds of the span are checked
	next  func() (entry, bool)

	at        entry           // its key is nil at the end
	deletions []rangeDeletion // in order; of all files up to that of at
	err       error
}

func (r *levelReader) advance() { r.at, _ = r.next() }

// nextKey takes the least key of some levels, with the values that a read would merge, from the
// newest on. A deleted key has none. key is nil at the end.
func nextKey(levels []*levelReader) (key []byte, operands [][]byte, err error) {
	for _, r := range levels {
		if r.err != nil {
			return nil, nil, r.err
		}
		if r.at.key != nil && (key == nil || bytes.Compare(r.at.key, key) < 0) {
			key = r.at.key
		}
	}
	if key == nil {
		return nil, nil, nil
	}
	hidden := false // a newer entry has replaced or deleted the key
	for _, r := range levels {
		deletion, covered := r.deletionOf(key)
		for ; bytes.Equal(r.at.key, key); r.advance() {
			hidden = hidden || covered && r.at.seq < deletion.seq
			isValue := r.at.kind == pebble.InternalKeyKindSet || r.at.kind == pebble.InternalKeyKindSetWithDelete
			if !hidden && (isValue || r.at.kind == pebble.InternalKeyKindMerge) {
				operands = append(operands, r.at.value)
			}
			hidden = hidden || r.at.kind != pebble.InternalKeyKindMerge
		}
		hidden = hidden || covered
	}
	return key, operands, nil
}

// deletionOf returns the range deletion that covers a key. Keys come in order.
func (r *levelReader) deletionOf(key []byte) (_ rangeDeletion, covered bool) {
	for len(r.deletions) > 0 && bytes.Compare(r.deletions[0].Upper, key) <= 0 {
		r.deletions = r.deletions[1:]
	}
	if len(r.deletions) == 0 || bytes.Compare(key, r.deletions[0].Lower) < 0 {
		return rangeDeletion{}, false
	}
	return r.deletions[0], true
}

func (r *levelReader) entries(files []pebble.SSTableInfo) iter.Seq[entry] {
	return func(yield func(entry) bool) {
		wanted := true
		for i := 0; i < len(files) && wanted && r.err == nil; i++ {
			r.err = r.readFile(&files[i], func(e entry) bool {
				wanted = yield(e)
				return wanted
			})
		}
	}
}

// readFile yields what can be read of a file. Damage is an error only at a bound of the span: an
// excise would take a block that it cannot read there for the end of the file.
func (r *levelReader) readFile(info *pebble.SSTableInfo, yield func(entry) bool) error {
	bounds := boundsOf(info)
	span := bounds.intersect(r.span)
	below, above := !bytes.Equal(span.Lower, bounds.Lower), !bytes.Equal(span.Upper, bounds.Upper)
	skipDamage := func(err error) error {
		if pebble.IsCorruptionError(err) && !below && !above && !r.whole {
			return nil
		}
		return err
	}
	file, err := r.dir.open(info)
	if err != nil {
		return skipDamage(err)
	}
	defer file.Close() // it was only read
	if err := skipDamage(r.readDeletions(file, span)); err != nil {
		return err
	}
	first := func(entry) bool { return false }
	if below {
		err = walkFile(file, PhysicalSpan{Lower: bounds.Lower, Upper: span.Lower}, true, first)
	}
	if above && err == nil {
		err = walkFile(file, PhysicalSpan{Lower: span.Upper, Upper: bounds.Upper}, false, first)
	}
	if err != nil || r.empty {
		return err
	}
	if r.whole {
		return walkFile(file, span, false, yield)
	}
	return readAround(file, span, yield)
}

// readAround yields the entries of a span before its first damaged block, and after its last one.
func readAround(file *sstable.Reader, span PhysicalSpan, yield func(entry) bool) error {
	err := walkFile(file, span, false, func(e entry) bool {
		span.Lower = slices.Concat(e.key, []byte{0})
		return yield(e)
	})
	if !pebble.IsCorruptionError(err) || span.empty() {
		return ignoreDamage(err)
	}
	rest := PhysicalSpan{Lower: span.Upper, Upper: span.Upper}
	err = walkFile(file, span, true, func(e entry) bool {
		rest.Lower = e.key
		return true
	})
	if err := ignoreDamage(err); err != nil || rest.empty() {
		return err
	}
	return walkFile(file, rest, false, yield)
}

func ignoreDamage(err error) error {
	if pebble.IsCorruptionError(err) {
		return nil
	}
	return err
}

// walkFile yields copies of the entries of a span.
func walkFile(file *sstable.Reader, span PhysicalSpan, back bool, yield func(entry) bool) error {
	it, err := file.NewIter(sstable.NoTransforms, span.Lower, span.Upper, sstable.AssertNoBlobHandles)
	if err != nil {
		return err
	}
	defer it.Close() // it repeats the error
	step := it.Next
	//lint:ignore SA4006 the value only gives kv its type
	kv := nilResult(step)
	if back {
		kv, step = it.SeekLT(span.Upper, 0), it.Prev
	} else {
		kv = it.SeekGE(span.Lower, 0)
	}
	for ; kv != nil; kv = step() {
		value, _, err := kv.Value(nil)
		if err != nil {
			return err
		}
		if !yield(entry{key: bytes.Clone(kv.K.UserKey), value: bytes.Clone(value), kind: kv.Kind(), seq: kv.SeqNum()}) {
			return nil
		}
	}
	return it.Error()
}

// nilResult declares a variable of a type that Pebble does not export.
func nilResult[T any](func() *T) *T { return nil }

func (r *levelReader) readDeletions(file *sstable.Reader, span PhysicalSpan) error {
	it, err := file.NewRawRangeDelIter(context.Background(), sstable.NoFragmentTransforms, sstable.NoReadEnv)
	if err != nil || it == nil {
		return err
	}
	defer it.Close()
	d, err := it.First()
	for ; d != nil; d, err = it.Next() {
		keys := span.intersect(PhysicalSpan{Lower: bytes.Clone(d.Start), Upper: bytes.Clone(d.End)})
		if !keys.empty() {
			r.deletions = append(r.deletions, rangeDeletion{keys, d.LargestSeqNum()})
		}
	}
	return err
}
