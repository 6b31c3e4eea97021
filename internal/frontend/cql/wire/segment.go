package wire

import (
	"encoding/binary"
	"hash/crc32"
	"slices"
)

// A segment is a header, its CRC24, a payload, and its CRC32, all little endian. The header has 17
// bits of length, with LZ4 17 more for the length when expanded (0: it is stored as it is), and a
// bit that says that the payload is whole frames.
const (
	lengthBits = 17
	payloadMax = 1<<lengthBits - 1
	crc24Bytes = 3
	crc32Bytes = 4
)

func segmentHeaderBytes(c Compression) int {
	if c == LZ4 {
		return 5 + crc24Bytes
	}
	return 3 + crc24Bytes
}

func crc24(b []byte) uint64 {
	crc := uint64(0x875060)
	for _, x := range b {
		crc ^= uint64(x) << 16
		for range 8 {
			crc <<= 1
			crc ^= 0x1974F0B & -(crc >> 24)
		}
	}
	return crc
}

var crc32Seed = crc32.ChecksumIEEE([]byte{0xFA, 0x2D, 0x55, 0xCA})

func payloadCRC(b []byte) uint32 { return crc32.Update(crc32Seed, crc32.IEEETable, b) }

func littleEndian(b []byte) (n uint64) {
	for i, x := range b {
		n |= uint64(x) << (8 * i)
	}
	return n
}

func putLittleEndian(b []byte, n uint64) {
	for i := range b {
		b[i] = byte(n >> (8 * i))
	}
}

// parseSegmentHeader returns the length of the payload, and its length when expanded.
func parseSegmentHeader(b []byte, c Compression) (length, expanded int, err error) {
	fields, crc := b[:len(b)-crc24Bytes], b[len(b)-crc24Bytes:]
	if crc24(fields) != littleEndian(crc) {
		return 0, 0, Protocolf("CRC mismatch in the header of a segment")
	}
	bits := littleEndian(fields)
	if c == LZ4 {
		expanded = int(bits >> lengthBits & payloadMax)
	}
	return int(bits & payloadMax), expanded, nil
}

// appendSegment appends a segment of whole frames, or of a part of one.
func appendSegment(b, payload []byte, whole bool, c Compression) []byte {
	start, body := len(b), len(b)+segmentHeaderBytes(c)
	b = slices.Grow(b, body-start)[:body]
	bits, wholeBit := uint64(0), uint64(1)<<lengthBits
	if c == LZ4 {
		b = appendLZ4(b, payload)
		bits, wholeBit = uint64(len(payload))<<lengthBits, wholeBit<<lengthBits
	}
	if c != LZ4 || len(b)-body > payloadMax {
		b, bits = append(b[:body], payload...), 0
	}
	if whole {
		bits |= wholeBit
	}
	fields := b[start : body-crc24Bytes]
	putLittleEndian(fields, bits|uint64(len(b)-body))
	putLittleEndian(b[body-crc24Bytes:body], crc24(fields))
	return binary.LittleEndian.AppendUint32(b, payloadCRC(b[body:]))
}
