package record

import (
	"bytes"
	"testing"

	"pgregory.net/rapid"
)

// TestPiecesMakeTheWhole, also if it is written to after each: those writes arrive by themselves.
func TestPiecesMakeTheWhole(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		space := rapid.SampledFrom([]Space{SpaceHeads, SpaceRows}).Draw(t, "space")
		gen := func() []byte {
			if space == SpaceHeads {
				return new(genHead(t, "head")).Append(nil)
			}
			return new(genRow(t, "row")).Append(nil)
		}
		whole, most := mergeAll(space, gen(), gen()), rapid.IntRange(1, 3*partBytes).Draw(t, "most")
		if pieces, err := Pieces(space, whole, most); err != nil || !bytes.Equal(mergeAll(space, pieces...), whole) {
			t.Fatalf("%x in pieces is %x: %v", whole, pieces, err)
		}
		var arrived [][]byte
		for from := []byte(nil); arrived == nil || from != nil; {
			piece, next, err := Piece(space, whole, from, most)
			if err != nil || next != nil && bytes.Compare(next, from) <= 0 {
				t.Fatalf("after %x comes %x: %v", from, next, err)
			}
			if arrived, from = append(arrived, piece), next; rapid.Bool().Draw(t, "written") {
				write := gen()
				whole, arrived = mergeAll(space, whole, write), append(arrived, write)
			}
		}
		if got := mergeAll(space, arrived...); !bytes.Equal(got, whole) {
			t.Fatalf("got %x, want %x", got, whole)
		}
	})
}
