package coordinator

import (
	"testing"
	"testing/synctest"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// storeHashed gives some replicas a row of kit.Rows, and a hash of its leaf.
func (r *replicas) storeHashed(t *testing.T, sum byte, nodes ...int) {
	leaf, _ := record.LeafOf(kit.Rows.Key("p", 1))
	for _, node := range nodes {
		r.store(t, node, kit.Rows.Entry("p", 1, int64(sum), "v"))
		replica := r.by[r.nodes[node].id]
		ticket, err := replica.Leaves.BeginHash(t.Context(), leaf)
		if err == nil {
			cut := record.LeafCut{Leaf: leaf, Ticket: ticket, LeafContent: record.LeafContent{Sum: record.Digest{sum}, Keys: 1}}
			_, err = replica.Leaves.RecordHashes(t.Context(), []record.LeafCut{cut})
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

// expectSum asks through a node, at quorum. 0 expects no sum.
func (r *replicas) expectSum(t *testing.T, through int, want byte) {
	t.Helper()
	q := SumsRequest{Table: r.current().Table(kit.Rows.ID), Last: token.Ranges - 1, Windows: []uint32{0}, Level: quorum.Quorum}
	sums, err := r.nodes[through].coordinator.Sums(t.Context(), &q)
	if sum, known := sums[0]; err != nil || known != (want != 0) || sum != (record.Digest{want}) {
		t.Errorf("through node %d: %v, want %d: %v", through, sums, want, err)
	}
}

// The coordinator's own replica is the stale one. Time is virtual, or a hedged request could get a quorum without it.
func TestSumsNeedEveryResponder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newReplicas(t, 3, 3, nil)
		r.storeHashed(t, 1, 0, 1, 2)
		r.expectSum(t, 0, 1)
		for stale := range r.nodes {
			r.storeHashed(t, 2, 0, 1, 2)
			r.storeHashed(t, 3, (stale+1)%3, (stale+2)%3)
			r.expectSum(t, stale, 0)
		}
		for node := range r.nodes {
			r.store(t, node, kit.Rows.Entry("p", 2, 1, "not hashed"))
		}
		r.expectSum(t, 0, 0)
	})
}

func TestSumsWaitForMoves(t *testing.T) {
	catalog := kit.Cluster(t, kit.Members(3), 3, kit.Rows)
	joining := catalog.Announce(ring.Plan{Kind: "join", Join: []ring.Member{kit.Member(4)}}).Advance()
	newReplicasOf(t, joining.View(), nil).expectSum(t, 0, 0)
}
