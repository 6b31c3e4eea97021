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
//	cells  = 0 count series*  |  1 (a limit was reached)
//	series = length key count cell+      in the order of the keys
//	cell   = first last samples [value | bin+]  in the order of time
//	bin    = samples least [greatest]  in ascending order
//
// Values are little-endian float64. A count of events has none: it equals samples. A quantile has
// bins, whose samples add up to the cell's. A bin with one sample has no greatest value.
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
			dst = binary.AppendUvarint(dst, uint64(cell.id.bucket.first))
			dst = binary.AppendUvarint(dst, uint64(cell.id.bucket.last))
			dst = binary.AppendUvarint(dst, cell.count)
			if f := c.program.function; f.quantile {
				dst = appendHistogram(dst, c.histogram(cell.id))
			} else if f.sample != sampleOne {
				dst = binary.LittleEndian.AppendUint64(dst, math.Float64bits(cell.value))
			}
		}
	}
	return dst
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

// mergeCell reads the value or the bins of a cell.
func (c *Cells) mergeCell(d *varint.Reader, key []byte, b bucket, samples uint64) error {
	f := c.program.function
	if f.quantile {
		index, ok := c.find(key, b)
		if !ok {
			return c.Err()
		}
		return c.mergeHistogram(d, index, samples)
	}
	p := partial{count: samples, value: float64(samples)}
	if f.sample != sampleOne {
		p.value = readFloat(d)
	}
	if d.Failed() {
		return ErrMalformed
	}
	c.add(key, b, p)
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

func readFloat(d *varint.Reader) float64 {
	if b := d.Take(8); b != nil {
		return math.Float64frombits(binary.LittleEndian.Uint64(b))
	}
	return 0
}
