package pack

import (
	"encoding/binary"
	"math/bits"
	"slices"

	"github.com/dunlindb/dunlin/internal/format/varint"
)

// How a column of numbers is coded; its first byte.
const (
	numbersConstant   = 0 // the value
	numbersPlain      = 1 // a series of the values
	numbersDelta      = 2 // the first value, and a series of the differences
	numbersDictionary = 3 // a count, a column of the distinct values, and one of indexes
)

// dictionaryMax is the most entries of a dictionary. It serves the few large numbers that
// recur in any order, such as the part of an id that names its maker.
const dictionaryMax = 64

const (
	hashFactor = 0x9e3779b97f4a7c15 // odd, and spreads each bit of a number over the higher ones
	markBits   = 9                  // a full dictionary marks at most an eighth of such hashes
)

// numberWriter holds the scratch space for coding columns of numbers.
type numberWriter struct {
	deltas, indexes []int64
	residuals       []uint64
	trial           []byte
}

// append appends a column, which is not empty.
func (w *numberWriter) append(dst []byte, column []int64) []byte {
	start := len(dst)
	dst = w.appendDirect(dst, column)
	size := len(dst) - start
	if size <= 4+len(column)/2 { // four bits a value: indexes would hardly be shorter
		return dst
	}
	if trial, ok := w.dictionary(column); ok && len(trial) < size {
		return append(dst[:start], trial...)
	}
	return dst
}

// appendDirect appends a column in the best form but a dictionary.
func (w *numberWriter) appendDirect(dst []byte, column []int64) []byte {
	if isConstant(column) {
		return binary.AppendVarint(append(dst, numbersConstant), column[0])
	}
	w.deltas = resize(w.deltas, len(column)-1)
	for i := range w.deltas {
		w.deltas[i] = column[i+1] - column[i]
	}
	center, deltaCenter := roughMedian(column), roughMedian(w.deltas)
	if spread(column, center) <= spread(w.deltas, deltaCenter) {
		return w.appendSeries(append(dst, numbersPlain), column, center)
	}
	dst = binary.AppendVarint(append(dst, numbersDelta), column[0])
	return w.appendSeries(dst, w.deltas, deltaCenter)
}

// appendSeries appends a center, a step, and each value's distance from the center in
// steps. The step finds a clock's resolution, such as milliseconds in units of 100 ns.
// It is 0 if all values are the center.
func (w *numberWriter) appendSeries(dst []byte, values []int64, center int64) []byte {
	step := commonStep(values, center)
	dst = binary.AppendVarint(dst, center)
	dst = binary.AppendVarint(dst, step)
	if step == 0 {
		return dst
	}
	w.residuals = resize(w.residuals, len(values))
	for i, v := range values {
		distance := v - center
		if step != 1 { // division is slow
			distance /= step
		}
		w.residuals[i] = zigzag(distance)
	}
	return appendCodes(dst, w.residuals)
}

// dictionary codes a column as a dictionary, unless it has too many distinct values.
func (w *numberWriter) dictionary(column []int64) (coded []byte, ok bool) {
	entries := make([]int64, 0, dictionaryMax)
	w.indexes = resize(w.indexes, len(column))
	// Most columns that are tried have no value twice. The marks spare those values the search.
	var marked [1 << markBits]bool
	for i, v := range column {
		index, mark := -1, &marked[uint64(v)*hashFactor>>(64-markBits)]
		if *mark {
			index = slices.Index(entries, v)
		}
		*mark = true
		if index < 0 {
			if len(entries) == min(dictionaryMax, len(column)/2) {
				return nil, false
			}
			index = len(entries)
			entries = append(entries, v)
		}
		w.indexes[i] = int64(index)
	}
	w.trial = appendCount(append(w.trial[:0], numbersDictionary), len(entries))
	w.trial = w.appendDirect(w.trial, entries)
	w.trial = w.appendDirect(w.trial, w.indexes)
	return w.trial, true
}

func isConstant(values []int64) bool {
	for _, v := range values {
		if v != values[0] {
			return false
		}
	}
	return true
}

// roughMedian returns the median of a sample.
func roughMedian(values []int64) int64 {
	var sample [9]int64
	for i := range sample {
		sample[i] = values[i*len(values)/len(sample)]
	}
	slices.Sort(sample[:])
	return sample[len(sample)/2]
}

// spread estimates the size of a series: the bits of the distances from the center.
func spread(values []int64, center int64) (total int) {
	for _, v := range values {
		total += bits.Len64(zigzag(v - center))
	}
	return total
}

// commonStep returns the greatest common divisor of the distances from the center, with
// either sign.
func commonStep(values []int64, center int64) (step int64) {
	for _, v := range values {
		distance := v - center
		for step != 0 { // one division, if step divides distance
			distance, step = step, distance%step
		}
		step = distance
		if step == 1 || step == -1 {
			return 1
		}
	}
	return step
}

// numberReader holds the scratch space for decoding columns of numbers.
type numberReader struct {
	residuals []uint64
	prefix    bool // the encoded columns may be longer than those that read fills
}

// read fills column, which is not empty.
func (r *numberReader) read(in *varint.Reader, column []int64) {
	form := in.Byte()
	if form != numbersDictionary {
		r.readDirect(in, form, column)
		return
	}
	var space [dictionaryMax]int64
	entries := space[:in.Count(dictionaryMax)]
	if len(entries) == 0 {
		in.Fail()
		return
	}
	r.readDirect(in, in.Byte(), entries)
	r.readDirect(in, in.Byte(), column)
	for i, index := range column {
		if uint64(index) >= uint64(len(entries)) {
			in.Fail()
			return
		}
		column[i] = entries[index]
	}
}

func (r *numberReader) readDirect(in *varint.Reader, form byte, column []int64) {
	switch form {
	case numbersConstant:
		fill(column, in.Varint())
	case numbersPlain:
		r.readSeries(in, column)
	case numbersDelta:
		column[0] = in.Varint()
		r.readSeries(in, column[1:])
		sum := int64(0)
		for i, delta := range column {
			sum += delta
			column[i] = sum
		}
	default:
		in.Fail()
	}
}

func (r *numberReader) readSeries(in *varint.Reader, values []int64) {
	center := in.Varint()
	step := in.Varint()
	if step == 0 {
		fill(values, center)
		return
	}
	r.residuals = resize(r.residuals, len(values))
	if r.prefix {
		readFirstCodes(in, r.residuals)
	} else {
		readCodes(in, r.residuals)
	}
	for i, residual := range r.residuals {
		values[i] = center + step*unzigzag(residual)
	}
}

func fill(values []int64, v int64) {
	for i := range values {
		values[i] = v
	}
}
