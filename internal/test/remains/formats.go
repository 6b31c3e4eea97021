package remains

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"math/bits"
	"slices"

	"github.com/klauspost/compress/s2"
	"github.com/klauspost/compress/zstd"
	"github.com/minio/minlz"
)

// A log consists of blocks, each of which begins with the header of a chunk. The seventh byte of that
// header is the chunk's type, and each four types share a size of header.
const (
	logBlockSize = 32 << 10
	chunkTypeAt  = 6
)

var chunkHeaderSizes = []int{7, 11, 19}

// joinLogBlocks removes the header at the start of each block, which is the only one that can split a record.
func joinLogBlocks(log []byte) (joined []byte) {
	for block := range slices.Chunk(log, logBlockSize) {
		header := 0
		if len(block) > chunkTypeAt && block[chunkTypeAt] > 0 {
			if format := int(block[chunkTypeAt]-1) / 4; format < len(chunkHeaderSizes) {
				header = min(chunkHeaderSizes[format], len(block))
			}
		}
		joined = append(joined, block[header:]...)
	}
	return joined
}

// A table file begins with its blocks. Each ends with its codec, and a masked CRC-32C of all before.
const (
	blockPlain   = 0
	blockSnappy  = 1
	blockMinLZ   = 8
	checksumSize = 4
	checksumMask = 0xa282ead8
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// blockEnd returns the length of the first block, with its codec; 0 if no checksum fits.
func blockEnd(table []byte) int {
	crc := ^uint32(0)
	for n := 1; n+checksumSize <= len(table); n++ {
		crc = castagnoli[byte(crc)^table[n-1]] ^ crc>>8
		if binary.LittleEndian.Uint32(table[n:]) == bits.RotateLeft32(^crc, -15)+checksumMask {
			return n
		}
	}
	return 0
}

// decompressBlocks returns the content of a table file's compressed blocks, up to the first damaged block.
func decompressBlocks(table []byte) (all []byte, err error) {
	for end := blockEnd(table); end > 0; end = blockEnd(table) {
		var block []byte
		switch stored, codec := table[:end-1], table[end-1]; codec {
		case blockPlain:
		case blockSnappy, blockMinLZ:
			block, err = minlz.Decode(nil, stored) // it reads both
		default:
			if codec < 16 { // any other value is a checksum that fits by chance, or ends a file of another kind
				err = fmt.Errorf("a block has the codec %d, which this package must learn", codec)
			}
		}
		if err != nil {
			return nil, err
		}
		all = append(all, block...)
		table = table[end+checksumSize:]
	}
	return all, nil
}

// A pack stores its text in chunks: a codec, a length as a varint, and that many compressed bytes.
const (
	chunkS2      = 1
	chunkZstd    = 2
	chunkSizeMax = 128 << 10
)

var zstdMagic = []byte{0x28, 0xb5, 0x2f, 0xfd}

// carvePacks tries each offset as the start of a chunk, and joins the chunks that decompress.
func carvePacks(data []byte) []Text {
	decoder, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1))
	if err != nil {
		panic(err) // the options are constant
	}
	defer decoder.Close()
	var fast [][]byte
	var small []byte
	buffer := make([]byte, chunkSizeMax)
	for at, codec := range data {
		if codec != chunkS2 && codec != chunkZstd {
			continue
		}
		rest := data[at+1:]
		length, n := binary.Uvarint(rest)
		if n <= 0 || length > chunkSizeMax || int(length) > len(rest)-n {
			continue
		}
		stored := rest[n:][:length]
		if codec == chunkS2 {
			if text := decodeS2(buffer, stored); text != nil {
				fast = append(fast, bytes.Clone(text))
			}
		} else if bytes.HasPrefix(stored, zstdMagic) {
			small, _ = decoder.DecodeAll(stored, small) // a damaged chunk gives what it can
		}
	}
	return []Text{{S2Pack, slices.Concat(fast...)}, {ZstdPack, small}}
}

// decodeS2 returns nothing unless stored is a chunk that compression has shortened.
func decodeS2(buffer, stored []byte) []byte {
	if size, err := s2.DecodedLen(stored); err != nil || size <= len(stored) || size > len(buffer) {
		return nil
	}
	text, _ := s2.Decode(buffer, stored) // nil after an error
	return text
}
