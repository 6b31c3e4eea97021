package logql

import (
	"encoding/binary"
	"slices"

	"github.com/axiomhq/hyperloglog"
	"github.com/cespare/xxhash/v2"

	"github.com/dunlindb/dunlin/internal/format/varint"
)

// This file counts distinct values, in sets that merge in any order.
//
// A small set has the hashes of its values, and so is exact. A larger one is a HyperLogLog sketch.
// The library's own sparse form is not used: its memory cannot be read, and both its encoding and
// the moment at which it turns dense depend on the order of the values.

const (
	// maxExactValues is the most values that a set counts exactly. Their hashes take as much memory as a sketch.
	maxExactValues = 1600

	// sketchBytes is the memory of a sketch. Its 2^14 registers give a standard error of 0.8 %.
	sketchBytes = sketchRegisters + 64

	sketchRegisters    = 1 << 14
	encodedSketchBytes = 8 + sketchRegisters
	// hashBytes is the memory of a hash, with its share of the spare capacity.
	hashBytes = 10
	// hashBits is what a float holds exactly.
	hashBits = 53
)

// distinctSample returns the hash of a value as a whole number, which passes through a query as any other sample does.
func distinctSample(value []byte) float64 { return float64(xxhash.Sum64(value) >> (64 - hashBits)) }

// distinctSet summarizes values. The zero value is empty.
type distinctSet struct {
	hashes []uint64            // ascending
	sketch *hyperloglog.Sketch // nil while the set is exact
}

// Add adds a result of distinctSample.
func (s *distinctSet) Add(sample float64) { s.addHash(uint64(sample) << (64 - hashBits)) }

func (s *distinctSet) addHash(hash uint64) {
	if s.sketch != nil {
		s.sketch.InsertHash(hash)
		return
	}
	at, found := slices.BinarySearch(s.hashes, hash)
	if found {
		return
	}
	if n := len(s.hashes); n == cap(s.hashes) { // append would double the capacity, and exceed hashBytes
		s.hashes = append(make([]uint64, 0, n+n/4+1), s.hashes...)
	}
	s.hashes = slices.Insert(s.hashes, at, hash)
	if len(s.hashes) > maxExactValues {
		s.toSketch()
	}
}

func (s *distinctSet) toSketch() {
	sketch := hyperloglog.NewNoSparse()
	for _, hash := range s.hashes {
		sketch.InsertHash(hash)
	}
	*s = distinctSet{sketch: sketch}
}

// Merge adds the values of another set.
func (s *distinctSet) Merge(other distinctSet) {
	for _, hash := range other.hashes {
		s.addHash(hash)
	}
	if other.sketch == nil {
		return
	}
	if s.sketch == nil {
		s.toSketch()
	}
	_ = s.sketch.Merge(other.sketch) // all sketches have one precision
}

// Clone returns the set in memory of its own.
func (s distinctSet) Clone() distinctSet {
	if s.sketch != nil {
		return distinctSet{sketch: s.sketch.Clone()}
	}
	return distinctSet{hashes: slices.Clone(s.hashes)}
}

// Count returns the number of distinct values, or above maxExactValues an estimate of it.
func (s distinctSet) Count() uint64 {
	if s.sketch != nil {
		return s.sketch.Estimate()
	}
	return uint64(len(s.hashes))
}

// Bytes estimates the set's memory. It never falls.
func (s distinctSet) Bytes() int {
	if s.sketch != nil {
		return sketchBytes
	}
	return len(s.hashes) * hashBytes
}

// Append appends the encoding of a set that is not empty. Equal sets have equal encodings.
//
//	set = count hash+  |  0 sketch
//
// The count is a uvarint, the hashes are little-endian and ascend, and the sketch has the library's dense form.
func (s distinctSet) Append(dst []byte) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(s.hashes)))
	for _, hash := range s.hashes {
		dst = binary.LittleEndian.AppendUint64(dst, hash)
	}
	if s.sketch != nil {
		dst, _ = s.sketch.AppendBinary(dst) // only a sketch without a precision fails
	}
	return dst
}

// readDistinctSet is the inverse of Append. It fails the reader if the set is malformed.
func readDistinctSet(d *varint.Reader) (s distinctSet) {
	count := d.UpTo(maxExactValues)
	if count == 0 {
		return readSketch(d)
	}
	s.hashes = make([]uint64, 0, count)
	for encoded := range slices.Chunk(d.Take(8*count), 8) {
		hash := binary.LittleEndian.Uint64(encoded)
		if n := len(s.hashes); n > 0 && hash <= s.hashes[n-1] {
			d.Fail()
		}
		s.hashes = append(s.hashes, hash)
	}
	return s
}

func readSketch(d *varint.Reader) distinctSet {
	var read hyperloglog.Sketch
	sketch := hyperloglog.NewNoSparse()
	// The merge refuses another precision.
	if read.UnmarshalBinary(d.Take(encodedSketchBytes)) != nil || sketch.Merge(&read) != nil {
		d.Fail()
	}
	return distinctSet{sketch: sketch}
}
