package rowchunk

import (
	"bytes"

	"github.com/klauspost/compress/zstd"
)

// frameMagic begins every chunk (RFC 8878, section 3.1.1).
var frameMagic = []byte{0x28, 0xb5, 0x2f, 0xfd}

// Length returns the length of the chunk at the start of some bytes, as its headers give it. Only a
// Decoder shows that the chunk is intact.
func Length(data []byte) (length int, ok bool) {
	const (
		blockHeaderBytes = 3
		checksumBytes    = 4
		runBlock         = 1 // one byte, which is repeated
	)
	var header zstd.Header
	if header.Decode(data) != nil || header.Skippable {
		return 0, false
	}
	length = header.HeaderSize
	for last := false; !last; {
		if length+blockHeaderBytes > len(data) {
			return 0, false
		}
		block := int(data[length]) | int(data[length+1])<<8 | int(data[length+2])<<16
		last = block&1 == 1
		size := block >> 3
		if block>>1&3 == runBlock {
			size = 1
		}
		length += blockHeaderBytes + size
	}
	if header.HasCheckSum {
		length += checksumBytes
	}
	return length, length <= len(data)
}

// NextStart returns the first offset at which a chunk could begin, or the length of the bytes.
func NextStart(data []byte) int {
	if i := bytes.Index(data, frameMagic); i >= 0 {
		return i
	}
	return len(data)
}
