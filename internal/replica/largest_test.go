package replica

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

var deletedHead = record.Head{Deletion: record.Deletion{Timestamp: 20, Seconds: 1}}

func TestWritesOfEveryTableAreSampled(t *testing.T) {
	f := start(t, 2, nil)
	f.mustApply(t, group(entry("a", 1), entry("a", 2), kit.Rows.HeadEntry("deleted", deletedHead)))
	f.mustApply(t, group(dayEntry("b", 1), kit.Days.HeadEntry("erased", deletedHead)))
	got := map[string]uint32{}
	for _, load := range f.Writes.Loads(0) {
		got[load.Partition] = load.Table
	}
	if want := map[string]uint32{"a": kit.Rows.ID, "deleted": kit.Rows.ID, "b": kit.Days.ID}; !maps.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}

func TestLargestFindsPartitionsThatAreNoLongerWritten(t *testing.T) {
	f := start(t, 2, nil)
	var entries [][]byte
	for i := range 3 * candidatesEach {
		entries = append(entries, entry(fmt.Sprint("small", i), 1))
	}
	for i := range 2000 {
		entries = append(entries, entry("long", i), entry("deleted", i))
	}
	entries = append(entries, kit.Rows.Entry("wide", 1, 10, strings.Repeat("x", 5000)), kit.Rows.HeadEntry("deleted", deletedHead))
	f.mustApply(t, group(entries...))
	f.mustApply(t, group(kit.Days.Entry("stream", 1, 10, strings.Repeat("x", 1000))))
	f.Writes.Forget(kit.Rows.ID, func(string) bool { return true })

	for table, want := range map[uint32][]string{kit.Rows.ID: {"long 2000", "wide 1"}, 0: {"long 2000", "wide 1", "stream 1"}} {
		all, err := f.Largest(t.Context(), table)
		if err != nil {
			t.Fatal(err)
		}
		slices.SortFunc(all, func(a, b wire.Weight) int { return cmp.Compare(b.Bytes, a.Bytes) })
		var got []string
		for _, w := range all {
			if !strings.HasPrefix(string(w.Partition), "small") {
				got = append(got, fmt.Sprint(string(w.Partition), " ", w.Rows))
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("table %d: %q, want %q", table, got, want)
		}
	}
}
