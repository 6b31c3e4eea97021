package replica

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/storage"
)

// TestRepeatedWritesCountOnce: a replica that gets a write and its hint ends with the sums of one that
// has got only the write, whether its rows are sealed by then or not.
func TestRepeatedWritesCountOnce(t *testing.T) {
	for _, wait := range []time.Duration{3 * time.Second, time.Minute} {
		synctest.Test(t, func(t *testing.T) {
			f := withClock(t)
			var rows [][]byte
			for number := range 100 {
				rows = append(rows, kit.Days.Entry("p", number, 10, "a value that is long enough for a seal"))
			}
			write := group(rows...)
			write.Born = hlc.FromTime(time.Now())
			f.mustApply(t, write)
			sum := f.sum(t)
			time.Sleep(wait)
			if sealed := f.engine.Sealed.Bytes() > 0; sealed != (wait == time.Minute) {
				t.Fatalf("after %s, sealed is %v", wait, sealed)
			}

			f.mustApply(t, write)
			if repeated := testutil.ToFloat64(f.metrics.repeatedRows); f.sum(t) != sum || repeated != 100 {
				t.Errorf("after %s: %v rows were left out, and the sum has gone from %x to %x", wait, repeated, sum, f.sum(t))
			}
		})
	}
}

// TestLateWritesAreStored: only the very same bytes make a repeat.
func TestLateWritesAreStored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := withClock(t)
		born := hlc.FromTime(time.Now())
		time.Sleep(time.Minute)
		for i, rows := range [][][]byte{
			{entry("p", 1)},
			{entry("p", 1), entry("p", 2)},
			{kit.Rows.Entry("p", 1, 11, "newer")},
			{kit.Rows.Entry("p", 1, 9, "older")}, // it changes no row, but the other replicas have counted it
		} {
			sum, applied := f.sum(t), testutil.ToFloat64(f.metrics.appliedRows)
			hint := group(rows...)
			hint.Born = born
			f.mustApply(t, hint)
			if more := testutil.ToFloat64(f.metrics.appliedRows) - applied; more != 1 || f.sum(t) == sum {
				t.Errorf("hint %d: %v rows were applied, and the sum has gone from %x to %x", i, more, sum, f.sum(t))
			}
		}
		if rows := f.count(t, kit.Rows.ID, "p"); rows != 2 {
			t.Errorf("%d rows are stored", rows)
		}
	})
}

// TestHintsOfADowntimeAreNotLookedUp: repair overtakes those hints, so their lookups would hold up new writes.
func TestHintsOfADowntimeAreNotLookedUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hint := group(entry("p", 1))
		hint.Born = hlc.FromTime(time.Now())
		time.Sleep(time.Minute)
		f := withClock(t)
		time.Sleep(time.Hour)
		f.mustApply(t, hint)
		f.mustApply(t, hint)
		if repeated := testutil.ToFloat64(f.metrics.repeatedRows); repeated != 0 {
			t.Errorf("%v rows were found by a lookup", repeated)
		}
		if rows := f.count(t, kit.Rows.ID, "p"); rows != 1 {
			t.Errorf("%d rows are stored", rows)
		}
		if !f.reading(t).Behind {
			t.Error("the replica does not say that it is behind")
		}
	})
}

// TestHintsForDamagedRangesAreStored: the copy that the replica can still read may be dropped with a damaged block.
func TestHintsForDamagedRangesAreStored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := withClock(t)
		write := group(entry("p", 1))
		write.Born = hlc.FromTime(time.Now())
		f.mustApply(t, write)
		time.Sleep(3 * time.Second)
		f.addGap(t, gap(storage.Met, rowsLeaf("p")))
		f.mustApply(t, write)
		if applied := testutil.ToFloat64(f.metrics.appliedRows); applied != 2 {
			t.Errorf("%v of 2 rows were applied", applied)
		}
	})
}

func TestLateWritesShowInReadings(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := withClock(t)
		write := group(entry("p", 1))
		write.Born = hlc.FromTime(time.Now())
		f.mustApply(t, write)
		inTime := f.reading(t).Behind
		time.Sleep(3 * time.Second)
		f.mustApply(t, write)
		late := f.reading(t).Behind
		time.Sleep(time.Minute)
		if later := f.reading(t).Behind; inTime || !late || later {
			t.Errorf("behind: %v after a write, %v after a hint, %v a minute later", inTime, late, later)
		}
	})
}

// withClock is a fixture that can tell a write's age, and seals its rows.
func withClock(t *testing.T) *fixture {
	first := kit.Cluster(t, kit.Members(1), 1, kit.Rows, kit.Days)
	view := first.View()
	k := &keeper{fs: vfs.NewMem(), view: view}
	k.start(t, 0)
	t.Cleanup(func() { k.stop(t) })
	if err := k.engine.Format.KeepSynopses(nil); err != nil {
		t.Fatal(err)
	}
	return &fixture{Replica: k.Replica, engine: k.engine, first: first}
}

// sum is that of all writes to the range of partition p.
func (f *fixture) sum(t *testing.T) uint64 {
	t.Helper()
	q := f.query()
	q.Cut = time.Now().Unix()
	all, err := f.Sums.Read(t.Context(), peer, q)
	if err != nil {
		t.Fatal(err)
	}
	return all[0].Sum
}
