package logql

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math"

	"github.com/dunlindb/dunlin/internal/format/varint"
)

// The encoding of cells. Numbers are uvarints, and equal cells have equal encodings.
//
//	cells     = 0 count series*  |  1 (a limit was reached)
//	series    = length key count cell+  in the order of the keys
//	cell      = first last samples [value [position] | histogram | set]  in the order of time
//	histogram = [0 coarseness] bin+  the coarsest has only bins
//	bin       = samples least [greatest]  in ascending order
//
// Values are little-endian float64. A count of events has none: it equals samples. A quantile has
// bins, whose samples add up to the cell's. A bin with one sample has no greatest value.
// A position is two little-endian uint64, and a set is a distinct.Set.
const (
	encodedWhole = 0
	encodedFull  = 1
)

// ErrMalformed is the error of cells that Append cannot have written for this program and grid.
var ErrMalformed = errors.New("the partial results of a query are malformed")

// Append appends the encoding of the cells. After a limit, it encodes only that error.
func (c *Cells) Append(dst []byte) []byte {
	if c.full {
		return append(dst, encodedFull)
	}
	dst = binary.AppendUvarint(append(dst, encodedWhole), uint64(len(c.series)))
	for _, s := range c.sorted() {
		dst = append(binary.AppendUvarint(dst, uint64(len(s.key))), s.key...)
		dst = binary.AppendUvarint(dst, uint64(len(s.cells)))
		for _, cell := range s.cells {
			dst = c.appendCell(dst, cell)
		}
	}
	return dst
}

func (c *Cells) appendCell(dst []byte, cell cell) []byte {
	dst = binary.AppendUvarint(dst, uint64(cell.id.bucket.first))
	dst = binary.AppendUvarint(dst, uint64(cell.id.bucket.last))
	dst = binary.AppendUvarint(dst, cell.count)
	switch f := c.program.function; {
	case f.sample == sampleOne:
		return dst
	case f.quantile:
		return appendHistogram(dst, c.histograms[c.indexOf(cell.id)])
	case f.distinct:
		return c.sets[c.indexOf(cell.id)].Append(dst)
	case f.ordered():
		return appendPosition(appendFloat(dst, cell.value), c.positions[c.indexOf(cell.id)])
	}
	return appendFloat(dst, cell.value)
}

// Merge adds encoded cells of the same program and grid. The error is ErrMalformed or a *LimitError;
// after either, the cells hold only a part of the samples.
func (c *Cells) Merge(encoded []byte) error {
	d := varint.NewReader(encoded)
	if d.UpTo(encodedFull) == encodedFull && d.Done() {
		c.full = true
		return c.Err()
	}
	if d.Failed() || encoded[0] != encodedWhole {
		return ErrMalformed
	}
	var previous []byte
	for i := range d.UpTo(MaxCells) {
		key := readText(&d)
		if d.Failed() || i > 0 && bytes.Compare(previous, key) >= 0 || !validKey(key) {
			return ErrMalformed
		}
		if err := c.mergeSeries(&d, key); err != nil {
			return err
		}
		previous = key
	}
	if !d.Done() {
		return ErrMalformed
	}
	return c.Err()
}

func (c *Cells) mergeSeries(d *varint.Reader, key []byte) error {
	n := d.UpTo(2 * maxGridPoints)
	if n == 0 {
		return ErrMalformed
	}
	var previous bucket
	for i := range n {
		b := bucket{first: uint16(d.UpTo(maxGridPoints)), last: uint16(d.UpTo(maxGridPoints))}
		samples := d.UpTo(1 << 53)
		if d.Failed() || samples == 0 || !c.buckets.has(b) || i > 0 && b.order() <= previous.order() {
			return ErrMalformed
		}
		if err := c.mergeCell(d, key, b, samples); err != nil {
			return err
		}
		previous = b
	}
	return nil
}

// mergeCell reads what follows a cell's number of samples.
func (c *Cells) mergeCell(d *varint.Reader, key []byte, b bucket, samples uint64) error {
	index, ok := c.find(key, b)
	f := c.program.function
	switch {
	case !ok:
		return c.Err()
	case f.quantile:
		return c.mergeHistogram(d, index, samples)
	case f.distinct:
		return c.mergeSet(d, index, samples)
	}
	p := partial{count: samples, value: float64(samples)}
	if f.sample != sampleOne {
		p.value = readFloat(d)
	}
	var at position
	if f.ordered() {
		at = readPosition(d)
	}
	if d.Failed() {
		return ErrMalformed
	}
	c.addTo(index, p, at)
	return c.Err()
}

// validKey reports whether a key has labels in the order of their names, and no empty one.
func validKey(key []byte) bool {
	var previous []byte
	for d := varint.NewReader(key); d.Len() > 0; {
		name, value := readText(&d), readText(&d)
		if len(value) == 0 || bytes.Compare(previous, name) >= 0 {
			return false
		}
		previous = name
	}
	return true
}

// keyLabels returns the labels of a valid key.
func keyLabels(key string) (labels Labels) {
	for d := varint.NewReader([]byte(key)); d.Len() > 0; {
		labels = append(labels, Label{Name: string(readText(&d)), Value: string(readText(&d))})
	}
	return labels
}

func readText(d *varint.Reader) []byte { return d.Take(d.UpTo(MaxCellBytes)) }

func appendFloat(dst []byte, value float64) []byte {
	return binary.LittleEndian.AppendUint64(dst, math.Float64bits(value))
}

func readFloat(d *varint.Reader) float64 { return math.Float64frombits(readUint64(d)) }

func readUint64(d *varint.Reader) uint64 {
	if b := d.Take(8); b != nil {
		return binary.LittleEndian.Uint64(b)
	}
	return 0
}
