package replica

import (
	"math"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/storage"
)

// TestOtherWindows has exactly the windows that are not listed, and nothing else of the table.
func TestOtherWindows(t *testing.T) {
	const table = 7
	window := rapid.SampledFrom([]uint32{0, 1, 2, 255, 256, 257, 3000, math.MaxUint32 - 1, math.MaxUint32})
	rapid.Check(t, func(t *rapid.T) {
		listed := slices.Compact(slices.Sorted(slices.Values(rapid.SliceOf(window).Draw(t, "listed"))))
		covered := func(key []byte) bool {
			return slices.ContainsFunc(otherWindows(table, listed), func(s storage.Span) bool { return s.Meets(spanOfKey(key)) })
		}
		w := window.Draw(t, "window")
		if key := append(record.AppendWindowPrefix(nil, table, w), rapid.Byte().Draw(t, "token")); covered(key) == slices.Contains(listed, w) {
			t.Fatalf("window %d is covered: %t", w, covered(key))
		}
		for _, space := range []record.Space{record.SpaceHeads, record.SpacePaxos} {
			if covered(append(record.AppendSpacePrefix(nil, table, space), 0)) {
				t.Fatalf("space %d is covered", space)
			}
		}
	})
}
