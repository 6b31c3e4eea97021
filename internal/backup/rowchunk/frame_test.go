package rowchunk

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"pgregory.net/rapid"
)

// TestLengthFindsTheEndOfAChunk has values for each kind of block: compressed, raw, and one repeated byte.
func TestLengthFindsTheEndOfAChunk(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var e Encoder
		for range rapid.IntRange(1, 3).Draw(t, "rows") {
			value := make([]byte, rapid.SampledFrom([]int{0, 10, 3 * blockBytes}).Draw(t, "size"))
			if rapid.Bool().Draw(t, "random") {
				_, _ = rand.NewChaCha8([32]byte{}).Read(value)
			}
			e.Add(&Record{Partition: [][]byte{{1}}, Cells: []Cell{{Column: 1, Value: value}}})
		}
		chunk, _ := e.Finish(nil)
		two := bytes.Repeat(chunk, 2)
		if length, ok := Length(two); !ok || length != len(chunk) || NextStart(two[1:]) != len(chunk)-1 {
			t.Fatalf("a chunk of %d bytes has the length %d (%v)", len(chunk), length, ok)
		}
		if _, ok := Length(chunk[:rapid.IntRange(0, len(chunk)-1).Draw(t, "cut")]); ok {
			t.Fatal("a chunk that is cut off has a length")
		}
	})
}
