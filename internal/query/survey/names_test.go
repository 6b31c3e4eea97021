package survey

import (
	"bytes"
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// TestMergedPagesMissNoName: members may cut their pages at different names.
func TestMergedPagesMissNoName(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		stored := rapid.SliceOfN(rapid.SliceOfDistinct(rapid.ByteRange(1, 30), rapid.ID), 1, 4).Draw(t, "names of members")
		most := rapid.IntRange(1, 6).Draw(t, "page size")
		want := map[byte]bool{}
		for _, name := range slices.Concat(stored...) {
			want[name] = true
		}
		var got []byte
		for after, more := byte(0), true; more; {
			var pages []NamePage
			for _, names := range stored {
				var page NamePage
				size := rapid.IntRange(1, most).Draw(t, "size of a member's page")
				for _, name := range slices.Sorted(slices.Values(names)) {
					if name > after && !page.More {
						page.Names = append(page.Names, []byte{name})
						page.More = len(page.Names) == size
					}
				}
				pages = append(pages, page)
			}
			merged := mergePages(pages, most)
			if len(merged.Names) > most {
				t.Fatalf("a page has %d names", len(merged.Names))
			}
			got = append(got, bytes.Join(merged.Names, nil)...)
			if more = merged.More; more {
				after = got[len(got)-1]
			}
		}
		if !slices.Equal(got, slices.Sorted(maps.Keys(want))) {
			t.Fatalf("listed %v", got)
		}
	})
}
