package pack

import (
	"encoding/binary"
	"errors"
)

// ErrCorrupt means that bytes are not a pack that this version can read.
var ErrCorrupt = errors.New("pack: damaged or of an unknown format")

// input consumes encoded bytes. After a failure it yields zeros, so a caller can read a
// whole structure and check once.
type input struct {
	rest   []byte
	failed bool
}

func (in *input) fail() { *in = input{failed: true} }

// done reports that all was read, and without a failure.
func (in *input) done() bool { return !in.failed && len(in.rest) == 0 }

func (in *input) byte() byte {
	if len(in.rest) == 0 {
		in.fail()
		return 0
	}
	b := in.rest[0]
	in.rest = in.rest[1:]
	return b
}

func (in *input) uvarint() uint64 {
	v, n := binary.Uvarint(in.rest)
	if n <= 0 {
		in.fail()
		return 0
	}
	in.rest = in.rest[n:]
	return v
}

func (in *input) varint() int64 { return unzigzag(in.uvarint()) }

// count reads a number that may not exceed limit.
func (in *input) count(limit int) int {
	n := in.uvarint()
	if n > uint64(limit) {
		in.fail()
		return 0
	}
	return int(n)
}

// take returns the next n bytes, without copying them.
func (in *input) take(n uint64) []byte {
	if n > uint64(len(in.rest)) {
		in.fail()
		return nil
	}
	b := in.rest[:n:n]
	in.rest = in.rest[n:]
	return b
}

// bytes is the inverse of appendBytes.
func (in *input) bytes() []byte { return in.take(in.uvarint()) }

func appendBytes(dst, b []byte) []byte { return append(appendCount(dst, len(b)), b...) }

func appendCount(dst []byte, n int) []byte { return binary.AppendUvarint(dst, uint64(n)) }

func zigzag(v int64) uint64 { return uint64(v<<1 ^ v>>63) }

func unzigzag(u uint64) int64 { return int64(u>>1) ^ -int64(u&1) }

// resize returns a slice of n elements with any content, in the memory of s if that suffices.
func resize[T any](s []T, n int) []T {
	if n > cap(s) {
		return make([]T, n, n+n/4)
	}
	return s[:n]
}
