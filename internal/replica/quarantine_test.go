package replica

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/replica/quarantine"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

func (f *fixture) readCode(t *testing.T, partition string) wire.Code {
	t.Helper()
	return f.Read(t.Context(), peer, &wire.ReadRequest{Version: 1, Table: kit.Rows.ID, Partition: []byte(partition)}).Verdict.Code
}

// gap is a leaf's span from one partition's rows to another's, whichever comes first.
func gap(stage storage.Stage, l record.Leaf) storage.Gap {
	lower, upper := l.Bounds()
	return storage.Gap{Span: storage.Span{Lower: lower, Upper: upper}, Stage: stage, Leaf: l, Ranges: []token.RangeID{l.Range}}
}

func (f *fixture) addGap(t *testing.T, g storage.Gap) storage.Gap {
	t.Helper()
	if err := f.Quarantine.Change(func(gaps []storage.Gap) []storage.Gap { return append(gaps, g) }); err != nil {
		t.Fatal(err)
	}
	all := f.Quarantine.All()
	for i := range all {
		if string(all[i].Lower) == string(g.Lower) && all[i].Stage == g.Stage {
			return all[i]
		}
	}
	t.Fatal("the gap is not there")
	return g
}

// TestQuarantine: what comes by a gap is refused, also after a restart, and nothing else;
// writes are taken. Errors that are of no data change nothing, and rows that cannot be
// decoded leave the others of their range alone.
func TestQuarantine(t *testing.T) {
	fs := vfs.NewMem()
	f := newFixture(t, fs, 2, nil)
	bad := token.Of([]byte("bad")).Range()
	strange := partitionIn(func(id token.RangeID) bool { return id != bad })
	for _, p := range []string{"bad", strange, "good"} {
		f.mustApply(t, group(entry(p, 1), dayEntry(p, 3)))
	}
	f.Quarantine.Note(bad, fmt.Errorf("some disk: %w", context.Canceled))
	if len(f.Quarantine.All()) > 0 {
		t.Error("an error that is of no data has an effect")
	}
	f.Quarantine.Note(token.Of([]byte(strange)).Range(), fmt.Errorf("a row: %w", record.ErrPoison))
	f.addGap(t, gap(storage.Dropped, rowsLeaf("bad")))
	check := func(f *fixture, when string, want wire.Code) {
		t.Helper()
		for p, want := range map[string]wire.Code{"bad": want, strange: wire.OK, "good": wire.OK} {
			if got := f.readCode(t, p); got != want {
				t.Errorf("%s: reading %s: %v", when, p, got)
			}
		}
		for table, want := range map[uint32]wire.Code{kit.Rows.ID: want, kit.Days.ID: wire.OK} {
			read := &wire.ReadRequest{Version: 1, Table: table, Partition: []byte("bad")}
			if a := f.Read(t.Context(), peer, read); a.Verdict.Code != want {
				t.Errorf("%s: a read of table %d: %v", when, table, a.Verdict)
			}
		}
		if f.Quarantine.Has(bad) != (want != wire.OK) {
			t.Errorf("%s: Has says otherwise", when)
		}
		f.mustApply(t, group(entry("bad", 2)))
	}
	check(f, "before", wire.Failed)
	f.stop(t)
	f = newFixture(t, fs, 2, nil)
	defer func() { f.stop(t) }()
	check(f, "after", wire.Failed)
	if err := f.Quarantine.Filled(f.Quarantine.All()[0]); err != nil {
		t.Fatal(err)
	}
	check(f, "in the end", wire.OK)
	if got := f.count(t, kit.Rows.ID, "bad"); got != 2 || len(f.Quarantine.All()) > 0 {
		t.Errorf("%d rows, gaps %+v", got, f.Quarantine.All())
	}
}

// TestDrop: what can be read by now is not dropped. What was about to be dropped is, also
// after a crash, when nothing tells any more whether it has gone; it is a gap until it is
// filled, and no leaf of it is called clean.
func TestDrop(t *testing.T) {
	f := start(t, 2, nil)
	id := token.Of([]byte("bad")).Range()
	next := partitionIn(func(other token.RangeID) bool { return other == id+1 || other+1 == id })
	for _, p := range []string{"bad", next, "good"} {
		f.mustApply(t, group(entry(p, 1), dayEntry(p, 3)))
	}
	if !f.clean(t, rowsLeaf("bad"), nil) {
		t.Fatal("the leaf is not clean")
	}
	if dropped, err := f.Quarantine.Drop(t.Context(), f.addGap(t, gap(storage.Damaged, rowsLeaf("bad")))); err != nil || dropped || len(f.Quarantine.All()) > 0 {
		t.Fatalf("dropped %v, %v; gaps %+v", dropped, err, f.Quarantine.All())
	}
	if got := f.count(t, kit.Rows.ID, "bad"); got != 1 {
		t.Fatalf("%d rows are left of what could be read", got)
	}
	if dropped, err := f.Quarantine.Drop(t.Context(), f.addGap(t, gap(storage.Dropping, rowsLeaf("bad")))); err != nil || !dropped {
		t.Fatalf("dropped %v, %v", dropped, err)
	}
	gaps := f.Quarantine.All()
	if len(gaps) != 1 || gaps[0].Stage != storage.Dropped || gaps[0].Leaf != rowsLeaf("bad") {
		t.Fatalf("gaps %+v", gaps)
	}
	if s := f.leafStates(t, id)[rowsLeaf("bad")]; s.Clean {
		t.Error("the leaf is called clean")
	}
	f.mustApply(t, group(entry("bad", 2)))
	if err := f.Quarantine.Filled(gaps[0]); err != nil {
		t.Fatal(err)
	}
	for _, p := range []string{"bad", next, "good"} {
		if rows, days := f.count(t, kit.Rows.ID, p), f.count(t, kit.Days.ID, p); rows != 1 || days != 1 {
			t.Errorf("%d rows and %d days of %s", rows, days, p)
		}
	}
}

// TestQuarantineIsLoggedOnce for a range and a kind of trouble, however many reads fail, and again
// after it has ended.
func TestQuarantineIsLoggedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs := vfs.NewMem()
		x := newIndexed(t, newFixture(t, fs, 1, nil), kit.Rows)
		defer x.stop(t)
		x.create()
		x.settle()
		x.damageAnEntry(t, fs)
		damage, ok := errors.AsType[*storage.CorruptError](quarantine.ReadAll(x.engine, x.keys()))
		if !ok {
			t.Fatal("the damage was not met")
		}
		var log strings.Builder
		*x.env.Logger = *slog.New(slog.NewTextHandler(&log, nil))
		id := token.Of([]byte("bad")).Range()
		for round := 1; round <= 2; round++ {
			for n := range 5 {
				damage.At = kit.Rows.Key("bad", n)
				x.reads.failure("read", kit.Rows.ID, id, damage)
				x.reads.failure("read", kit.Rows.ID, id, record.ErrPoison)
			}
			for _, text := range []string{"refused to serve", "undecodable=false", "undecodable=true"} {
				if n := strings.Count(log.String(), text); n != round {
					t.Errorf("round %d: %q is logged %d times", round, text, n)
				}
			}
			if err := x.Quarantine.Advance(x.Quarantine.All()); err != nil {
				t.Fatal(err)
			}
		}
	})
}
