package runs

import (
	"bytes"

	"github.com/dunlindb/dunlin/internal/model/record"
)

// shadowBytesMax limits the headers that a ColumnScan reads for one leaf, and so its memory too.
const shadowBytesMax = 256 << 10

// shadowFinder knows the partition and range tombstones of one leaf (rule 4).
//
// A stream has a header only after such a delete. So the finder's cursor rests at the next header,
// and a leaf without one costs a comparison, however many streams the leaf has.
type shadowFinder struct {
	iter  *Iter
	heads Span // of the partitions in the scan's bounds
	moved bool // the cursor has left its place before the first header
	valid bool

	leafEnd []byte
	byName  map[string]timeRange // the times that the tombstones of a partition may cover
	times   timeRange            // those of all partitions
	// unknown says that any row of the leaf may be covered, since the headers are too many or cannot
	// be read. The caller reads the header of each listed row, and reports the damage there.
	unknown bool

	head record.Head
	key  []byte
}

// begin turns to the partitions of some bounds in one window.
func (f *shadowFinder) begin(bounds Span) {
	table, _ := record.KeyTable(bounds.Lower)
	f.heads.Lower = record.AppendTokenPrefix(record.AppendSpacePrefix(f.heads.Lower[:0], table, record.SpaceHeads), tokenOf(bounds.Lower))
	f.heads.Upper = record.AppendSpacePrefix(f.heads.Upper[:0], table, record.SpaceHeads)
	if bytes.HasPrefix(bounds.Upper, bounds.Lower[:windowSize]) {
		f.heads.Upper = record.AppendTokenPrefix(f.heads.Upper, tokenOf(bounds.Upper))
	}
	f.heads.Upper = after(f.heads.Upper)
	f.moved, f.leafEnd = false, f.leafEnd[:0]
}

// turnTo reads the headers of a key's leaf. The leaves since begin ascend.
func (f *shadowFinder) turnTo(s *ColumnScan, key []byte) {
	if bytes.Equal(f.leafEnd, s.leafEnd) {
		return
	}
	f.leafEnd = append(f.leafEnd[:0], s.leafEnd...)
	clear(f.byName)
	f.times = noTimes
	if f.unknown = !s.OnlyRows && !f.read(s, key); f.unknown {
		f.times = allTimes
	}
}

// read reports whether it has read all headers of a key's leaf.
func (f *shadowFinder) read(s *ColumnScan, key []byte) bool {
	leaf := tokenOf(key).Range()
	table, _ := record.KeyTable(key)
	f.key = record.AppendTokenPrefix(record.AppendSpacePrefix(f.key[:0], table, record.SpaceHeads), leaf.First())
	if !f.seek(s, f.key) {
		return false
	}
	for size := 0; f.valid; f.valid = f.iter.NextPrefix() {
		k, err := record.ParseKey(f.iter.Key())
		if err == nil && k.Token.Range() != leaf {
			return true
		}
		fragment, readErr := f.iter.ValueAndErr()
		s.cost += rowCost + cost(len(fragment))
		size += len(f.iter.Key()) + len(fragment)
		if err != nil || readErr != nil || size > shadowBytesMax || !f.add(&s.span, k.Partition, fragment) {
			return false
		}
	}
	return f.iter.Error() == nil
}

// seek moves the cursor to the first header from a key on, and reports whether it could.
func (f *shadowFinder) seek(s *ColumnScan, key []byte) bool {
	if f.iter == nil {
		var err error
		if f.iter, err = s.iter.Clone(nil, []byte{0}); err != nil {
			return false
		}
	}
	if f.iter.Error() != nil { // an iterator that has failed may not seek again
		return false
	}
	if !f.moved {
		f.iter.SetBounds(f.heads.Lower, f.heads.Upper)
	}
	if !f.moved || f.valid && bytes.Compare(f.iter.Key(), key) < 0 {
		s.cost += seekCost
		f.valid = f.iter.SeekGE(key)
		f.moved = true
	}
	return f.iter.Error() == nil
}

// add notes a header, and reports whether that can be decoded.
func (f *shadowFinder) add(span *idSpan, name, fragment []byte) bool {
	if len(fragment) == 0 {
		return true
	}
	if record.DecodeHead(fragment, &f.head) != nil {
		return false
	}
	if covered := span.covered(&f.head); covered != noTimes {
		if f.byName == nil {
			f.byName = map[string]timeRange{}
		}
		f.byName[string(name)] = covered
		f.times = f.times.join(covered)
	}
	return true
}

// of returns the times at which a tombstone may cover rows of a partition.
func (f *shadowFinder) of(name []byte) timeRange {
	if f.unknown {
		return allTimes
	}
	if times, ok := f.byName[string(name)]; ok {
		return times
	}
	return noTimes
}

func (f *shadowFinder) close() error {
	iter := f.iter
	f.iter, f.byName, f.head = nil, nil, record.Head{}
	if iter == nil {
		return nil
	}
	return iter.Close()
}
