package replica

import (
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/tally"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
)

// query asks about the range of partition p.
func (f *fixture) query() *tally.Query {
	v, id := f.View(), rowsLeaf("p").Range
	return &tally.Query{
		Generation: v.Version.Generation, Placement: f.first.View().Ring.PlacementName(0),
		Ranges: []tally.Range{{ID: id, Changed: v.Ring.ChangedAt(id)}},
	}
}

func (f *fixture) reading(t *testing.T) tally.Reading {
	t.Helper()
	all, err := f.Sums.Read(t.Context(), peer, f.query())
	if err != nil {
		t.Fatal(err)
	}
	return all[0]
}

// advance sets the baseline of that range, and saves it.
func (f *fixture) advance(t *testing.T, epoch, mark uint64) {
	t.Helper()
	q := f.query()
	if err := f.Sums.AdvanceBaselines(t.Context(), peer, q, []tally.Advance{{Range: q.Ranges[0], Epoch: epoch, Mark: mark}}); err != nil {
		t.Fatal(err)
	}
	if err := f.Sums.SaveBaselines(t.Context()); err != nil {
		t.Fatal(err)
	}
}

// TestBaselines: a baseline outlasts a restart and a schema change, but nothing that makes it untrue.
func TestBaselines(t *testing.T) {
	adopt := func(t *testing.T, f *fixture, c kit.Catalog) {
		if err := f.Adopt(t.Context(), c.View()); err != nil {
			t.Fatal(err)
		}
	}
	for _, tc := range []struct {
		name   string
		change func(*testing.T, *fixture)
		kept   bool
	}{
		{"a new keyspace", func(t *testing.T, f *fixture) {
			adopt(t, f, f.first.WithSchema(schema.CreateKeyspace("a", f.first.Schema.Keyspaces[0].Replication)(f.first.Schema)))
		}, true},
		{"rows are removed", func(t *testing.T, f *fixture) {
			if _, err := f.Ownership.empty(t.Context(), deferrable, f.View(), rowsLeaf("p").Range, func(*schema.TableView) bool { return true }); err != nil {
				t.Fatal(err)
			}
		}, false},
		{"a table is placed otherwise", func(t *testing.T, f *fixture) {
			s := f.first.Schema.Clone()
			s.Keyspaces[0].Replication = ring.Placement{Strategy: ring.NetworkTopologyStrategy, Factors: map[string]int{kit.Member(1).Datacenter: 2}}
			adopt(t, f, f.first.WithSchema(s, nil))
		}, false},
	} {
		t.Run(tc.name, func(t *testing.T) {
			fs := vfs.NewMem()
			f := newFixture(t, fs, 2, nil)
			f.mustApply(t, group(entry("p", 1)))
			before := f.reading(t)
			f.advance(t, before.Epoch, 77)
			tc.change(t, f)
			f.advance(t, before.Epoch, 77) // by a session that began before
			if got := f.reading(t); (got.Baseline == 77) != tc.kept || (got.Epoch == before.Epoch) != tc.kept || (got.Sum == before.Sum) != tc.kept {
				t.Errorf("reading %+v, and before %+v", got, before)
			}
			f.stop(t)
			f = newFixture(t, fs, 3, nil)
			defer f.stop(t)
			if got := f.reading(t); (got.Baseline == 77) != tc.kept || got.Epoch <= before.Epoch || got.Mark <= before.Mark {
				t.Errorf("reading %+v after a restart, and before %+v", got, before)
			}
		})
	}
}

// TestUnreadableBaselines: no part of a record counts if it is cut short, or of other placements.
func TestUnreadableBaselines(t *testing.T) {
	b := encodeBaselines(5, []baseline{{baselineSubject{"three", peer, schema.Version{Generation: 1, Number: 300}}, 1 << 41}})
	if len(decodeBaselines(5, b)) != 1 || decodeBaselines(6, b) != nil {
		t.Error("the fingerprint does not decide")
	}
	for n := range b {
		if got := decodeBaselines(5, b[:n]); got != nil {
			t.Errorf("%d of %d bytes are read as %v", n, len(b), got)
		}
	}
}

// TestGarbageIsKnown: a dirty leaf tells whether tombstone GC has to read it, also after a restart.
func TestGarbageIsKnown(t *testing.T) {
	row := func(r record.Row) []byte { return record.AppendEntry(nil, kit.Rows.Key("p", 2), r.Append(nil)) }
	deletion := record.Deletion{Timestamp: 5, Seconds: 5}
	for name, garbage := range map[string][]byte{
		"none":                nil,
		"a deleted row":       row(record.Row{Deletion: deletion}),
		"a deleted cell":      row(record.Row{Liveness: record.Live(5, 0, 0), Cells: []record.Cell{{Column: kit.Column, Timestamp: 5, Tombstone: true, Expiry: 5}}}),
		"a row that expires":  row(record.Row{Liveness: record.Live(5, 1, 6)}),
		"a cell that expires": row(record.Row{Cells: []record.Cell{{Column: kit.Column, Timestamp: 5, TTL: 1, Expiry: 6, Value: []byte("v")}}}),
		"a deleted partition": kit.Rows.HeadEntry("p", record.Head{Deletion: deletion}),
	} {
		fs := vfs.NewMem()
		f := newFixture(t, fs, 1, nil)
		f.mustApply(t, group(entry("p", 1)))
		if garbage != nil {
			f.mustApply(t, group(garbage))
		}
		f.mustApply(t, group(entry("p", 3)))
		before := f.Leaves.MayHaveGarbage(rowsLeaf("p"), 6)
		f.stop(t)
		f = newFixture(t, fs, 1, nil)
		if after := f.Leaves.MayHaveGarbage(rowsLeaf("p"), 6); before != (garbage != nil) || after != before {
			t.Errorf("%s: %v, and after a restart %v", name, before, after)
		}
		f.stop(t)
	}
}

// TestExpiryIsKnown: data with a TTL is no garbage before it expires, also after a restart and a hash.
func TestExpiryIsKnown(t *testing.T) {
	const day = 24 * 3600
	fs, now, leaf := vfs.NewMem(), time.Now().Unix(), rowsLeaf("p")
	f := newFixture(t, fs, 1, nil)
	defer func() { f.stop(t) }()
	write := func(number int, expiry int64) {
		row := record.Row{Liveness: record.Live(5, day, expiry)}
		f.mustApply(t, group(record.AppendEntry(nil, kit.Rows.Key("p", number), row.Append(nil))))
	}
	expect := func(expiry int64) {
		t.Helper()
		for restarts := range 2 {
			if f.Leaves.MayHaveGarbage(leaf, expiry-expiryStep) || !f.Leaves.MayHaveGarbage(leaf, expiry) {
				t.Errorf("after %d restarts, garbage does not begin in %d s", restarts, expiry-now)
			}
			f.stop(t)
			f = newFixture(t, fs, 1, nil)
		}
	}
	hash := func(oldest int64, meanwhile func()) {
		ticket, err := f.Leaves.BeginHash(t.Context(), leaf)
		if err != nil {
			t.Fatal(err)
		}
		meanwhile()
		content := record.LeafContent{Keys: 1, Oldest: oldest, Expires: record.Never}
		if _, err := f.Leaves.RecordHashes(t.Context(), []record.LeafCut{{Leaf: leaf, LeafContent: content, Ticket: ticket}}); err != nil {
			t.Fatal(err)
		}
	}
	write(1, now+5*day)
	write(2, now+6*day)
	expect(now + 5*day)
	write(3, now+6*day)
	write(4, now+4*day)
	expect(now + 4*day)
	hash(record.Never, func() { write(5, now+3*day) })
	expect(now + 3*day)
	hash(now+2*day, func() {})
	write(6, now+6*day)
	expect(now + 2*day)
}
