package compress

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/dunlindb/dunlin/internal/peer/wire"
)

func noise(draw *rand.Rand, size int) []byte {
	b := make([]byte, size)
	for i := range b {
		b[i] = byte(draw.Uint32())
	}
	return b
}

// rows returns a payload of which about a quarter is random.
func rows(draw *rand.Rand, size int) (b []byte) {
	for len(b) < size {
		b = append(b, `{"level":"info","message":"request completed","id":`...)
		b = append(b, noise(draw, draw.IntN(32))...)
	}
	return b[:size]
}

// frameOf returns a frame with an item for each payload. Only the first has the given kind.
func frameOf(kind wire.Kind, payloads ...[]byte) []byte {
	frame := make([]byte, wire.HeaderSize)
	for i, payload := range payloads {
		frame = append(wire.AppendItem(frame, kind, uint32(i), 9, len(payload)), payload...)
		kind = wire.KindApply
	}
	wire.PutHeader(frame, wire.Header{Items: len(payloads), Clock: 7})
	return frame
}

func expand(frame []byte) ([]byte, error) {
	growth, err := Growth(frame[:PrefixSize])
	if growth == 0 {
		return frame, err
	}
	plain := make([]byte, len(frame)+growth)
	return plain, Expand(plain, frame)
}

// One Encoder takes payloads that are new, repeated, or differ in one bit from the last.
func TestExpandGivesThePlainFrame(t *testing.T) {
	draw := rand.New(rand.NewPCG(1, 2))
	var e Encoder
	payload := rows(draw, plainMax)
	for i := range 500 {
		cut := draw.IntN(60)
		encoded := e.Encode(payload[:cut], payload[cut:])
		other := noise(draw, draw.IntN(100))
		got, err := expand(frameOf(wire.KindApply|Flag, encoded, other))
		if err != nil || !bytes.Equal(got, frameOf(wire.KindApply, payload, other)) {
			t.Fatalf("payload %d, of %d bytes, has changed: %v", i, len(payload), err)
		}
		switch draw.IntN(5) {
		case 0:
			payload = rows(draw, plainMin+draw.IntN(100<<10))
		case 1:
			payload[draw.IntN(60)] ^= 1
		case 2:
			payload[draw.IntN(len(payload))] ^= 1
		case 3:
			e.EncodeOnce(rows(draw, plainMin))
		}
	}
}

func TestEqualPayloadIsCompressedOnce(t *testing.T) {
	payload := rows(rand.New(rand.NewPCG(1, 2)), plainMin)
	var e Encoder
	clear(e.Encode(nil, payload)) // another compression would overwrite the zeros
	if again := e.Encode(nil, slices.Clone(payload)); slices.Max(again) != 0 {
		t.Error("the payload was compressed again")
	}
}

func TestNoiseStaysPlain(t *testing.T) {
	draw := rand.New(rand.NewPCG(1, 2))
	var e Encoder
	e.Encode(nil, rows(draw, plainMin))
	payload := noise(draw, 64<<10)
	for range 2 {
		if encoded := e.Encode(nil, payload); encoded != nil {
			t.Errorf("%d random bytes are sent as %d", len(payload), len(encoded))
		}
	}
}

func FuzzExpand(f *testing.F) {
	sound := frameOf(wire.KindApply|Flag, new(Encoder).EncodeOnce(rows(rand.New(rand.NewPCG(1, 2)), plainMin)))
	for at := kindAt; at < blockAt+8; at++ {
		for _, value := range []byte{0, 1, 0xff} {
			changed := slices.Clone(sound)
			changed[at] = value
			f.Add(changed)
		}
	}
	f.Fuzz(func(t *testing.T, frame []byte) {
		if len(frame) < PrefixSize {
			return
		}
		frame = slices.Clone(frame)
		wire.PutHeader(frame, wire.Header{Items: 1}) // a receiver reads as much as the length says
		plain, err := expand(frame)
		switch {
		case len(plain) > len(frame)+plainMax:
			t.Errorf("%d bytes took %d of memory", len(frame), len(plain))
		case err != nil && !errors.Is(err, ErrDamaged):
			t.Errorf("the error is not ErrDamaged: %v", err)
		}
	})
}
