package antientropy

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// viewed is a replica that has a view and no more.
type viewed struct {
	Replica
	v *schema.View
}

func (r viewed) View() *schema.View { return r.v }

// fake is a replica with one gap in a leaf, and its peers, some of which can read it.
type fake struct {
	Gaps
	gaps    []storage.Gap
	again   bool // it can be read by now
	dropped int
	reads   map[ring.NodeID]bool // peers that can
	filled  map[ring.NodeID]int  // times, by peer
	checked int
	located int
	damaged bool // the peers that cannot read it say so, in place of failing otherwise
	recover func(storage.Gap)
}

func (f *fake) All() []storage.Gap { return slices.Clone(f.gaps) }
func (f *fake) Advance(done []storage.Gap) error {
	if len(done) > 0 {
		f.gaps = nil
	}
	return nil
}

// oneLeaf has all of each gap in one leaf.
type oneLeaf struct{ Leaves }

func (oneLeaf) Parts(_ context.Context, g storage.Gap) ([]storage.Gap, error) {
	return []storage.Gap{g}, nil
}

// Locate finds that all of it is one.
func (f *fake) Locate(context.Context, storage.Gap) error {
	f.located++
	f.gaps = f.gaps[:1]
	f.gaps[0].Stage, f.gaps[0].Damage = storage.Damaged, &storage.Damage{}
	return nil
}

func (f *fake) Drop(_ context.Context, g storage.Gap) (bool, error) {
	if f.again {
		f.gaps = nil
		return false, nil
	}
	f.dropped++
	f.gaps[0].Stage, f.gaps[0].Unwitnessed = storage.Dropped, g.Unwitnessed
	return true, nil
}

// threePages is one of three.
func threePages(after []byte) []byte {
	if len(after) == 2 {
		return nil
	}
	return append(after, 'p')
}

func (f *fake) show(_ context.Context, _ *schema.View, peer ring.NodeID, _ storage.Gap) error {
	switch {
	case f.reads[peer]:
		return nil
	case f.damaged:
		return refusal(reasonPartly, "it is in quarantine here")
	}
	return errors.New("it cannot be read here")
}

func (f *fake) fill(_ context.Context, _ *schema.View, peer ring.NodeID, g storage.Gap) error {
	f.filled[peer]++
	if f.recover != nil {
		f.recover(g)
	}
	return nil
}

func (f *fake) check(_ context.Context, _ *schema.View, peer ring.NodeID, _ []ring.NodeID, _ storage.Gap, after []byte) ([]byte, bool, error) {
	if !f.reads[peer] {
		return threePages(after), false, errors.New("it cannot be read here")
	}
	f.checked++
	return threePages(after), true, nil
}

// TestRebuild: what cannot be read is dropped when another replica has read all of it, and
// whole again when every other one has filled it that is not given up.
func TestRebuild(t *testing.T) { synctest.Test(t, testRebuild) }

func testRebuild(t *testing.T) {
	for name, c := range map[string]struct {
		nodes         int
		givenUp       bool // the last of them
		stage         storage.Stage
		again         bool
		damaged       bool // the others too
		recovers      bool // they have a row that is missing here
		accept        bool
		waits         bool  // for the operator
		away          []int // by number; this is 1
		reads         []int
		dropped       int
		left          storage.Stage
		filled        int
		checked       int
		rebuilt, lost float64
	}{
		"alone":                              {nodes: 1, stage: storage.Met, left: storage.Damaged, waits: true},
		"alone, and accepted":                {nodes: 1, stage: storage.Met, accept: true, dropped: 1, rebuilt: 1, lost: 1},
		"all are damaged, in different rows": {nodes: 3, stage: storage.Met, damaged: true, recovers: true, dropped: 1, filled: 2, rebuilt: 1},
		"all are damaged, in the same rows":  {nodes: 3, stage: storage.Met, damaged: true, dropped: 1, filled: 2, left: storage.Dropped, waits: true},
		"all are damaged, and accepted":      {nodes: 3, stage: storage.Met, damaged: true, accept: true, dropped: 1, filled: 2, rebuilt: 1, lost: 1},
		"one is damaged, one is away":        {nodes: 3, stage: storage.Met, damaged: true, away: []int{2}, accept: true, left: storage.Damaged},
		"alone, and it can be read":          {nodes: 1, stage: storage.Met, again: true, accept: true},
		"the others are away":                {nodes: 3, stage: storage.Met, away: []int{2, 3}, reads: []int{2, 3}, left: storage.Damaged},
		"no other can read it":               {nodes: 3, stage: storage.Met, left: storage.Damaged},
		"another can":                        {nodes: 3, stage: storage.Met, reads: []int{3}, dropped: 1, filled: 2, rebuilt: 1},
		"it can be read by now":              {nodes: 3, stage: storage.Met, reads: []int{3}, again: true},
		"one that can, one is away":          {nodes: 3, stage: storage.Met, away: []int{2}, reads: []int{3}, dropped: 1, left: storage.Dropped, filled: 1},
		"one that can, one is given up":      {nodes: 4, givenUp: true, stage: storage.Met, away: []int{4}, reads: []int{3}, dropped: 1, filled: 2, rebuilt: 1},
		"it cannot be decoded":               {nodes: 3, stage: storage.Undecodable, reads: []int{2, 3}, left: storage.Undecodable},
		"doubted":                            {nodes: 3, stage: storage.Doubted, reads: []int{3}, checked: 3, rebuilt: 1},
		"doubted, one is away":               {nodes: 3, stage: storage.Doubted, away: []int{2}, left: storage.Doubted},
		"doubted, and nobody knows":          {nodes: 3, stage: storage.Doubted, rebuilt: 1},
	} {
		catalog := kit.Cluster(t, kit.Members(c.nodes), c.nodes)
		if c.givenUp {
			catalog = catalog.Announce(ring.Plan{Kind: "remove", Dead: []ring.NodeID{kit.Node(c.nodes)}})
		}
		v := catalog.View()
		g := storage.Gap{ID: 5, Stage: c.stage, Leaf: record.Leaf{Range: 7, Table: v.Tables()[0].ID}, Ranges: []token.RangeID{7}, Reason: "bits"}
		f := &fake{gaps: []storage.Gap{g}, again: c.again, damaged: c.damaged, reads: map[ring.NodeID]bool{}, filled: map[ring.NodeID]int{}}
		for _, i := range c.reads {
			f.reads[kit.Node(i)] = true
		}
		a := &AntiEntropy{cfg: DefaultConfig(), metrics: newMetrics(prometheus.NewRegistry(), func() float64 { return 1 }), wake: make(chan struct{}, 1), env: Env{
			Self: kit.Node(1), Replica: viewed{v: v}, Leaves: oneLeaf{}, Gaps: f, Logger: kit.Logger(),
			Alive: func(id ring.NodeID) bool { return !slices.Contains(c.away, int(id[0])) },
		}}
		r := newRebuild(a, f)
		a.rebuild = r
		if c.recovers {
			f.recover = r.noteRecovered
		}
		if c.stage == storage.Met {
			f.gaps = append(f.gaps, storage.Gap{ID: 6, Stage: c.stage}, storage.Gap{ID: 7, Stage: c.stage})
		}
		for range 2 * stalematePasses {
			idle, err := r.step(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			time.Sleep(idle)
		}
		if c.accept {
			if err := a.AcceptLoss(t.Context()); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
		if a.Lost(g) != c.waits {
			t.Errorf("%s: it waits for the operator: %v", name, a.Lost(g))
		}
		unwitnessed := c.damaged && c.dropped > 0
		if n := testutil.ToFloat64(a.metrics.atRisk); n > 0 != unwitnessed || int64(n) != a.atRisk.Load() {
			t.Errorf("%s: %v ranges may have lost rows, and %d by the status", name, n, a.atRisk.Load())
		}
		if f.located > 1 {
			t.Errorf("%s: the same damage was located %d times", name, f.located)
		}
		left, filled := storage.Stage(0), 0
		for _, g := range f.gaps {
			left = g.Stage
		}
		for _, n := range f.filled {
			filled += n
		}
		rebuilt, lost := testutil.ToFloat64(a.metrics.rebuilt), testutil.ToFloat64(a.metrics.lost)
		if f.dropped != c.dropped || left != c.left || filled != c.filled || f.checked != c.checked || rebuilt != c.rebuilt || lost != c.lost {
			t.Errorf("%s: dropped %d times, left at stage %d, %d pages filled, %d checked, rebuilt %v, lost %v", name, f.dropped, left, filled, f.checked, rebuilt, lost)
		}
	}
}

// TestLossIsRecordedFirst: rows stay in quarantine until their loss is recorded.
func TestLossIsRecordedFirst(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		for _, g := range []storage.Gap{
			{Stage: storage.Damaged, Damage: &storage.Damage{}},
			{Stage: storage.Doubted, LostLog: true},
			{Stage: storage.Dropped, Unwitnessed: true},
		} {
			v := kit.Cluster(t, kit.Members(nodes), nodes).View()
			g.Leaf = record.Leaf{Range: 7, Table: v.Tables()[0].ID}
			f := &fake{gaps: []storage.Gap{g}, damaged: true, filled: map[ring.NodeID]int{}}
			failure, calls := errors.New("no majority"), 0
			a := &AntiEntropy{cfg: DefaultConfig(), metrics: newMetrics(prometheus.NewRegistry(), func() float64 { return 1 }), wake: make(chan struct{}, 1), env: Env{
				Self: kit.Node(1), Replica: viewed{v: v}, Leaves: oneLeaf{}, Gaps: f, Logger: kit.Logger(), Alive: func(ring.NodeID) bool { return true },
			}}
			a.env.RecordLoss = func(context.Context) error {
				calls++
				return failure
			}
			a.rebuild = newRebuild(a, f)
			if err := a.AcceptLoss(t.Context()); !errors.Is(err, failure) || f.dropped > 0 || len(f.gaps) == 0 {
				t.Errorf("%d nodes, stage %d, no record: %v, and the gaps %v", nodes, g.Stage, err, f.gaps)
			}
			failure = nil
			if err := a.AcceptLoss(t.Context()); err != nil || len(f.gaps) > 0 || calls != 2 {
				t.Errorf("%d nodes, stage %d: %v after %d calls, and the gaps %v", nodes, g.Stage, err, calls, f.gaps)
			}
		}
	}
}
