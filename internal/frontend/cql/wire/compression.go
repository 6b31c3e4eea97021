package wire

import (
	"encoding/binary"
	"slices"

	"github.com/klauspost/compress/s2"
	"github.com/pierrec/lz4/v4"
)

// Compression is how bodies (version 4) or segments (version 5) are compressed.
type Compression string

// The compressions, by their names in STARTUP.
const (
	Uncompressed Compression = ""
	LZ4          Compression = "lz4"
	Snappy       Compression = "snappy" // version 4 only
)

// ratioMax is more than either compression can reach.
const ratioMax = 256

// ExpandedLen returns the length that a compressed body says it has.
func (c Compression) ExpandedLen(body []byte) (int, error) {
	n, read := uint64(0), 0
	switch {
	case c == Uncompressed:
		return 0, Protocolf("Received a compressed frame, but STARTUP did not enable compression")
	case c == Snappy:
		n, read = binary.Uvarint(body)
	case len(body) >= 4:
		n, read = uint64(binary.BigEndian.Uint32(body)), 4
	}
	if read <= 0 || n > uint64(len(body))*ratioMax {
		return 0, c.corrupt()
	}
	return int(n), nil
}

// Expand decompresses a body into dst, which is as long as ExpandedLen has said.
func (c Compression) Expand(dst, body []byte) error {
	if c == LZ4 {
		return expandLZ4(dst, body[4:])
	}
	if _, err := s2.Decode(dst, body); err != nil {
		return c.corrupt()
	}
	return nil
}

func (c Compression) corrupt() error {
	return Protocolf("Provided frame does not appear to be %s compressed", c)
}

func expandLZ4(dst, block []byte) error {
	if len(dst) == 0 {
		return nil
	}
	if n, err := lz4.UncompressBlock(block, dst); err != nil || n != len(dst) {
		return LZ4.corrupt()
	}
	return nil
}

// appendBody appends a body, compressed.
func (c Compression) appendBody(b, body []byte) []byte {
	if c == LZ4 {
		return appendLZ4(appendInt(b, len(body)), body)
	}
	b = slices.Grow(b, s2.MaxEncodedLen(len(body)))
	return b[:len(b)+len(s2.EncodeSnappy(b[len(b):cap(b)], body))]
}

func appendLZ4(b, plain []byte) []byte {
	b = slices.Grow(b, lz4.CompressBlockBound(len(plain)))
	n, _ := lz4.CompressBlock(plain, b[len(b):cap(b)], nil) // it fails only for lack of room
	return b[:len(b)+n]
}
