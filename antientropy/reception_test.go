package antientropy

import (
	"errors"
	"maps"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/peer/tally"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/replica"
	"github.com/dunlindb/dunlin/internal/replica/names"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/storage"
)

// receiveOne begins a Reception whose open piece has one pack, and returns the pack's leaf.
func (j *joining) receiveOne(t *testing.T) (*replica.Reception, record.Leaf) {
	t.Helper()
	run, err := j.gains.ReceivePacks(j.gains.view)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := run.Close(); err != nil {
			t.Error(err)
		}
	})
	if rows, err := run.Add(t.Context(), j.firstPack(t)); rows == 0 || err != nil {
		t.Fatalf("%d rows, %v", rows, err)
	}
	leaf, _ := record.LeafOf(run.Pending())
	return run, leaf
}

// A hash or a sum of applied rows that began before a piece does not cover the piece.
func TestReceptionEndsHashesAndEpochs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := newJoining(t)
		run, leaf := j.receiveOne(t)
		read := func() tally.Reading {
			readings, err := j.gains.Sums.Read(t.Context(), j.source.id, &tally.Query{Ranges: []tally.Range{{ID: leaf.Range}}})
			if err != nil {
				t.Fatal(err)
			}
			return readings[0]
		}
		before := read()
		ticket, err := j.gains.Leaves.BeginHash(t.Context(), leaf)
		if err = errors.Join(err, run.Install(t.Context())); err != nil {
			t.Fatal(err)
		}
		if kept, err := j.gains.Leaves.RecordHashes(t.Context(), []record.LeafCut{{Leaf: leaf, Ticket: ticket}}); kept > 0 || err != nil {
			t.Errorf("the hash of the empty leaf was kept: %v", err)
		}
		if after := read(); after.Epoch == before.Epoch || after.Complete {
			t.Errorf("the range's reading was %+v, and is %+v", before, after)
		}
		if len(j.gains.content(t)) != 1 {
			t.Error("the leaf is not listed")
		}
	})
}

func TestReceivedRowSupersedesAnOlderWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := newJoining(t)
		newer := hlc.FromTime(time.Now()) // above the bound with which the replicas have started
		for _, name := range j.partitions {
			for day := 1; day <= joiningDays; day++ {
				j.source.apply(t, kit.Days.Entry(name, day, int64(newer), "a newer event of "+name))
			}
		}
		time.Sleep(time.Minute) // an idle store seals its rows
		j.mustGet(t, joiningRows)

		entry := kit.Days.Entry(j.partitions[0], 1, int64(newer-1), "older")
		g := wire.Group{Version: j.gains.view.Version.Number, Born: hlc.FromTime(time.Now()), Ordered: true, Count: 1, Entries: entry}
		verdicts := make(wire.Verdicts, 1)
		j.gains.Apply(j.source.id, g, time.Now().Add(time.Minute), verdicts, 0)
		v := <-verdicts
		key, _, _, _ := record.NextEntry(entry)
		if got := maps.Collect(v.Newer.All())[wire.RowIDOf(key)]; got != newer {
			t.Errorf("the acknowledgement names %d, want %d; error %v", got, newer, v.Err())
		}
	})
}

// Names precede their rows during a reception. That must keep no other name from being erased.
func TestReceptionKeepsOnlyItsOwnNames(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := newJoining(t)
		_, leaf := j.receiveOne(t)
		for name, kept := range map[string]bool{j.partitions[0]: true, j.staying(): false} {
			entry := names.Entry{Table: kit.Days.ID, Name: []byte(name), Window: leaf.Window}
			key := entry.Append(nil)
			err := j.gains.engine.Rewrite(t.Context(), j.gains.engine.CommitterOf(rangeOf(name)), func(b *storage.Batch) error {
				b.Set(key, nil)
				return nil
			})
			if err != nil {
				t.Fatal(err)
			}
			if left, _, err := j.gains.Eraser.Left(t.Context(), kit.Days.ID, entry.Name, hlc.FromTime(time.Now())); left || err != nil {
				t.Fatalf("rows are left: %v", err)
			}
			if stored := j.gains.countKeys(t, key, append(key, 0)) > 0; stored != kept {
				t.Errorf("the name %s is stored: %v, want %v", name, stored, kept)
			}
		}
	})
}

// countKeys counts what is stored in a span, whatever the marks of leaves say.
func (n *node) countKeys(t *testing.T, lower, upper []byte) (keys int) {
	t.Helper()
	cursor, err := n.engine.Cursor(lower, upper)
	if err != nil {
		t.Fatal(err)
	}
	for ok := cursor.Seek(lower); ok; ok = cursor.Next() {
		keys++
	}
	if err := errors.Join(cursor.Err(), cursor.Close()); err != nil {
		t.Fatal(err)
	}
	return keys
}
