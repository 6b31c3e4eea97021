package coordinator

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/internal/replica"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

// storeSink hears the verdict on a group.
type storeSink chan wire.Verdict

func (s storeSink) Done(_ uint32, v wire.Verdict) { s <- v }

// storeOn writes one entry to some replicas, past the coordinator.
func (r *replicas) storeOn(t *testing.T, entry []byte, nodes ...*node) {
	t.Helper()
	for _, n := range nodes {
		sink := make(storeSink, 1)
		r.Apply(n.id, &wire.Group{Version: r.current().Version.Number, Born: 1, Count: 1, Entries: entry}, time.Time{}, sink, 0)
		if v := <-sink; v.Code != wire.OK {
			t.Fatal(v)
		}
	}
}

// rangeOver deletes one row of the partition "p" by a range tombstone.
func rangeOver(number int) []byte {
	return kit.Rows.HeadEntry("p", record.Head{Ranges: []record.RangeTombstone{{
		Start: kit.Rows.Suffix(number), End: append(kit.Rows.Suffix(number), 0), Deletion: record.Deletion{Timestamp: 5, Seconds: 1},
	}}})
}

func (r *replicas) readSpan(t *testing.T, level quorum.Level, from, to int) *ReadResult {
	t.Helper()
	result, err := r.nodes[0].coordinator.Read(t.Context(), &ReadRequest{
		Table: r.current().Table(kit.Rows.ID), Partition: []byte("p"), Start: kit.Rows.Suffix(from), End: kit.Rows.Suffix(to),
		Options: ReadOptions{Level: level, Receipt: true},
	})
	if err != nil {
		t.Fatal(err)
	}
	return result
}

func TestReadsCarryOnlyTheRangeTombstonesTheyNeed(t *testing.T) {
	for _, c := range []struct {
		level    quorum.Level
		from, to int
		want     int
	}{
		{quorum.All, 2, 5, 3},
		{quorum.One, 2, 5, 0},
		{quorum.One, 2, 2, 10}, // the head alone
	} {
		synctest.Test(t, func(t *testing.T) {
			catalog := kit.Cluster(t, kit.Members(2), 2, kit.Rows)
			r := newReplicasOf(t, catalog.View(), nil)
			for number := range 10 {
				r.storeOn(t, rangeOver(number), r.nodes...)
			}
			if got := len(r.readSpan(t, c.level, c.from, c.to).Deleted); got != c.want {
				t.Errorf("%+v: %d range tombstones", c, got)
			}
		})
	}
}

// A range tombstone of one replica hides the row of another, and is repaired for good.
func TestPartialHeadsAreRepaired(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newReplicas(t, 2, 2, nil)
		for number := range 10 {
			r.storeOn(t, kit.Rows.Entry("p", number, 1, "old"), r.nodes[0])
			r.storeOn(t, rangeOver(number), r.nodes[1])
		}
		for _, repaired := range []bool{true, false} {
			if got := r.readSpan(t, quorum.All, 2, 5); len(got.Rows) > 0 || got.Receipt.Repaired != repaired {
				t.Errorf("%d rows, repaired: %t, want %t", len(got.Rows), got.Receipt.Repaired, repaired)
			}
		}
	})
}

// Equal replicas need no repair, though each round of a read gets another part of their heads.
func TestPartialHeadsOfSeveralRoundsAreEqual(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newReplicas(t, 2, 2, func(c *replica.Config) { c.MaxLooked = 3 })
		for number := range 10 {
			r.storeOn(t, kit.Rows.Entry("p", number, 1, "old"), r.nodes...)
			r.storeOn(t, rangeOver(number), r.nodes...)
		}
		if got := r.readSpan(t, quorum.All, 0, 20); len(got.Rows) > 0 || len(got.Deleted) != 10 || got.Receipt.Repaired {
			t.Errorf("%d rows, %d range tombstones, repaired: %t", len(got.Rows), len(got.Deleted), got.Receipt.Repaired)
		}
	})
}
