// Package varint reads encodings that consist of varints, single bytes, and byte strings with their
// lengths. The varints are those of encoding/binary, which also writes them.
package varint

import (
	"encoding/binary"
	"math"
)

// Reader consumes encoded bytes. A read fails if its value is cut off or exceeds its limit. The
// reader then has no bytes left, and every read returns a zero value. So a caller can read a whole
// structure, and check Failed or Done once.
//
// A number must have its shortest form, which is the only form that encoding/binary writes. For
// example, 0x81 0x00 is refused as a spelling of 1. Equal values therefore have equal bytes.
//
// A copy of a reader continues from the same position, independently of the original.
type Reader struct {
	rest   []byte
	failed bool
}

// NewReader returns a reader of some bytes. The byte strings that it returns alias them.
func NewReader(encoded []byte) Reader { return Reader{rest: encoded} }

// Fail makes the reader fail, for a value that the caller has found invalid.
func (r *Reader) Fail() { *r = Reader{failed: true} }

// Failed reports whether a read has failed, or Fail was called.
func (r *Reader) Failed() bool { return r.failed }

// Done reports whether all bytes were read without a failure.
func (r *Reader) Done() bool { return !r.failed && len(r.rest) == 0 }

// Len returns the number of unread bytes.
func (r *Reader) Len() int { return len(r.rest) }

// Rest returns the unread bytes, and does not consume them.
func (r *Reader) Rest() []byte { return r.rest }

// Byte reads one byte.
func (r *Reader) Byte() byte {
	if len(r.rest) == 0 {
		r.Fail()
		return 0
	}
	b := r.rest[0]
	r.rest = r.rest[1:]
	return b
}

// UpTo reads an unsigned number that may not exceed a limit.
func (r *Reader) UpTo(limit uint64) uint64 {
	value, size := binary.Uvarint(r.rest)
	padded := size > 1 && r.rest[size-1] == 0
	if size <= 0 || padded || value > limit {
		r.Fail()
		return 0
	}
	r.rest = r.rest[size:]
	return value
}

// Count is UpTo for an int. The limit is not negative.
func (r *Reader) Count(limit int) int { return int(r.UpTo(uint64(limit))) }

// Uvarint reads an unsigned number.
func (r *Reader) Uvarint() uint64 { return r.UpTo(math.MaxUint64) }

// Varint reads a signed number in zigzag encoding.
func (r *Reader) Varint() int64 {
	zigzag := r.UpTo(math.MaxUint64)
	return int64(zigzag>>1) ^ -int64(zigzag&1)
}

// Take reads n bytes. The result has no spare capacity, so an append cannot overwrite what follows.
func (r *Reader) Take(n uint64) []byte {
	if n > uint64(len(r.rest)) {
		r.Fail()
		return nil
	}
	taken := r.rest[:n:n]
	r.rest = r.rest[n:]
	return taken
}

// Bytes reads a length and that many bytes.
func (r *Reader) Bytes() []byte { return r.Take(r.Uvarint()) }
