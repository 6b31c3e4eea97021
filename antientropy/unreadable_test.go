package antientropy

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// TestUnreadableBlockNeedsAWitness: only another replica's read, or the operator, drops the block.
func TestUnreadableBlockNeedsAWitness(t *testing.T) {
	const never = -1
	for name, c := range map[string]struct {
		nodes       int
		away, reads []int // by number; this is 1, and the rest are damaged too
		own         bool  // the block has the node's own keys
		dropsIn     int   // the pass, from 0
		waits       bool  // for the operator
	}{
		"both others read it":            {nodes: 3, reads: []int{2, 3}},
		"one reads it, one is away":      {nodes: 3, reads: []int{3}, away: []int{2}},
		"one reads it, one is damaged":   {nodes: 3, reads: []int{2}, dropsIn: contestedPasses},
		"the others are away":            {nodes: 3, reads: []int{2, 3}, away: []int{2, 3}, dropsIn: never},
		"one is damaged, one is away":    {nodes: 3, away: []int{2}, dropsIn: never},
		"all three are damaged":          {nodes: 3, dropsIn: never, waits: true},
		"both of two are damaged":        {nodes: 2, dropsIn: never, waits: true},
		"alone":                          {nodes: 1, dropsIn: never, waits: true},
		"the block has this node's keys": {nodes: 3, reads: []int{2, 3}, own: true, dropsIn: never},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				v := kit.Cluster(t, kit.Members(c.nodes), c.nodes).View()
				g := storage.Gap{ID: 5, Stage: storage.Damaged, Leaf: record.Leaf{Range: 7, Table: v.Tables()[0].ID}, Ranges: []token.RangeID{7}}
				g.Damage = &storage.Damage{Unreadable: true}
				if !c.own {
					g.Damage.From, g.Damage.To = g.Leaf.Bounds()
				}
				f := &stillUnreadable{fake{gaps: []storage.Gap{g}, damaged: true, reads: map[ring.NodeID]bool{}, filled: map[ring.NodeID]int{}}}
				for _, i := range c.reads {
					f.reads[kit.Node(i)] = true
				}
				a := &AntiEntropy{cfg: DefaultConfig(), metrics: newMetrics(prometheus.NewRegistry(), func() float64 { return 1 }), wake: make(chan struct{}, 1), env: Env{
					Self: kit.Node(1), Replica: viewed{v: v}, Leaves: oneLeaf{}, Gaps: f, Logger: kit.Logger(),
					Alive: func(id ring.NodeID) bool { return !slices.Contains(c.away, int(id[0])) },
				}}
				a.rebuild = newRebuild(a, f)
				droppedIn := never
				for pass := 0; pass < 2*contestedPasses && droppedIn == never; pass++ {
					idle, err := a.rebuild.step(t.Context())
					if err != nil {
						t.Fatal(err)
					}
					if f.dropped > 0 {
						droppedIn = pass
					}
					time.Sleep(idle)
				}
				if droppedIn != c.dropsIn || a.Lost(g) != c.waits {
					t.Errorf("dropped in pass %d; it waits for the operator: %v", droppedIn, a.Lost(g))
				}
				if droppedIn == never && f.located == 0 {
					t.Error("the block is never read again")
				}
				if !c.waits {
					return
				}
				if err := a.AcceptLoss(t.Context()); err != nil || f.dropped != 1 {
					t.Errorf("after the loss was accepted: dropped %d times, %v", f.dropped, err)
				}
			})
		})
	}
}

// TestDamagedLogIsNoWitness: the only other replica has lost the whole leaf with its log, so it has no
// gap there. If that counted as a read of the rows, a passing read error would cost their last copy.
func TestDamagedLogIsNoWitness(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 2, nil)
		n, peer := c.nodes[0], c.nodes[1]
		n.apply(t, kit.Rows.Entry("p1", 1, time.Now().UnixMicro(), "the last copy"))
		var part storage.Gap
		part.Leaf, _ = record.LeafOf(kit.Rows.Key("p1", 1))
		part.Lower, part.Upper = part.Leaf.Bounds()
		p := pass{rebuild: n.ae.rebuild, view: n.view}
		for lostLog, want := range map[bool]witness{false: witnessed, true: allDamaged} {
			peer.ae.env.LostLog = func(token.RangeID) bool { return lostLog }
			if got := p.firstObstacle(t.Context(), []storage.Gap{part}, &gapProgress{}); got != want {
				t.Errorf("the peer has lost a log: %v; the verdict is %d, want %d", lostLog, got, want)
			}
		}
	})
}

// stillUnreadable is a fake whose gap stays as it is when it is read again.
type stillUnreadable struct{ fake }

func (f *stillUnreadable) Locate(context.Context, storage.Gap) error {
	f.located++
	return nil
}
