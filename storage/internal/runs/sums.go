package runs

import (
	"encoding/binary"
	"math/bits"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/dunlindb/dunlin/internal/format/varint"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/ring/token"
)

// A run stores a Sum for each of its leaves, so that hashing a leaf need not read the run.
//
// A stored sum describes exactly the rows that its run has in the leaf. It is written after these
// rows, never changed, and deleted in the batch that removes any of them. A run may lack any sum,
// and is then read for that leaf.

// Sum is the digests of some fragments of a leaf, added up. The fragments are seen as they are
// stored: behind no partition header, and at no GC horizon.
//
// A row that has fragments in several sources counts once for each. So equal sums mean equal
// multisets of fragments, which merge into equal rows. Unequal sums mean nothing.
type Sum struct {
	record.LeafContent
	Columns uint64 // record.Canon's
}

func emptySum() Sum {
	return Sum{LeafContent: record.LeafContent{Oldest: record.Never, Expires: record.Never}}
}

func (s *Sum) join(o *Sum) {
	s.Join(&o.LeafContent)
	s.Columns |= o.Columns
}

// negated returns what takes the fragments out of a sum again. The other fields stay lower bounds.
func (s Sum) negated() Sum {
	low, borrow := bits.Sub64(0, binary.BigEndian.Uint64(s.Sum[8:]), 0)
	high, _ := bits.Sub64(0, binary.BigEndian.Uint64(s.Sum[:]), borrow)
	binary.BigEndian.PutUint64(s.Sum[:], high)
	binary.BigEndian.PutUint64(s.Sum[8:], low)
	s.Keys, s.Bytes = -s.Keys, -s.Bytes
	return s
}

// hasher adds fragments to sums. The zero value is ready.
type hasher struct {
	canon record.Canon
	ready bool
}

// add fails for a fragment that cannot be decoded. decoded is the fragment's row, or nil; add may change it.
func (h *hasher) add(to *Sum, key, fragment []byte, decoded *record.Row) (err error) {
	c := &h.canon
	if !h.ready {
		h.ready = true
		// No clock says here whether a value has expired of which only the hash is left. It counts as
		// lost, or a replica that has lost it would look like one that has it.
		c.Now = 1
		_ = c.SetHead(nil) // which cannot fail
	}
	c.Oldest, c.Expires, c.Columns = to.Oldest, to.Expires, to.Columns
	var digest record.Digest
	var counts bool
	if decoded != nil {
		digest, counts = c.DecodedRow(key, nil, fragment, decoded)
	} else {
		digest, counts, err = c.Row(key, nil, fragment)
	}
	if counts {
		to.Add(digest)
	}
	to.Bytes += uint64(len(key) + len(fragment))
	to.Oldest, to.Expires, to.Columns = c.Oldest, c.Expires, c.Columns
	return err
}

const sumVersion = 1

// append stores the times as distances from record.Never, which most leaves have.
func (s *Sum) append(dst []byte) []byte {
	dst = append(append(dst, sumVersion), s.Sum[:]...)
	for _, n := range [...]uint64{s.Keys, s.Bytes, uint64(record.Never - s.Oldest), uint64(record.Never - s.Expires), s.Columns} {
		dst = binary.AppendUvarint(dst, n)
	}
	return dst
}

// decodeSum returns false for bytes that this version has not written.
func decodeSum(b []byte) (s Sum, ok bool) {
	if len(b) < 1+len(s.Sum) || b[0] != sumVersion {
		return s, false
	}
	in := varint.NewReader(b[1+copy(s.Sum[:], b[1:]):])
	s.Keys = in.Uvarint()
	s.Bytes = in.Uvarint()
	s.Oldest = record.Never - int64(in.Uvarint())
	s.Expires = record.Never - int64(in.Uvarint())
	s.Columns = in.Uvarint()
	return s, in.Done()
}

// leafKey is the least logical key of a leaf: its window, and the first token of its range.
type leafKey [windowSize + tokenSize]byte

// leafKeyOf takes a key or a bound that is longer than its window.
func leafKeyOf(key []byte) (l leafKey) {
	copy(l[:], key[:windowSize])
	first := token.FromOrdinal(leading(key[windowSize:])).Range().First()
	binary.BigEndian.PutUint64(l[windowSize:], first.Ordinal())
	return l
}

// span returns the keys of the leaf.
func (l leafKey) span() Span {
	return Span{Lower: l[:], Upper: appendPacksEnd(nil, append(l[:], 0))}
}

// leafKeys returns the span of the leafKeys of all leaves that a span reaches into.
func (s Span) leafKeys() Span {
	if !splitsLeaf(s.Lower) {
		return s
	}
	first := leafKeyOf(s.Lower)
	if len(s.Upper) > windowSize && leafKeyOf(s.Upper) == first {
		return keySpan(first[:])
	}
	return Span{Lower: first[:], Upper: s.Upper}
}

func (s Span) has(key string) bool {
	return string(s.Lower) <= key && (s.Upper == nil || key < string(s.Upper))
}

// sums returns where a run stores the sums of a span of leafKeys.
func (s *source) sums(leaves Span) PhysicalSpan {
	tag := []byte(sumTag)
	return PhysicalSpan{Lower: slices.Concat(s.prefix, tag, leaves.Lower), Upper: slices.Concat(s.prefix, tag, leaves.Upper)}
}

// deleteSumsOf deletes a source's sums of all leaves that a span reaches into. The batch must remove no
// row of the source outside these leaves.
func (e *edit) deleteSumsOf(src *source, span Span) error {
	if src.kind != run || !e.store.Extended() || span.empty() {
		return nil
	}
	sums := src.sums(span.leafKeys())
	e.garbage = append(e.garbage, sums)
	return deleteSpan(e.batch, sums)
}

// deleteSums deletes the sums that the changes so far make false.
func (e *edit) deleteSums() error {
	var last change
	for _, c := range e.changes {
		leaves := c.span.leafKeys()
		if c.source == last.source && leaves.isKey() && last.span.has(string(leaves.Lower)) {
			continue
		}
		last = change{c.source, leaves}
		if err := e.deleteSumsOf(c.source, c.span); err != nil {
			return err
		}
	}
	return nil
}

// sumReader looks up the stored sums of runs. It belongs to one goroutine.
type sumReader struct {
	store *Store
	iter  *pebble.Iterator
	err   error // an iterator that has failed may not seek again, so no run has a sum afterwards
}

// read returns what a run has of a leaf. ok is false if the run's rows must be read for that.
func (r *sumReader) read(src *source, leaf leafKey) (sum Sum, ok bool) {
	rows := newQuery(leaf.span())
	if !src.mayHave(&rows) {
		return emptySum(), true
	}
	if r.err != nil {
		return sum, false
	}
	var value []byte
	found := r.seek(src.sums(keySpan(leaf[:])))
	if found {
		value, r.err = r.iter.ValueAndErr()
	}
	if pebble.IsCorruptionError(r.err) {
		r.store.jobs.loseFilter(src) // the copy that follows makes new sums too
	}
	if found || r.err != nil {
		return decodeSum(value)
	}
	return emptySum(), !r.seek(src.span(rows.Span)) && r.err == nil
}

func (r *sumReader) seek(span PhysicalSpan) (found bool) {
	r.iter.SetBounds(span.Lower, span.Upper)
	found = r.iter.First()
	r.err = r.iter.Error()
	return found
}

func (r *sumReader) close() {
	if r.iter != nil {
		_ = r.iter.Close() // its error has only cost sums
	}
	*r = sumReader{}
}
