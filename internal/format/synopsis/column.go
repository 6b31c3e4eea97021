package synopsis

import (
	"bytes"
	"encoding/binary"
	"math/bits"

	"github.com/dunlindb/dunlin/internal/format/columns"
	"github.com/dunlindb/dunlin/internal/format/varint"
)

// A column is its size, the number of its values, each value with its length, and a code for each
// row. The sizes are uvarints. A code has as few bits as the number of values needs, and the codes
// fill each byte from its lowest bit.

// maxValues is the number of values that the format permits.
const maxValues = 256

// emptyColumn has the empty value in every row. It lacks its size, as decodeColumn expects.
var emptyColumn = []byte{1, 0}

// limits say when a builder gives up a column. They are no part of the format.
type limits struct {
	values int // at most tableSize/2
	bytes  int // of all values together
}

var (
	typeLimits  = limits{values: 64, bytes: 2048}
	fieldLimits = limits{values: 24, bytes: 256}
)

const (
	tableBits = 7
	tableSize = 1 << tableBits
)

// columnBuilder collects a column. Rows that it is not given have the empty value.
type columnBuilder struct {
	// A code here is 0 for the empty value, and else an index of entries plus 1.
	codes   []uint8          // by row, up to the last row that has a value
	table   [tableSize]uint8 // a hash table of codes, with linear probing
	entries []entry
	text    []byte // the values
	filled  int    // the number of rows that have a value
}

type entry struct {
	sample   uint64
	from, to int32 // in text
}

// sampleOf returns a number that identifies a value of a known length from 1 to 8. Of a longer
// value it mixes the two ends.
func sampleOf(value []byte) uint64 {
	switch n := len(value); {
	case n > 8:
		return binary.LittleEndian.Uint64(value) + bits.RotateLeft64(binary.LittleEndian.Uint64(value[n-8:]), 29)
	case n >= 4:
		return uint64(binary.LittleEndian.Uint32(value)) | uint64(binary.LittleEndian.Uint32(value[n-4:]))<<32
	default:
		return uint64(value[0]) | uint64(value[n/2])<<8 | uint64(value[n-1])<<16
	}
}

func (c *columnBuilder) reset() {
	*c = columnBuilder{codes: c.codes[:0], entries: c.entries[:0], text: c.text[:0]}
}

// add gives a row its value, unless the row has one already. Rows must ascend. It returns false if
// the column would exceed its limits.
func (c *columnBuilder) add(row int, value []byte, l limits) bool {
	if len(value) == 0 || row < len(c.codes) {
		return true
	}
	code := c.codeOf(value, l)
	if code == 0 {
		return false
	}
	if row > len(c.codes) {
		clear(extend(&c.codes, row-len(c.codes)))
	}
	c.codes = append(c.codes, code)
	c.filled++
	return true
}

// codeOf returns the code of a value that is not empty, or 0 if the limits leave no room for it.
func (c *columnBuilder) codeOf(value []byte, l limits) uint8 {
	sample := sampleOf(value)
	slot := sample * mixer >> (64 - tableBits)
	for ; c.table[slot] != 0; slot = (slot + 1) % tableSize {
		e := &c.entries[c.table[slot]-1]
		if e.sample == sample && int(e.to-e.from) == len(value) && (len(value) <= 8 || bytes.Equal(c.text[e.from:e.to], value)) {
			return c.table[slot]
		}
	}
	if len(c.entries) == l.values || len(c.text)+len(value) > l.bytes {
		return 0
	}
	c.entries = append(c.entries, entry{sample, int32(len(c.text)), int32(len(c.text) + len(value))})
	c.text = append(c.text, value...)
	c.table[slot] = uint8(len(c.entries))
	return c.table[slot]
}

// values returns the number of values. The empty value counts only if a row has it.
func (c *columnBuilder) values(rows int) int { return len(c.entries) + min(rows-c.filled, 1) }

func widthOf(values int) int { return bits.Len(uint(values - 1)) }

func uvarintSize(n int) int { return (bits.Len(uint(n)|1) + 6) / 7 }

// size returns the bytes of the encoded column, without the size itself.
func (c *columnBuilder) size(rows int) int {
	values := c.values(rows)
	size := uvarintSize(values) + values - len(c.entries) + len(c.text) + (rows*widthOf(values)+7)/8
	for _, e := range c.entries {
		size += uvarintSize(int(e.to - e.from))
	}
	return size
}

func (c *columnBuilder) append(dst []byte, rows int) []byte {
	values := c.values(rows)
	dst = binary.AppendUvarint(dst, uint64(c.size(rows)))
	dst = binary.AppendUvarint(dst, uint64(values))
	firstCode := uint8(1)
	if values > len(c.entries) {
		dst, firstCode = appendSized(dst, nil), 0
	}
	for _, e := range c.entries {
		dst = appendSized(dst, c.text[e.from:e.to])
	}
	width := widthOf(values)
	if width == 0 {
		return dst
	}
	packed := extend(&dst, (rows*width+7)/8)
	clear(packed)
	// Eight codes fill a whole number of bytes.
	for codes := c.codes; len(codes) > 0; codes = codes[min(8, len(codes)):] {
		var group uint64
		for i, code := range codes[:min(8, len(codes))] {
			group |= uint64(code-firstCode) << (i * width & 63)
		}
		var space [8]byte
		binary.LittleEndian.PutUint64(space[:], group)
		packed = packed[copy(packed, space[:width]):]
	}
	return dst
}

// decodeColumn decodes a column without its size. It returns false if the column is malformed.
func (r *Reader) decodeColumn(column []byte) (d columns.Dictionary, ok bool) {
	in := varint.NewReader(column)
	values := in.Count(min(maxValues, len(column)))
	if values == 0 {
		return d, false
	}
	d.Values = extend(&r.values, values)
	for i := range d.Values {
		d.Values[i] = in.Bytes()
	}
	width := widthOf(values)
	if in.Failed() || in.Len() != (r.header.rows*width+7)/8 {
		return columns.Dictionary{}, false
	}
	d.Codes = extend(&r.codes, r.header.rows)
	if int(unpack(d.Codes, in.Rest(), width)) >= values {
		return columns.Dictionary{}, false
	}
	return d, true
}

// unpack decodes codes of a width from 0 to 8, and returns the greatest.
func unpack(codes []uint16, packed []byte, width int) (greatest uint16) {
	if width == 0 {
		clear(codes)
		return 0
	}
	mask := uint16(1)<<width - 1
	for ; len(codes) > 8 && len(packed) >= 8; codes, packed = codes[8:], packed[width:] {
		group, shift := binary.LittleEndian.Uint64(packed), width&63
		next := func() (code uint16) {
			code, group = uint16(group)&mask, group>>shift
			greatest = max(code, greatest)
			return code
		}
		codes[0], codes[1], codes[2], codes[3] = next(), next(), next(), next()
		codes[4], codes[5], codes[6], codes[7] = next(), next(), next(), next()
	}
	for len(codes) > 0 {
		group := bitsAt(packed, 0)
		some := codes[:min(8, len(codes))]
		for i := range some {
			some[i] = uint16(group) & mask
			greatest = max(greatest, some[i])
			group >>= width & 63
		}
		codes, packed = codes[len(some):], packed[min(width, len(packed)):]
	}
	return greatest
}
