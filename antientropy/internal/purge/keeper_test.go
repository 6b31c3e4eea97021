package purge

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/antientropy/internal/message"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// node is a Keeper with comparisons, a fence, hints and a clock that do as they are told.
type node struct {
	*Keeper
	env    Env
	fence  hlc.Timestamp
	hint   hlc.Timestamp // one that counts was born then; 0: there is none
	slow   bool          // no round is ever over
	silent bool
	unread []token.RangeID
}

func (n *node) At() hlc.Timestamp { return n.fence }

func (n *node) Raise(_ context.Context, to hlc.Timestamp) error {
	n.fence = to
	return nil
}

func (n *node) Promise(limit hlc.Timestamp) (hlc.Timestamp, error) {
	if n.hint > 0 {
		return min(limit, n.hint-1), nil
	}
	return limit, nil
}

func (*node) Oldest(ring.NodeID) (hlc.Timestamp, bool) { return 0, false }

func (n *node) EndRound(*schema.View) ([]token.RangeID, bool) { return n.unread, !n.slow }

// clock is right, and others confirm it.
type clock struct{}

func (clock) Begin() (hlc.Timestamp, error) { return hlc.FromTime(time.Now()), nil }
func (clock) Physical() time.Time           { return time.Now() }
func (clock) Confirmed() hlc.Timestamp      { return hlc.FromTime(time.Now()) }

// cluster is some Keepers that can call each other.
type cluster struct {
	nodes []*node
	view  *schema.View
	cut   bool // the first two do not hear each other
}

func newCluster(t *testing.T, nodes int) *cluster {
	c := &cluster{view: kit.Cluster(t, kit.Members(nodes), nodes).View()}
	for i := range nodes {
		n := &node{}
		n.env = Env{
			Self: kit.Node(i + 1), View: func() *schema.View { return c.view }, Fences: n, Hints: n, Rounds: n,
			Meta: kit.Engine(t).Meta(), Clock: clock{}, Logger: kit.Logger(),
			Call: func(_ context.Context, to ring.NodeID, _ string, body []byte) ([]byte, error) {
				m, err := message.DecodePurgeState(body)
				if err != nil || n.silent || c.nodes[to[0]-1].silent || c.cut && i+int(to[0]-1) == 1 {
					return nil, errors.Join(err, errors.New("there is no answer"))
				}
				answer := c.nodes[to[0]-1].Answer(kit.Node(i+1), m)
				return answer.Encode(), nil
			},
		}
		c.nodes = append(c.nodes, n)
		n.start(t)
	}
	return c
}

// start makes the Keeper, over what an earlier one has left.
func (n *node) start(t *testing.T) {
	t.Helper()
	n.env.Registerer = prometheus.NewRegistry()
	var err error
	if n.Keeper, err = New(DefaultConfig(), n.env); err != nil {
		t.Fatal(err)
	}
}

// run steps all Keepers for some time.
func (c *cluster) run(t *testing.T, d time.Duration) {
	t.Helper()
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(time.Minute) {
		for _, n := range c.nodes {
			if _, err := n.Step(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
	}
}

// behind is by how much the horizon of a range is behind now, at least and at most.
func (c *cluster) behind(id token.RangeID) (least, most time.Duration) {
	var all []time.Duration
	for _, n := range c.nodes {
		all = append(all, time.Since(time.Unix(n.Horizon(id), 0)))
	}
	return slices.Min(all), slices.Max(all)
}

// checkStands reports a horizon that goes on for some time.
func (c *cluster) checkStands(t *testing.T, id token.RangeID, why string) {
	t.Helper()
	least, _ := c.behind(id)
	began := time.Now()
	c.run(t, 2*time.Hour)
	if now, _ := c.behind(id); now-least < time.Since(began) {
		t.Errorf("the horizon of range %d goes on though %s: %s behind, before it was %s", id, why, now, least)
	}
}

// checkFollows reports a horizon that is far behind.
func (c *cluster) checkFollows(t *testing.T, id token.RangeID) {
	t.Helper()
	if _, most := c.behind(id); most > 40*time.Minute {
		t.Errorf("the horizon of range %d is %s behind", id, most)
	}
}

// TestHorizon follows the clock at some distance, on all nodes, for as long as no member holds
// it back. Status names who does.
func TestHorizon(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3)
		c.run(t, time.Hour)
		c.checkFollows(t, 0)
		last := c.nodes[2]
		for _, trouble := range []struct {
			why        string
			begin, end func()
		}{
			{silent, func() { last.silent = true }, func() { last.silent = false }},
			{holding, func() { last.hint = hlc.FromTime(time.Now()) }, func() { last.hint = 0 }},
			{comparing, func() { last.slow = true }, func() { last.slow = false }},
		} {
			trouble.begin()
			c.run(t, 30*time.Minute)
			c.checkStands(t, 0, "a member "+trouble.why)
			for _, n := range c.nodes[:2] {
				if b := n.Status().Blockers; len(b) != 1 || b[0].Node != kit.Node(3) || b[0].Why != trouble.why || time.Since(b[0].Since) < 2*time.Hour {
					t.Errorf("it %s: %+v", trouble.why, b)
				}
			}
			trouble.end()
			c.run(t, time.Hour)
			c.checkFollows(t, 0)
			if b := c.nodes[0].Status().Blockers; len(b) > 0 {
				t.Errorf("after it %s: %+v", trouble.why, b)
			}
		}
	})
}

// TestReturnsBlameNobody: what a node says of itself is old when it is back, and what others say
// of it. That is no reason to send anybody looking for hints, or at the network.
func TestReturnsBlameNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3)
		c.run(t, time.Hour)
		for _, away := range [][]*node{c.nodes[2:], c.nodes} {
			for _, n := range away {
				n.silent, n.hint = true, hlc.FromTime(time.Now()) // what it has promised does not go on
			}
			if len(away) < len(c.nodes) {
				c.run(t, time.Hour)
			} else {
				time.Sleep(time.Hour)
			}
			for _, n := range away {
				n.silent = false
				n.start(t)
			}
			for i, n := range c.nodes {
				if _, err := n.Step(t.Context()); err != nil {
					t.Fatal(err)
				}
				if b := n.Status().Blockers; len(b) > 0 {
					t.Errorf("%d were away: node %d blames %+v", len(away), i+1, b)
				}
			}
			for _, n := range away {
				n.hint = 0
			}
			c.run(t, time.Hour)
		}
	})
}

// TestRemovedNodeIsNoBrokenLink: the last reports of the peers still name the dead node.
func TestRemovedNodeIsNoBrokenLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3)
		c.run(t, time.Hour)
		c.nodes[2].silent = true
		c.run(t, 30*time.Minute)
		k := c.nodes[0]
		k.view = nil // any view is newer
		k.meet(kit.Cluster(t, kit.Members(2), 2).View())
		if blockers := k.Status().Blockers; len(blockers) > 0 {
			t.Errorf("%+v", blockers)
		}
	})
}

// TestBrokenLink: if two members do not hear each other, the horizon stands still, and every
// node says why: each of the two names the other one, and the others name both.
func TestBrokenLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3)
		c.run(t, time.Hour)
		c.cut = true
		c.run(t, 30*time.Minute)
		c.checkStands(t, 0, "two members do not hear each other")
		first, second := Blocker{Node: ring.NodeID{1}, Why: fmt.Sprintf(apart, ring.NodeID{2})}, Blocker{Node: ring.NodeID{2}, Why: fmt.Sprintf(apart, ring.NodeID{1})}
		for i, want := range [][]Blocker{{{Node: ring.NodeID{2}, Why: silent}}, {{Node: ring.NodeID{1}, Why: silent}}, {first, second}} {
			got := c.nodes[i].Status().Blockers
			for j := range got {
				if time.Since(got[j].Since) < 2*time.Hour {
					t.Errorf("node %d: %s since %s", i, got[j].Why, got[j].Since)
				}
				got[j].Since = time.Time{}
			}
			if !slices.Equal(got, want) {
				t.Errorf("node %d names %+v, want %+v", i, got, want)
			}
		}
		c.cut = false
		c.run(t, time.Hour)
		c.checkFollows(t, 0)
		if b := c.nodes[2].Status().Blockers; len(b) > 0 {
			t.Errorf("after the link is whole: %+v", b)
		}
	})
}

// TestUnreadRanges: a range of which one node cannot read something keeps its horizon on all
// nodes. The others go on.
func TestUnreadRanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3)
		c.run(t, time.Hour)
		c.nodes[1].unread = []token.RangeID{7}
		c.run(t, 30*time.Minute)
		c.checkStands(t, 7, "something of it cannot be read")
		c.checkFollows(t, 8)
		c.nodes[1].unread = nil
		c.run(t, time.Hour)
		c.checkFollows(t, 7)
	})
}

// TestOtherReplicas: after a change of the layout nothing counts that was said before.
func TestOtherReplicas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, catalog := newCluster(t, 3), kit.Cluster(t, kit.Members(3), 3).At(5)
		c.run(t, time.Hour)
		c.nodes[2].slow = true
		c.view = catalog.View() // only a table was changed
		c.run(t, time.Minute)
		if c.nodes[0].members[kit.Node(3)].Equal == 0 {
			t.Error("what a member said is forgotten though no range has moved")
		}
		c.view = catalog.Move().View()
		c.run(t, time.Minute)
		if equal := c.nodes[0].members[kit.Node(3)].Equal; equal != 0 {
			t.Errorf("a member was equal up to %s to replicas that it has not compared", equal.Time())
		}
		c.checkStands(t, 0, "a member was not compared with the new replicas")
		c.nodes[2].slow = false
		c.run(t, time.Hour)
		c.checkFollows(t, 0)
	})
}

// TestRestart: a node goes by the horizon that it had.
func TestRestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 2)
		c.run(t, time.Hour)
		n := c.nodes[0]
		before := n.Horizon(0)
		if n.start(t); before == 0 || n.Horizon(0) != before {
			t.Errorf("the horizon is %d, before it was %d", n.Horizon(0), before)
		}
		c.run(t, time.Hour)
		c.checkFollows(t, 0)
	})
}

// A crash may take tombstones from a node after its peers' rounds have counted on them.
func TestFenceWaitsForARoundAfterARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 2)
		c.run(t, time.Hour)
		n := c.nodes[0]
		before := n.fence
		n.slow = true
		n.start(t)
		c.run(t, time.Hour)
		if n.fence != before {
			t.Errorf("the fence has risen from %d to %d without a round", before, n.fence)
		}
		n.slow = false
		c.run(t, time.Hour)
		c.checkFollows(t, 0)
	})
}
