package replica

import (
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

// TestDropHidden drops only what a tombstone hides, and keeps that tombstone.
func TestDropHidden(t *testing.T) {
	const deletedAt = 20
	f := newFixture(t, vfs.NewMem(), 2, nil)
	defer f.stop(t)
	old, between, later := kit.Days.Key("p", 1), kit.Days.Key("p", 2), kit.Days.Key("p", 3)
	f.write(t, old, kit.Fragment(deletedAt-10, "old"))
	f.write(t, between, kit.Fragment(deletedAt+10, "between"))
	f.write(t, later, kit.Fragment(deletedAt+30, "later"))
	left := func() bool {
		t.Helper()
		left, _, err := f.Eraser.DropHidden(t.Context(), kit.Days.ID, []byte("p"), deletedAt)
		if err != nil {
			t.Fatal(err)
		}
		return left
	}
	if !left() || f.stored(t, old) == nil {
		t.Fatal("without a tombstone, the old row is dropped or overlooked")
	}

	f.mustApply(t, group(kit.Days.HeadEntry("p", record.Head{Deletion: record.Deletion{Timestamp: deletedAt, Seconds: 1}})))
	if left() || f.stored(t, old) != nil {
		t.Error("the hidden row is still there")
	}
	// A time after the deletion, as from a mistyped --at, deletes nothing either.
	if left, _, err := f.Eraser.DropHidden(t.Context(), kit.Days.ID, []byte("p"), deletedAt+20); !left || err != nil {
		t.Errorf("the row between the two times is overlooked: %v", err)
	}
	for _, key := range [][]byte{between, later, kit.Days.HeadKey("p")} {
		if f.stored(t, key) == nil {
			t.Errorf("%q is gone", key)
		}
	}
}
