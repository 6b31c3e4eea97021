package varint_test

import (
	"bytes"
	"encoding/binary"
	"math"
	"math/rand/v2"
	"testing"

	"github.com/dunlindb/dunlin/internal/format/varint"
)

// drawNumber favors the numbers at which the length of the encoding changes.
func drawNumber(r *rand.Rand) uint64 {
	if r.IntN(2) == 0 {
		return 1<<r.IntN(65) - r.Uint64N(2)
	}
	return r.Uint64() >> r.IntN(64)
}

// field is an encoded value, and a read that reports whether it has returned that value, or zero.
type field struct {
	encoded []byte
	read    func(*varint.Reader) (right, zero bool)
}

func fieldOf[T comparable](encoded []byte, want T, read func(*varint.Reader) T) field {
	return field{encoded, func(in *varint.Reader) (right, zero bool) {
		got := read(in)
		return got == want, got == *new(T)
	}}
}

func drawField(r *rand.Rand) field {
	n := drawNumber(r)
	text := bytes.Repeat([]byte{byte(n)}, 1+r.IntN(200))
	switch r.IntN(6) {
	case 0:
		return fieldOf([]byte{byte(n)}, byte(n), (*varint.Reader).Byte)
	case 1:
		return fieldOf(binary.AppendUvarint(nil, n), n, (*varint.Reader).Uvarint)
	case 2:
		return fieldOf(binary.AppendVarint(nil, int64(n)), int64(n), (*varint.Reader).Varint)
	case 3:
		count := int(n & math.MaxInt)
		return fieldOf(binary.AppendUvarint(nil, uint64(count)), count, func(in *varint.Reader) int { return in.Count(count) })
	case 4:
		return fieldOf(text, string(text), func(in *varint.Reader) string { return string(in.Take(uint64(len(text)))) })
	}
	sized := append(binary.AppendUvarint(nil, uint64(len(text))), text...)
	return fieldOf(sized, string(text), func(in *varint.Reader) string { return string(in.Bytes()) })
}

func TestFieldsAreReadUntilOneIsCutOff(t *testing.T) {
	for seed := range uint64(5000) {
		r := rand.New(rand.NewPCG(seed, 1))
		var fields []field
		var encoded []byte
		for range 1 + r.IntN(8) {
			f := drawField(r)
			fields = append(fields, f)
			encoded = append(encoded, f.encoded...)
		}
		for _, size := range []int{len(encoded), r.IntN(len(encoded))} {
			in, left := varint.NewReader(encoded[:size]), size
			for i, f := range fields {
				right, zero := f.read(&in)
				left -= len(f.encoded)
				sound := right && !in.Failed() && in.Len() == left && bytes.Equal(in.Rest(), encoded[size-left:size])
				if left < 0 {
					sound = zero && in.Failed() && in.Len() == 0
				}
				if !sound || in.Done() != (left == 0) {
					t.Fatalf("seed %d: field %d of %x leaves %+v", seed, i, encoded[:size], in)
				}
			}
		}
	}
}

func TestOnlyTheShortestFormWithinTheLimitIsRead(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	accepted, padded := 0, 0
	for range 50_000 {
		var encoded []byte
		for range r.IntN(12) {
			encoded = append(encoded, []byte{0x80, 0xff, 0x80 | byte(r.Uint32())}[r.IntN(3)])
		}
		encoded = append(encoded, []byte{0, 1, 2, byte(r.Uint32())}[r.IntN(4)])
		want, size := binary.Uvarint(encoded)
		limit := []uint64{math.MaxUint64, want, want - 1, drawNumber(r)}[r.IntN(4)]
		shortest := bytes.Equal(encoded, binary.AppendUvarint(nil, want))
		valid := shortest && want <= limit
		switch {
		case valid:
			accepted++
		case size > 0 && !shortest:
			padded++
		}
		if !valid {
			want = 0
		}
		in := varint.NewReader(encoded)
		if got := in.UpTo(limit); got != want || in.Done() != valid || in.Failed() == valid {
			t.Fatalf("%x up to %d is read as %d, and leaves %+v", encoded, limit, got, in)
		}
	}
	if accepted < 1000 || padded < 1000 {
		t.Fatalf("only %d numbers were valid, and %d padded", accepted, padded)
	}
}

func TestAFailureLasts(t *testing.T) {
	for name, fail := range map[string]func(*varint.Reader){
		"Fail":          (*varint.Reader).Fail,
		"a large count": func(in *varint.Reader) { in.Count(0) },
		"a huge length": func(in *varint.Reader) { in.Take(math.MaxUint64) },
	} {
		in := varint.NewReader([]byte{1, 1, 1, 1, 1})
		fail(&in)
		if in.Byte() != 0 || in.Uvarint() != 0 || in.Bytes() != nil || !in.Failed() || in.Done() {
			t.Errorf("the reader reads on after %s", name)
		}
	}
}

func TestAnAppendLeavesTheInputAlone(t *testing.T) {
	in := varint.NewReader([]byte{1, 'a', 'b'})
	if longer := append(in.Bytes(), 'x'); string(longer) != "ax" || in.Byte() != 'b' {
		t.Error("an append to a byte string has overwritten the next byte")
	}
}
