package antientropy

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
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

// mixedPeers are a replica that has lost a log, and another that cannot read the first of three pages.
type mixedPeers struct {
	fake
	lostLog ring.NodeID
}

func (m *mixedPeers) check(_ context.Context, _ *schema.View, peer ring.NodeID, _ []ring.NodeID, _ storage.Gap, after []byte) ([]byte, bool, error) {
	switch {
	case peer == m.lostLog:
		return nil, false, refusal(reasonLostLog, "it may lack rows")
	case after == nil:
		return threePages(after), false, refusal(reasonPartly, "it is in quarantine here")
	}
	m.checked++
	return threePages(after), true, nil
}

func TestRowsAfterAPageWithoutAWitnessAreChecked(t *testing.T) {
	v := kit.Cluster(t, kit.Members(3), 3).View()
	g := storage.Gap{Stage: storage.Doubted, Leaf: record.Leaf{Range: 7, Table: v.Tables()[0].ID}}
	a := &AntiEntropy{env: Env{Self: kit.Node(1), Logger: kit.Logger(), Alive: func(ring.NodeID) bool { return true }}}
	for _, lostLog := range []int{2, 3} {
		peers := &mixedPeers{lostLog: kit.Node(lostLog)}
		p := pass{rebuild: newRebuild(a, peers), view: v}
		p.check(t.Context(), g)
		if peers.checked != 2 || len(p.done) != 1 {
			t.Errorf("node %d has lost a log: %d of 2 readable pages are checked, and %d gaps done", lostLog, peers.checked, len(p.done))
		}
	}
}
