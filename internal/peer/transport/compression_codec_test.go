package transport

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/dunlindb/dunlin/internal/peer/wire"
)

func noisePayload(draw *rand.Rand, size int) []byte {
	b := make([]byte, size)
	for i := range b {
		b[i] = byte(draw.Uint32())
	}
	return b
}

// rowsPayload returns a payload of which about a quarter is random.
func rowsPayload(draw *rand.Rand, size int) (b []byte) {
	for len(b) < size {
		b = append(b, `{"level":"info","message":"request completed","id":`...)
		b = append(b, noisePayload(draw, draw.IntN(32))...)
	}
	return b[:size]
}

// frameOfPayloads returns a frame with an item for each payload. Only the first has the given kind.
func frameOfPayloads(kind wire.Kind, payloads ...[]byte) []byte {
	frame := make([]byte, wire.HeaderSize)
	for i, payload := range payloads {
		frame = append(wire.AppendItem(frame, kind, uint32(i), 9, len(payload)), payload...)
		kind = wire.KindApply
	}
	wire.PutHeader(frame, wire.Header{Items: len(payloads), Clock: 7})
	return frame
}

func expandedFrame(frame []byte) ([]byte, error) {
	growth, err := frameGrowth(frame[:growthPrefixSize])
	if growth == 0 {
		return frame, err
	}
	plain := make([]byte, len(frame)+growth)
	return plain, expandFrame(plain, frame)
}

// One compressor takes payloads that are new, repeated, or differ in one bit from the last.
func TestExpandGivesThePlainFrame(t *testing.T) {
	draw := rand.New(rand.NewPCG(1, 2))
	var e compressor
	payload := rowsPayload(draw, compressibleMax)
	for i := range 500 {
		cut := draw.IntN(60)
		encoded := e.Encode(payload[:cut], payload[cut:])
		other := noisePayload(draw, draw.IntN(100))
		got, err := expandedFrame(frameOfPayloads(wire.KindApply|compressedFlag, encoded, other))
		if err != nil || !bytes.Equal(got, frameOfPayloads(wire.KindApply, payload, other)) {
			t.Fatalf("payload %d, of %d bytes, has changed: %v", i, len(payload), err)
		}
		switch draw.IntN(5) {
		case 0:
			payload = rowsPayload(draw, compressibleMin+draw.IntN(100<<10))
		case 1:
			payload[draw.IntN(60)] ^= 1
		case 2:
			payload[draw.IntN(len(payload))] ^= 1
		case 3:
			e.EncodeOnce(rowsPayload(draw, compressibleMin))
		}
	}
}

func TestEqualPayloadIsCompressedOnce(t *testing.T) {
	payload := rowsPayload(rand.New(rand.NewPCG(1, 2)), compressibleMin)
	var e compressor
	clear(e.Encode(nil, payload)) // another compression would overwrite the zeros
	if again := e.Encode(nil, slices.Clone(payload)); slices.Max(again) != 0 {
		t.Error("the payload was compressed again")
	}
}

func TestNoiseStaysPlain(t *testing.T) {
	draw := rand.New(rand.NewPCG(1, 2))
	var e compressor
	e.Encode(nil, rowsPayload(draw, compressibleMin))
	payload := noisePayload(draw, 64<<10)
	for range 2 {
		if encoded := e.Encode(nil, payload); encoded != nil {
			t.Errorf("%d random bytes are sent as %d", len(payload), len(encoded))
		}
	}
}

func FuzzExpand(f *testing.F) {
	sound := frameOfPayloads(wire.KindApply|compressedFlag, new(compressor).EncodeOnce(rowsPayload(rand.New(rand.NewPCG(1, 2)), compressibleMin)))
	for at := kindAt; at < blockAt+8; at++ {
		for _, value := range []byte{0, 1, 0xff} {
			changed := slices.Clone(sound)
			changed[at] = value
			f.Add(changed)
		}
	}
	f.Fuzz(func(t *testing.T, frame []byte) {
		if len(frame) < growthPrefixSize {
			return
		}
		frame = slices.Clone(frame)
		wire.PutHeader(frame, wire.Header{Items: 1}) // a receiver reads as much as the length says
		plain, err := expandedFrame(frame)
		switch {
		case len(plain) > len(frame)+compressibleMax:
			t.Errorf("%d bytes took %d of memory", len(frame), len(plain))
		case err != nil && !errors.Is(err, errDamagedItem):
			t.Errorf("the error is not ErrDamaged: %v", err)
		}
	})
}
