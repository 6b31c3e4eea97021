package schema

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/types"
)

var mergeable = Undo{Now: noon, Window: 24 * time.Hour, Mergeable: true}

func TestLineage(t *testing.T) {
	const first, second = 3, 4
	truncate := mergeable.Truncate("ks", "notes")
	add := func(name string, of *types.Type) Change {
		return AlterTable("ks", "notes", Alteration{Add: []Column{{Name: name, Type: of, Role: Regular}}})
	}
	replace := BringOnline(first, Naming{Replaces: second, Undo: mergeable})
	for _, c := range []struct {
		name    string
		changes []Change
		source  uint32
		refusal string
	}{
		{"truncated", []Change{truncate, add("x", types.Int)}, first, ""},
		{"twice", []Change{truncate, truncate}, first, ""},
		{"replaced", []Change{truncate, replace}, second, ""},
		{"successor dropped and undropped", []Change{truncate, mergeable.DropTable("ks", "notes"), BringOnline(second, Naming{})}, first, ""},
		{"before the upgrade", []Change{aDay.Truncate("ks", "notes")}, first, "before all members ran this release"},
		{"dropped", []Change{mergeable.DropTable("ks", "notes"), CreateTable(notes)}, first, "was dropped"},
		{"successor dropped", []Change{truncate, mergeable.DropTable("ks", "notes"), CreateTable(notes)}, first, "was dropped"},
		{"successor forgotten", []Change{truncate, truncate, Forget(second)}, first, "no longer kept"},
		{"successor renamed", []Change{truncate, truncate, BringOnline(second, Naming{Name: "other"})}, first, "has got another"},
		{"restored", []Change{CreateOffline(*withNotes(t).Tables[2], "backup", noon), BringOnline(second, Naming{Replaces: first, Undo: mergeable})}, first, "restored"},
		{"a column more", []Change{truncate, add("x", types.Int), replace}, second, "the column x, which table 3 lacks"},
		{"one id, two names", []Change{truncate, add("x", types.Int), replace, add("y", types.Int)}, second, "has y int"},
		{"one id, two types", []Change{truncate, add("x", types.Int), replace, add("x", types.Text)}, second, "has x text"},
	} {
		_, err := viewOfOne(t, follows(t, withNotes(t), c.changes...), 99).Lineage(c.source)
		if (err == nil) != (c.refusal == "") || err != nil && !strings.Contains(err.Error(), c.refusal) {
			t.Errorf("%s: %v, want %q", c.name, err, c.refusal)
		}
	}
}

// TestTombstonesAreKept while rows can be merged, and after a merge until the horizon has reached its lease.
func TestTombstonesAreKept(t *testing.T) {
	const old, present = 3, 4
	end := noon.Add(48 * time.Hour)
	kept := func(s Schema, id uint32, horizon time.Time) record.Kept {
		return viewOfOne(t, s, 99).KeptTombstones(id, horizon.Unix())
	}
	s := follows(t, withNotes(t), mergeable.Truncate("ks", "notes"), mergeable.Truncate("dunlin", "events"))
	if kept(s, present, end) != record.KeptAll || kept(s, old, end) != record.KeptNone || kept(s, present+1, end) != record.KeptButPartitions {
		t.Error("the wrong tables keep tombstones")
	}
	if kept(follows(t, s, Forget(old)), present, noon) != record.KeptNone {
		t.Error("tombstones are kept although no merge has begun or can")
	}
	l, _ := viewOfOne(t, s, 99).Lineage(old)
	refuses(t, follows(t, s, Forget(old)), l.Lease(end), "offline tables")
	s = follows(t, s, l.Lease(end), l.Lease(noon))
	if l, _ = viewOfOne(t, s, 99).Lineage(old); !l.LeasedUntil().Equal(end) || !s.Table(old).Offline.Until.Equal(end) {
		t.Errorf("leased until %s: %+v", l.LeasedUntil(), s.Table(old).Offline)
	}
	s = follows(t, s, Forget(old))
	if kept(s, present, end.Add(-time.Second)) != record.KeptAll || kept(s, present, end) != record.KeptNone {
		t.Error("the lease does not decide when tombstones go")
	}
}

// TestMergeHoldsItsTables: the source and the table in between stay until the merge has finished,
// whatever needs room. Later copies do not.
func TestMergeHoldsItsTables(t *testing.T) {
	const source, between, target = 3, 4, 5
	truncate := mergeable.Truncate("ks", "notes")
	s := follows(t, withNotes(t), truncate, truncate)
	end := func(s Schema) time.Time { return s.Table(source).Offline.Until }
	window := end(s)
	l, _ := viewOfOne(t, s, 99).Lineage(source)
	inner, _ := viewOfOne(t, s, 99).Lineage(between)
	s = follows(t, s, l.Lease(noon).Then(l.Hold()), l.Lease(noon).Then(l.Hold()))
	holds := func(s Schema, want ...uint32) {
		t.Helper()
		if got := s.Held(); !slices.Equal(got, want) {
			t.Errorf("tables %v are held, want %v", got, want)
		}
	}
	holds(s, source, between)
	holds(follows(t, s, truncate, truncate, truncate), source, between, target)
	holds(follows(t, s, inner.Hold(), inner.Release()), source, between)
	holds(follows(t, s, inner.Hold(), l.Release()), between)
	holds(follows(t, s, Forget(source)))
	holds(follows(t, s, BringOnline(source, Naming{Name: "other"})))
	refuses(t, s, GiveUp(source), "no merge needs")
	refuses(t, s, GiveUp(between), "no merge needs")

	if got := end(follows(t, s, l.Release())); !got.Equal(window) {
		t.Errorf("after the merge the undo window ends at %s, want %s", got, window)
	}
	late := window.Add(time.Hour)
	if got := end(follows(t, s, l.Lease(late), l.Release())); !got.Equal(late) {
		t.Errorf("after a late merge the undo window ends at %s, want the lease's end %s", got, late)
	}

	for len(s.Tables) < TablesMax {
		filler := *s.Table(target)
		filler.ID, filler.FirstID, filler.Name = s.NextTable, 0, fmt.Sprint("t", s.NextTable)
		s.Tables = append(s.Tables, &filler)
		s.NextTable++
	}
	another := notes
	another.Name = "another"
	refuses(t, s, CreateTable(another), "unfinished merge")
	refuses(t, s, truncate, "unfinished merge")
	if s = follows(t, s, l.Release(), CreateTable(another)); s.Table(source) != nil {
		t.Error("a merged table does not give way")
	}
}
