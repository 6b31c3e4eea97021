package antientropy

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/record"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/storage"
	"github.com/dunlindb/dunlin/token"
)

// Only the first node has a row that is older than the GC horizon. The third node is damaged there.
func TestWitnessesAfterADamagedLog(t *testing.T) {
	long(t)
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		n, witness, damaged := c.nodes[0], c.nodes[1], c.nodes[2]
		id, old := token.Of([]byte("p1")).Range(), time.Now()
		time.Sleep(time.Second)
		n.apply(t, kit.Rows.HeadEntry("p1", record.Head{Deletion: record.Deletion{Timestamp: old.UnixMicro(), Seconds: time.Now().Unix()}}))
		c.run(t, 40*time.Minute)
		n.apply(t, kit.Rows.Entry("p1", 1, old.UnixMicro(), "old"))
		damaged.apply(t, kit.Rows.Entry("p1", 2, old.UnixMicro(), "old"))
		g := damaged.drop(t, "p1")
		g.Stage = storage.Doubted
		others := []ring.NodeID{damaged.id}

		n.checkAll(t, witness.id, others, g)
		if len(n.visible(t, id)) != 1 {
			t.Fatal("after a damaged block, a row is dropped that a damaged replica may have had")
		}

		g.LostLog = true
		witness.ae.env.LostLog = func(token.RangeID) bool { return true }
		if _, shown, err := n.ae.check(t.Context(), n.view, witness.id, others, g, nil); shown || err == nil || len(n.visible(t, id)) != 1 {
			t.Fatalf("a replica that has lost a log says which rows were deleted: %v", err)
		}

		witness.ae.env.LostLog = nil
		n.checkAll(t, witness.id, others, g)
		if len(n.visible(t, id)) != 0 {
			t.Error("after a damaged log, a row stays that a healthy replica has deleted")
		}
	})
}
