package replica

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/test/crashfs"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

// storedOf counts the keys of a table, whether the catalog has it or not, and its leaves.
func (f *fixture) storedOf(t *testing.T, table uint32) (keys, leaves int) {
	t.Helper()
	lower, upper := record.AppendSpacePrefix(nil, table, 0), record.AppendSpacePrefix(nil, table+1, 0)
	c, err := f.engine.Cursor(lower, upper)
	if err != nil {
		t.Fatal(err)
	}
	for ok := c.Seek(lower); ok; ok = c.Next() {
		keys++
	}
	if err := c.Close(); err != nil {
		t.Fatal(err)
	}
	all, err := f.Leaves.All(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, l := range all {
		if l.Table == table {
			leaves++
		}
	}
	return keys, leaves
}

// fill writes rows and a head to kit.Rows.ID, and a row to kit.Days.ID.
func (f *fixture) fill(t *testing.T) {
	t.Helper()
	entries := [][]byte{dayEntry("p", 1)}
	for i := range 50 {
		entries = append(entries, entry(fmt.Sprint("p", i), 1))
	}
	head := record.Head{Deletion: record.Deletion{Timestamp: 1, Seconds: 1}}
	f.mustApply(t, group(bytes.Join(entries, nil), record.AppendEntry(nil, kit.Rows.HeadKey("p1"), head.Append(nil))))
}

// TestDroppedTable: the rows of a table go, and all that is known of them, once a version
// names it as dropped, which may be long ago; that one does not have it is not enough.
func TestDroppedTable(t *testing.T) {
	f := start(t, 3, nil)
	f.fill(t)
	days, daysLeaves := f.storedOf(t, kit.Days.ID)
	keys, leaves := f.storedOf(t, kit.Rows.ID)
	if err := f.Adopt(t.Context(), kit.Cluster(t, kit.Members(1), 1, kit.Days).At(2).View()); err != nil {
		t.Fatal(err)
	}
	if k, l := f.storedOf(t, kit.Rows.ID); k != keys || l != leaves || k != 51 {
		t.Errorf("%d keys of %d, %d leaves of %d are left of a table that nobody has dropped", k, keys, l, leaves)
	}
	for range 2 {
		if err := f.Adopt(t.Context(), f.first.At(8).Drop(kit.Rows).View()); err != nil {
			t.Fatal(err)
		}
	}
	if k, l := f.storedOf(t, kit.Rows.ID); k > 0 || l > 0 {
		t.Errorf("%d keys and %d leaves of a dropped table", k, l)
	}
	if k, l := f.storedOf(t, kit.Days.ID); k != days || l != daysLeaves || k == 0 {
		t.Errorf("%d keys of %d, %d leaves of %d are left of another table", k, days, l, daysLeaves)
	}
	if got := testutil.ToFloat64(f.metrics.droppedTables); got != 1 {
		t.Errorf("%v tables", got)
	}
	late := group(entry("p", 1))
	late.Version = 9
	if v := f.apply(t, late); v.Code != wire.UnknownTable {
		t.Errorf("a late row: %+v", v)
	}
}

// TestDropAndCrash: whatever a crash leaves of the removal, what is left can be found, and
// goes when the node is back.
func TestDropAndCrash(t *testing.T) {
	undone := 0
	for seed := range uint64(12) {
		rng := rand.New(rand.NewPCG(seed, 3))
		fs := crashfs.New()
		f := newFixture(t, fs, 3, nil)
		f.fill(t)
		if err := f.Adopt(t.Context(), f.first.Drop(kit.Rows).View()); err != nil {
			t.Fatal(err)
		}
		clone := fs.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: rng.IntN(101), RNG: rng})
		f.stop(t)
		f = newFixture(t, clone, 2, nil)
		if k, _ := f.storedOf(t, kit.Rows.ID); k > 0 {
			undone++
		}
		if err := f.Adopt(t.Context(), f.first.Drop(kit.Rows).View()); err != nil {
			t.Fatal(err)
		}
		if k, l := f.storedOf(t, kit.Rows.ID); k > 0 || l > 0 {
			t.Errorf("seed %d: %d keys, %d leaves are left", seed, k, l)
		}
		f.stop(t)
	}
	if undone == 0 {
		t.Error("no crash has undone anything")
	}
}
