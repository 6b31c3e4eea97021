package record

import (
	"bytes"
	"encoding/binary"
	"errors"
	"testing"

	"pgregory.net/rapid"
)

func TestEntriesRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		part := rapid.OneOf(rapid.SliceOfN(rapid.Byte(), 0, 5), rapid.SliceOfN(rapid.Byte(), 120, 140), rapid.Just(make([]byte, 1<<14-1)), rapid.Just(make([]byte, 1<<14)))
		var packed []byte
		var want [][2][]byte
		for range rapid.IntRange(0, 5).Draw(t, "entries") {
			key, value := part.Draw(t, "key"), part.Draw(t, "value")
			before := len(packed)
			packed = AppendEntry(packed, key, value)
			if size := EntrySize(key, value); size != len(packed)-before {
				t.Fatalf("an entry of %d and %d bytes has %d, not %d", len(key), len(value), len(packed)-before, size)
			}
			want = append(want, [2][]byte{key, value})
		}
		rest := packed
		for _, w := range want {
			key, value, next, err := NextEntry(rest)
			if err != nil || !bytes.Equal(key, w[0]) || !bytes.Equal(value, w[1]) {
				t.Fatalf("got %x, %x (%v), want %x", key, value, err, w)
			}
			rest = next
		}
		if len(rest) != 0 {
			t.Fatalf("%d bytes are left", len(rest))
		}
	})
}

func TestEntriesThatAreCutOff(t *testing.T) {
	whole := AppendEntry(nil, []byte("key"), []byte("value"))
	for n := range whole {
		if _, _, _, err := NextEntry(whole[:n]); !errors.Is(err, ErrCorrupt) {
			t.Errorf("the first %d bytes of an entry: %v", n, err)
		}
	}
	if _, _, _, err := NextEntry([]byte{0x80, 0x00, 0x00}); !errors.Is(err, ErrCorrupt) {
		t.Errorf("a length written longer than needed: %v", err)
	}
}

// TestTakeUvarintIsTheStandardOne: takeUvarint reads what package binary reads, whatever follows the
// number, and refuses all but the shortest form.
func TestTakeUvarintIsTheStandardOne(t *testing.T) {
	anyByte := rapid.OneOf(rapid.Byte(), rapid.SampledFrom([]byte{0, 1, 0x7f}))
	continued := rapid.OneOf(rapid.ByteMin(0x80), rapid.Just[byte](0xff))
	rapid.Check(t, func(t *rapid.T) {
		for length := range binary.MaxVarintLen64 + 2 {
			b := rapid.SliceOfN(continued, length, length).Draw(t, "start")
			b = append(b, rapid.SliceOfN(anyByte, 0, 12).Draw(t, "rest")...)
			want, n := binary.Uvarint(b)
			valid := n == len(binary.AppendUvarint(nil, want))
			got, rest, err := takeUvarint(b)
			if (err == nil) != valid || valid && (got != want || !bytes.Equal(rest, b[n:])) {
				t.Fatalf("%x gives %d and %x (%v), want %d in %d bytes (valid: %v)", b, got, rest, err, want, n, valid)
			}
		}
	})
}
