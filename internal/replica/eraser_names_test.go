package replica

import (
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"pgregory.net/rapid"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

// checkStoredNames holds pages of StoredNames against all keys of the table.
func (h *history) checkStoredNames(t *rapid.T) {
	const prefix, pageSize = "a", 2
	var got []string
	for after := []byte(nil); ; {
		page, err := h.f.Eraser.StoredNames(h.f.ctx, kit.Days.ID, []byte(prefix), after, pageSize)
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range page {
			got, after = append(got, string(name)), name
		}
		if len(page) < pageSize {
			break
		}
	}
	if !slices.IsSorted(got) || slices.ContainsFunc(got, func(name string) bool { return !strings.HasPrefix(name, prefix) }) {
		t.Fatalf("the stored names are %q", got)
	}
	h.f.walk(t, record.AppendSpacePrefix(nil, kit.Days.ID, 0), record.AppendSpacePrefix(nil, kit.Days.ID+1, 0), func(key []byte) {
		k, _ := record.ParseKey(key)
		if name := string(k.Partition); strings.HasPrefix(name, prefix) && !slices.Contains(got, name) {
			t.Fatalf("%q has a key in space %d, and is not among %q", name, k.Space, got)
		}
	})
}

func TestUndeleted(t *testing.T) {
	f := newFixture(t, vfs.NewMem(), 1, nil)
	defer f.stop(t)
	f.mustApply(t, group(kit.Days.Entry("p", 1, 10, "v")))
	f.mustApply(t, group(kit.Days.Entry("p", 2, 30, "v")))
	f.mustApply(t, group(kit.Days.HeadEntry("p", record.Head{Deletion: record.Deletion{Timestamp: 20, Seconds: 20}})))
	for until, want := range map[hlc.Timestamp]bool{5: false, 20: false, 30: true} {
		if got, err := f.Eraser.Undeleted(t.Context(), kit.Days.ID, []byte("p"), until); got != want || err != nil {
			t.Errorf("up to %d: %v, %v", until, got, err)
		}
	}
}
