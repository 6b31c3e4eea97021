package pack

import (
	"encoding/binary"
	"errors"
)

// ErrCorrupt means that bytes are not a pack that this version can read.
var ErrCorrupt = errors.New("pack: damaged or of an unknown format")

// appendBytes appends what Bytes of package varint reads, a length and the bytes.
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
