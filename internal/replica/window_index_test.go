package replica

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/replica/names"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

var sparseDays = []int{3, 100, 101, 363}

// startYear stores a row of the partition "sparse" on sparseDays, and a row of a partition in the
// same token range on each of 365 days.
func startYear(t *testing.T) *fixture {
	f := start(t, 1, nil)
	f.writeYear(t)
	return f
}

func (f *fixture) writeYear(t *testing.T) {
	daily := partitionIn(func(id token.RangeID) bool { return id == token.Of([]byte("sparse")).Range() })
	var entries [][]byte
	for day := 1; day <= 365; day++ {
		entries = append(entries, dayEntry(daily, day))
	}
	f.mustApply(t, group(entries...))
	live := record.Live(10, 0, 0)
	tailed := record.Row{Liveness: live, Cells: []record.Cell{record.PlaceCell(nil, 10, live)}}
	for _, day := range sparseDays {
		f.mustApply(t, group(record.AppendEntry(nil, kit.Days.Key("sparse", day), tailed.Append(nil))))
	}
}

func TestReadsSkipEmptyWindows(t *testing.T) {
	f := startYear(t)
	shape := kit.Days.Shape()
	for _, c := range []struct {
		from, before int
		reverse      bool
		want         []int
	}{
		{1, 366, false, sparseDays}, // the index is asked just before the first row
		{1, 366, true, []int{363, 101, 100, 3}},
		{3, 363, true, []int{101, 100, 3}},
		{4, 364, false, []int{100, 101, 363}},
		{102, 363, false, nil},
	} {
		var out storage.Slice
		err := f.engine.Slice(t.Context(), &storage.SliceRequest{
			Shape: &shape, Token: token.Of([]byte("sparse")), Partition: []byte("sparse"), Index: f.Directory,
			Start: kit.Days.Suffix(c.from), End: kit.Days.Suffix(c.before), Reverse: c.reverse, MaxRows: 100, MaxBytes: 1 << 20,
		}, &out)
		var days []int
		for rest := out.Rows; len(rest) > 0; {
			var suffix []byte
			suffix, _, rest, _ = record.NextEntry(rest)
			window, _ := shape.WindowOf(suffix)
			days = append(days, int(shape.WindowStart(window).Sub(kit.Day(0))/(24*time.Hour)))
		}
		if err != nil || !slices.Equal(days, c.want) || out.Looked > 12 {
			t.Errorf("%+v: got the days %v with %d looks: %v", c, days, out.Looked, err)
		}
	}
}

func TestTailsSkipEmptyWindows(t *testing.T) {
	f := startYear(t)
	shape := kit.Days.Shape()
	for _, page := range []int{1, 100} {
		q := storage.ChangesRequest{
			Shape: &shape, Partition: []byte("sparse"), Index: f.Directory, To: 20, MaxRows: page, MaxBytes: 1 << 20, MaxLooked: 1000,
			HasHeads: func(token.RangeID) bool { return false },
			Take:     func([]byte, []byte, int64) {},
		}
		rows := 0
		for more := true; more; {
			a, err := f.engine.Changes(t.Context(), &q)
			if err != nil || a.Looked > 12 {
				t.Fatalf("pages of %d: %d looks: %v", page, a.Looked, err)
			}
			rows += a.Rows
			q.From, more = a.Last, a.More
		}
		if rows != len(sparseDays) {
			t.Errorf("pages of %d: %d rows, want %d", page, rows, len(sparseDays))
		}
	}
}

func TestReadsDistrustAnIncompleteIndex(t *testing.T) {
	f := startYear(t)
	if err := f.Leaves.stage(t.Context(), 0, func(b *storage.Batch, _ *leafTracker) { b.DeleteRange(names.AllBounds()) }); err != nil {
		t.Fatal(err)
	}
	check := func(when string) {
		t.Helper()
		a := f.Read(t.Context(), peer, &wire.ReadRequest{Version: 1, Table: kit.Days.ID, Partition: []byte("sparse")})
		if a.Live != len(sparseDays) {
			t.Errorf("%s: %d rows, want %d: %v", when, a.Live, len(sparseDays), a.Verdict.Err())
		}
	}
	if err := f.Directory.Forget(t.Context()); err != nil {
		t.Fatal(err)
	}
	check("during a rebuild")
	f.Directory.Lose()
	if err := f.Leaves.stage(t.Context(), 0, func(b *storage.Batch, _ *leafTracker) { b.Set([]byte(names.Complete), []byte(names.Verified)) }); err != nil {
		t.Fatal(err)
	}
	f.reloadNames(t)
	check("after a rebuild during which a batch failed")
	f.tidy(t)
	check("after the next rebuild")
}

// expectSparse requires all rows of the partition "sparse", and says whether reads must use the index.
func (f *fixture) expectSparse(t *testing.T, indexed bool) {
	t.Helper()
	rows, trusted := f.count(t, kit.Days.ID, "sparse"), f.Directory.Trusted()
	if rows != len(sparseDays) || trusted != indexed {
		t.Errorf("%d rows, want %d; the index is trusted: %v", rows, len(sparseDays), trusted)
	}
}

// reloadNames reads the state of the index, as a start does.
func (f *fixture) reloadNames(t *testing.T) {
	t.Helper()
	if err := f.Directory.Load(t.Context(), false); err != nil {
		t.Fatal(err)
	}
}

// loseEntries leaves an index that lacks all entries, and that release 0.5 has called complete.
func (f *fixture) loseEntries(t *testing.T) {
	t.Helper()
	err := f.Leaves.stage(t.Context(), 0, func(b *storage.Batch, _ *leafTracker) {
		b.DeleteRange(names.AllBounds())
		b.Set([]byte(names.Complete), nil)
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestIndexOfAnOlderReleaseIsVerified(t *testing.T) {
	f := startYear(t)
	f.loseEntries(t)
	f.reloadNames(t)
	f.expectSparse(t, false)
	f.tidy(t)
	f.reloadNames(t)
	f.expectSparse(t, true)
}

// TestIndexIsVerifiedAfterDamageHasPassed: a disk fails for a while, in the index and in a run. The
// rebuild cannot see the run's rows, and those come back without a write.
func TestIndexIsVerifiedAfterDamageHasPassed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := start(t, 1, nil)
		if err := f.engine.Format.KeepSynopses(nil); err != nil {
			t.Fatal(err)
		}
		f.writeYear(t)
		time.Sleep(time.Minute) // until the rows are sealed
		var gaps []storage.Gap
		for id := range byte(16) {
			run := []byte{0xff, 1, 0, 0, 0, id} // see storage/internal/runs/keys.go
			damage := &storage.Damage{From: run, To: append(slices.Clone(run), 1)}
			gaps = append(gaps, storage.Gap{Stage: storage.Damaged, Damage: damage})
		}
		setGaps := func(to []storage.Gap) {
			if err := f.Quarantine.Change(func([]storage.Gap) []storage.Gap { return to }); err != nil {
				t.Fatal(err)
			}
		}
		setGaps(gaps)
		if rows := f.count(t, kit.Days.ID, "sparse"); rows > 0 {
			t.Fatalf("the damage leaves %d rows visible", rows)
		}
		f.loseEntries(t)
		f.Directory.Lose()
		f.tidy(t)
		setGaps(nil)
		f.expectSparse(t, false)
		f.reloadNames(t)
		f.expectSparse(t, false)
		f.tidy(t)
		f.expectSparse(t, true)
	})
}
