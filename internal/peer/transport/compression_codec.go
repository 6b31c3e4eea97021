package transport

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/minio/minlz"

	"github.com/dunlindb/dunlin/internal/model/bulk"
	"github.com/dunlindb/dunlin/internal/peer/wire"
)

// This file compresses the payloads that carry rows between nodes (ADR 86). It does no I/O.
//
// A compressed item has compressedFlag in its kind, and this payload:
//
//	length u32 (of the plain payload) | MinLZ block
//
// Only the first item of a frame may be compressed. The first growthPrefixSize bytes of a frame therefore
// say how much memory the frame needs, and a receiver can wait for that memory before it reads on.
// expandFrame then gives the frame that would have come without compression.

const (
	// compressedFlag is the bit in the kind of a compressed item.
	compressedFlag wire.Kind = 0x80
	// growthPrefixSize is how much of a frame frameGrowth needs.
	growthPrefixSize = blockAt

	// A payload below compressibleMin has few repetitions, and gains more from sharing a frame.
	compressibleMin = 2 << 10
	// A payload above compressibleMax is sent from its caller's memory, and no limit allows for a copy.
	compressibleMax = bulk.Threshold
	// compressorBufferMax is the largest buffer that an idle compressor keeps.
	compressorBufferMax = 256 << 10
)

// The offsets of the first item's fields in a frame.
const (
	kindAt        = wire.HeaderSize
	payloadSizeAt = payloadAt - wire.LengthSize
	payloadAt     = kindAt + wire.ItemSize
	blockAt       = payloadAt + wire.LengthSize
)

// errDamagedItem says that a compressed item is not what a compressor writes.
var errDamagedItem = errors.New("the compressed item is damaged")

// isCompressible reports whether a payload of a size is worth an attempt.
func isCompressible(size int) bool { return size >= compressibleMin && size <= compressibleMax }

// compressor compresses payloads, and remembers the last. A coordinator sends a batch to its replicas one
// after the other, and the pool gives it the same compressor each time. So the batch is compressed once,
// and no caller has to know which of its requests are equal.
type compressor struct {
	plain   []byte
	buffer  []byte
	encoded []byte // of plain, in buffer; nil if compression does not pay
}

var compressors = sync.Pool{New: func() any { return new(compressor) }}

// newCompressor returns a compressor for one goroutine, which calls Release.
func newCompressor() *compressor { return compressors.Get().(*compressor) }

// Release ends the use of the compressor and of its result.
func (e *compressor) Release() {
	if cap(e.buffer) <= compressorBufferMax {
		compressors.Put(e)
	}
}

// Encode compresses the payload that consists of head and body, and whose size isCompressible. It returns nil
// if that saves less than an eighth. The result is valid until the next call.
func (e *compressor) Encode(head, body []byte) []byte {
	if bytes.HasPrefix(e.plain, head) && bytes.Equal(e.plain[len(head):], body) {
		return e.encoded
	}
	e.plain = append(append(e.plain[:0], head...), body...)
	return e.encode(e.plain)
}

// EncodeOnce is Encode for a payload with a single receiver, which is not worth a copy.
func (e *compressor) EncodeOnce(payload []byte) []byte {
	e.plain = e.plain[:0]
	return e.encode(payload)
}

func (e *compressor) encode(plain []byte) []byte {
	e.encoded = nil
	e.buffer = binary.BigEndian.AppendUint32(e.buffer[:0], uint32(len(plain)))
	e.buffer = slices.Grow(e.buffer, minlz.MaxEncodedLen(len(plain)))
	block, err := minlz.Encode(e.buffer[wire.LengthSize:cap(e.buffer)], plain, minlz.LevelFastest)
	if err == nil && len(block) <= len(plain)-len(plain)/8 {
		e.encoded = append(e.buffer, block...) // the block is there already
	}
	return e.encoded
}

// frameGrowth takes at least the first growthPrefixSize bytes of a frame, and returns how many bytes expandFrame adds.
// The result is 0 if the frame has no compressed item.
func frameGrowth(prefix []byte) (int, error) {
	if wire.Kind(prefix[kindAt])&compressedFlag == 0 {
		return 0, nil
	}
	frameSize := wire.LengthSize + lengthAt(prefix, 0)
	encoded, plain := lengthAt(prefix, payloadSizeAt), lengthAt(prefix, payloadAt)
	if encoded <= wire.LengthSize || payloadAt+encoded > frameSize || plain <= encoded || plain > compressibleMax {
		return 0, fmt.Errorf("%w: it claims %d bytes that stand for %d, in a frame of %d", errDamagedItem, encoded, plain, frameSize)
	}
	return int(plain - encoded), nil
}

// expandFrame writes the plain form of a frame to dst, which is longer than the frame by its frameGrowth.
func expandFrame(dst, frame []byte) error {
	end := payloadAt + lengthAt(frame, payloadSizeAt)
	block, others := frame[blockAt:end], frame[end:]
	payload := slices.Clip(dst[payloadAt : len(dst)-len(others)])
	// The block has a length of its own, which the decoder would allocate.
	if size, err := minlz.DecodedLen(block); err != nil || size != len(payload) {
		return fmt.Errorf("%w: its block does not have the %d bytes that it claims", errDamagedItem, len(payload))
	}
	decoded, err := minlz.Decode(payload, block)
	if err != nil {
		return fmt.Errorf("%w: %w", errDamagedItem, err)
	}
	copy(payload, decoded) // free, unless the decoder has chosen other memory
	copy(dst, frame[:payloadAt])
	copy(dst[payloadAt+len(payload):], others)
	dst[kindAt] &^= byte(compressedFlag)
	binary.BigEndian.PutUint32(dst, uint32(len(dst)-wire.LengthSize))
	binary.BigEndian.PutUint32(dst[payloadSizeAt:], uint32(len(payload)))
	return nil
}

func lengthAt(frame []byte, at int) int64 { return int64(binary.BigEndian.Uint32(frame[at:])) }
