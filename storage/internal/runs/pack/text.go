package pack

import (
	"runtime"
	"slices"

	"github.com/klauspost/compress/s2"
	"github.com/klauspost/compress/zstd"

	"github.com/dunlindb/dunlin/internal/format/varint"
)

// Level chooses between CPU and size.
type Level uint8

// The levels. A reader need not know which one wrote a pack.
const (
	Fast  Level = iota // S2 for all text
	Small              // for packs that stay
	// Interim is for packs that a merge will rewrite. It is Fast, except where a pack would
	// then be rewritten for its codec alone: if it is dense, or S2 finds little to save.
	Interim
)

// How a chunk of text is stored.
const (
	codecNone = 0
	codecS2   = 1
	codecZstd = 2
)

const (
	// chunkSize bounds the compressor's memory, and what a damaged length can make a reader
	// allocate. Only a large row needs a second chunk.
	chunkSize = 128 << 10
	// zstdMin is the shortest text that repays the time to build zstd's tables.
	zstdMin = 512
	// zstdSlack is room after the output that lets the decoder copy in whole words.
	zstdSlack = 32
)

// compressor compresses texts. The zero value is ready.
type compressor struct {
	zstd  *zstd.Encoder // made when first needed, since it is large
	chunk []byte
	fast  bool // a long chunk was left to S2
}

// append appends the length of a text, and its chunks.
func (c *compressor) append(dst, text []byte, level Level) []byte {
	dst = appendCount(dst, len(text))
	for chunk := range slices.Chunk(text, chunkSize) {
		codec, stored := c.compress(chunk, level)
		if len(stored) >= len(chunk) {
			codec, stored = codecNone, chunk
		}
		dst = appendBytes(append(dst, codec), stored)
	}
	return dst
}

func (c *compressor) compress(chunk []byte, level Level) (codec byte, stored []byte) {
	short := len(chunk) < zstdMin
	if level != Small || short {
		c.chunk = resize(c.chunk, s2.MaxEncodedLen(len(chunk)))
		//lint:ignore SA1019 The pack format fixes this codec.
		stored = s2.Encode(c.chunk, chunk)
		if level == Fast || short || len(stored) <= len(chunk)*3/4 {
			c.fast = c.fast || !short
			return codecS2, stored
		}
	}
	if c.zstd == nil {
		c.zstd = must(zstd.NewWriter(nil,
			zstd.WithEncoderLevel(zstd.SpeedFastest),
			zstd.WithAllLitEntropyCompression(true), // hex ids have no matches, yet halve
			zstd.WithWindowSize(chunkSize),
			zstd.WithEncoderCRC(false),
			zstd.WithEncoderConcurrency(1),
			zstd.WithLowerEncoderMem(true)))
	}
	c.chunk = c.zstd.EncodeAll(chunk, c.chunk[:0])
	return codecZstd, c.chunk
}

// spareDecoders stand in for those whose goroutines were preempted. Without them all readers
// would queue behind such a goroutine, and then pass the decoders on through the scheduler.
const spareDecoders = 8

// decompressor serves all readers. A spare decoder has no buffers until it is needed.
var decompressor = must(zstd.NewReader(nil,
	zstd.WithDecoderConcurrency(runtime.GOMAXPROCS(0)+spareDecoders),
	zstd.WithDecoderMaxMemory(chunkSize),
	zstd.WithDecodeAllCapLimit(true)))

// must is for constructors that fail only if their constant options are wrong.
func must[T any](v T, err error) T {
	if err != nil {
		panic("pack: " + err.Error())
	}
	return v
}

// readText decompresses a text of at most limit bytes into the memory of text.
func readText(in *varint.Reader, text []byte, limit int) (_ []byte, fast bool) {
	return readChunks(in, text, in.Count(limit))
}

// readChunks decompresses the chunks that have the first size bytes of a text, and end there.
func readChunks(in *varint.Reader, text []byte, size int) (_ []byte, fast bool) {
	text = text[:0]
	for len(text) < size && !in.Failed() {
		start := len(text)
		n := min(size-start, chunkSize)
		text = slices.Grow(text, n+zstdSlack)[:start+n]
		codec := in.Byte()
		fast = fast || codec == codecS2 && n >= zstdMin
		if !decompress(text[start:start+n:start+n+zstdSlack], codec, in.Bytes()) {
			in.Fail()
		}
	}
	return text, fast
}

// decompress reports whether stored has filled chunk exactly.
func decompress(chunk []byte, codec byte, stored []byte) bool {
	var out []byte
	var err error
	switch codec {
	case codecNone:
		out = stored
	case codecS2:
		if n, err := s2.DecodedLen(stored); err != nil || n != len(chunk) {
			return false
		}
		out, err = s2.Decode(chunk, stored)
	case codecZstd:
		out, err = decompressor.DecodeAll(stored, chunk[:0])
	}
	copy(chunk, out) // free if the codec wrote in place
	return err == nil && len(out) == len(chunk)
}
