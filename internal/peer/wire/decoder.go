package wire

import (
	"encoding/binary"
	"math"
	"math/bits"
)

// Decoder takes values off B, integers in big endian. After the first shortage, or the
// first value that cannot be, it yields zeros and Bad is set: so a message is read
// without a check after each value. Byte strings alias B.
type Decoder struct {
	B   []byte
	Bad bool
}

// Take takes n bytes; nil if there are fewer.
func (d *Decoder) Take(n int) []byte {
	if d.Bad || n > len(d.B) {
		d.Bad = true
		return nil
	}
	head := d.B[:n:n]
	d.B = d.B[n:]
	return head
}

// Rest takes all that is left.
func (d *Decoder) Rest() []byte { return d.Take(len(d.B)) }

// Uint8 takes one byte.
func (d *Decoder) Uint8() byte {
	if b := d.Take(1); b != nil {
		return b[0]
	}
	return 0
}

// Uint16 takes two bytes.
func (d *Decoder) Uint16() uint16 {
	if b := d.Take(2); b != nil {
		return binary.BigEndian.Uint16(b)
	}
	return 0
}

// Uint32 takes four bytes.
func (d *Decoder) Uint32() uint32 {
	if b := d.Take(4); b != nil {
		return binary.BigEndian.Uint32(b)
	}
	return 0
}

// Uint64 takes eight bytes.
func (d *Decoder) Uint64() uint64 {
	if b := d.Take(8); b != nil {
		return binary.BigEndian.Uint64(b)
	}
	return 0
}

// Flags takes a byte with no bits but the known ones.
func (d *Decoder) Flags(known byte) byte {
	f := d.Uint8()
	d.Require(f&^known == 0)
	return f
}

// Uvarint takes a number of variable length, written no longer than needed.
func (d *Decoder) Uvarint() uint64 { return d.UpTo(math.MaxUint64) }

// UpTo is a Uvarint that is at most most.
func (d *Decoder) UpTo(most uint64) uint64 {
	v, n := binary.Uvarint(d.B)
	if d.Bad || n <= 0 || v > most || n > 1 && d.B[n-1] == 0 {
		d.Bad = true
		return 0
	}
	d.B = d.B[n:]
	return v
}

// Count is the number, as a Uvarint, of things that follow, of at least size bytes each:
// so nobody is made to allocate more than what came.
func (d *Decoder) Count(size int) int { return int(d.UpTo(uint64(len(d.B) / size))) }

// Bytes takes what AppendBytes appended; nil only if that cannot be.
func (d *Decoder) Bytes() []byte { return d.Take(d.Count(1)) }

// Require sets Bad unless something holds.
func (d *Decoder) Require(holds bool) { d.Bad = d.Bad || !holds }

// Whole reports whether everything was as it must be, and nothing is left.
func (d *Decoder) Whole() bool { return !d.Bad && len(d.B) == 0 }

// AppendBytes appends the length of b as an uvarint, and b.
func AppendBytes(dst, b []byte) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(b))), b...)
}

// BytesSize is the length of what AppendBytes appends.
func BytesSize(b []byte) int { return (bits.Len(uint(len(b))|1)+6)/7 + len(b) }
