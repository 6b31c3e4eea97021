package sim

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/google/uuid"

	api "github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/node"
	"github.com/dunlindb/dunlin/internal/test/sim/layouts"
	"github.com/dunlindb/dunlin/ring"
)

// decommission takes a node out that is alive.
func decommission(ctx context.Context, n *node.Node, id ring.NodeID) error {
	return begin(ctx, n, api.ChangeRequest{Kind: api.KindDecommission, Node: id.String()})
}

// remove gives dead nodes up.
func remove(ctx context.Context, n *node.Node, ids ...ring.NodeID) error {
	r := api.ChangeRequest{Kind: api.KindRemove, Node: ids[0].String()}
	for _, id := range ids[1:] {
		r.Nodes = append(r.Nodes, id.String())
	}
	return giveUp(ctx, n, r)
}

// replace lets the next node that joins take a dead one's ranges.
func replace(ctx context.Context, n *node.Node, id ring.NodeID) error {
	return giveUp(ctx, n, api.ChangeRequest{Kind: api.KindReplace, Node: id.String()})
}

// giveUp accepts the loss of a quorum once that was refused. It never accepts the loss of a last
// replica, whose refusal comes first, and has no plan.
func giveUp(ctx context.Context, n *node.Node, r api.ChangeRequest) error {
	plan, err := n.Topology.Change(ctx, r)
	if err == nil || len(plan.QuorumLosses) == 0 {
		return err
	}
	r.AcceptDataLoss = true
	return begin(ctx, n, r)
}

// moveZone changes a node's zone.
func moveZone(ctx context.Context, n *node.Node, id ring.NodeID, zone string) error {
	return begin(ctx, n, api.ChangeRequest{Kind: api.KindZone, Node: id.String(), Zone: zone})
}

// replicate changes how many replicas the built-in keyspace has, by datacenter.
func replicate(ctx context.Context, n *node.Node, factors map[string]int) error {
	return begin(ctx, n, api.ChangeRequest{Kind: api.KindReplication, Keyspace: schema.BuiltinKeyspace, Factors: factors})
}

func begin(ctx context.Context, n *node.Node, r api.ChangeRequest) error {
	_, err := n.Topology.Change(ctx, r)
	return err
}

// mover is an operator who changes the layout again and again.
type mover struct {
	c      *Cluster
	rand   *rand.Rand
	losses bool // machines may burn
	apart  bool // there are two datacenters
	burnt  int  // how many did
	last   time.Time
	seen   layouts.Watch
	log    []string
}

// opPatience is how long an operator waits for one command.
const opPatience = 20 * time.Second

// burnEvery is the least time between two machines that burn: what only one other
// replica has must have reached a third.
const burnEvery = 8 * time.Minute

// run changes the layout until ctx ends.
func (m *mover) run(ctx context.Context) {
	m.last = time.Now().Add(-burnEvery / 2)
	due := time.Now()
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(time.Second):
		}
		m.watch()
		if !time.Now().Before(due) {
			m.change(ctx)
			due = time.Now().Add(time.Duration(1+m.rand.IntN(4)) * time.Second)
		}
	}
}

// watch looks at the layouts that nodes serve by.
func (m *mover) watch() {
	for _, h := range m.c.holders() {
		m.seen.See(h.Self(), h.View())
	}
}

// at is the node of some machine that is up and a member in good standing.
func (m *mover) at(except int) (*node.Node, bool) {
	with := m.c.present()
	m.rand.Shuffle(len(with), func(i, j int) { with[i], with[j] = with[j], with[i] })
	for _, i := range with {
		if n, ok := m.c.operated(i); ok && i != except {
			return n, true
		}
	}
	return nil, false
}

// operated is the node of a machine, if it is up and a member.
func (c *Cluster) operated(i int) (*node.Node, bool) {
	m := c.machines[i]
	m.turn <- struct{}{}
	defer func() { <-m.turn }()
	if m.boot == nil || m.absent.Load() {
		return nil, false
	}
	n, ok := m.boot.node.(*node.Node)
	return n, ok && n.View() != nil
}

// change does one thing, as far as the cluster lets it.
func (m *mover) change(ctx context.Context) {
	with, without := m.c.present(), m.c.without()
	n, ok := m.at(-1)
	if !ok {
		return
	}
	members := n.View().Ring.Members()
	if n.View().Ring.Change() != nil && m.rand.IntN(10) > 0 {
		return // mostly one at a time; sometimes two at once, or an abort
	}
	switch draw := m.rand.IntN(100); {
	case draw < 8:
		m.do(ctx, "abort", func(ctx context.Context) error {
			_, err := n.Topology.Abort(ctx)
			return err
		})
	case draw < 16 || m.apart && draw < 50:
		if !m.apart {
			m.queueReplication(ctx, n)
			return
		}
		factors := m.otherDatacenters(n)
		m.do(ctx, fmt.Sprint("replication factors ", factors), func(ctx context.Context) error {
			return replicate(ctx, n, factors)
		})
	case draw < 22:
		if mover, ok := m.c.operated(with[m.rand.IntN(len(with))]); ok {
			zone := fmt.Sprint("z", 1+m.rand.IntN(3))
			m.do(ctx, fmt.Sprint("node ", mover.Self(), " moves to zone ", zone), func(ctx context.Context) error { return moveZone(ctx, n, mover.Self(), zone) })
		}
	case draw < 44 && m.losses && members > 4 && time.Since(m.last) > burnEvery:
		m.burn(ctx, with[m.rand.IntN(len(with))])
	case len(without) > 0 && (members <= 4 || draw < 68):
		i := without[m.rand.IntN(len(without))]
		m.note("machine %d joins", i)
		m.c.Enter(i)
	case members > 4:
		i := with[m.rand.IntN(len(with))]
		if leaver, ok := m.c.operated(i); ok {
			m.do(ctx, fmt.Sprint("machine ", i, " leaves"), func(ctx context.Context) error { return decommission(ctx, n, leaver.Self()) })
		}
	}
}

// queueReplication asks for one to three replications in a row, of either strategy.
func (m *mover) queueReplication(ctx context.Context, n *node.Node) {
	for range 1 + m.rand.IntN(3) {
		r := api.ChangeRequest{Kind: api.KindReplication, Keyspace: schema.BuiltinKeyspace, Queue: true}
		r.Strategy, r.Factors = ring.NetworkTopologyStrategy, map[string]int{"datacenter1": 3 + m.rand.IntN(2)}
		if m.rand.IntN(3) == 0 {
			r.Strategy, r.Factors = ring.SimpleStrategy, map[string]int{"": 3}
		}
		m.do(ctx, fmt.Sprint("replication ", r.Strategy, " ", r.Factors), func(ctx context.Context) error { return begin(ctx, n, r) })
	}
}

func (m *mover) do(ctx context.Context, what string, f func(context.Context) error) {
	ctx, cancel := context.WithTimeout(ctx, opPatience)
	defer cancel()
	m.note("%s: %v", what, f(ctx))
}

func (m *mover) note(f string, args ...any) {
	m.log = append(m.log, fmt.Sprintf("%10s  ", m.c.Elapsed().Round(time.Millisecond))+fmt.Sprintf(f, args...))
}

// replacePatience is after how long a node is removed whose replacement does not come,
// such as when its join was aborted for another's and it has joined as any node since.
const replacePatience = 3 * time.Minute

// burnPatience bounds how long a dead node may take to be given up.
const burnPatience = 15 * time.Minute

// burn loses a machine for good, and has its node removed or replaced, even if the
// faults end meanwhile.
func (m *mover) burn(ctx context.Context, i int) {
	n, ok := m.c.operated(i)
	if !ok {
		return
	}
	dead, version, replaced := n.Self(), n.View().Version.Number, m.rand.IntN(2) == 0
	m.c.machines[i].absent.Store(true)
	m.c.Kill(i, true, 0)
	m.c.machines[i].disk.Wipe()
	m.last = time.Now()
	m.burnt++
	m.note("machine %d burns, replaced: %v", i, replaced)
	armed := false
	ctx = context.WithoutCancel(ctx)
	for m.isMember(dead, version) && time.Since(m.last) < burnPatience {
		time.Sleep(time.Second)
		m.watch()
		other, ok := m.at(i)
		if !ok {
			continue
		}
		try, cancel := context.WithTimeout(ctx, opPatience)
		switch change := other.View().Ring.Change(); {
		case m.settling(other, dead):
		case change != nil && change.Phase == ring.Flipped:
			_ = remove(try, other, dead) // so that the change does without it
		case change != nil:
			_, _ = other.Topology.Abort(try) // it may wait for the dead
		case !replaced || time.Since(m.last) > replacePatience:
			_ = remove(try, other, dead)
		case !armed:
			armed = replace(try, other, dead) == nil
		case m.c.machines[i].absent.Load():
			m.c.Enter(i)
		default:
			armed = false // somebody may have taken the order back
		}
		cancel()
	}
}

// settling reports whether the change on its way gives a node up.
func (m *mover) settling(n *node.Node, dead ring.NodeID) bool {
	r := n.View().Ring
	i, ok := r.Index(dead)
	return ok && r.Member(i).State == ring.Dead
}

// isMember reports whether anybody who knows a version of the catalog has a node as a
// member, or nobody is up who could tell.
func (m *mover) isMember(id ring.NodeID, version uint64) bool {
	known := false
	for _, h := range m.c.holders() {
		v := h.View()
		if v.Version.Number < version {
			continue
		}
		if _, is := v.Ring.Index(id); is {
			return true
		}
		known = true
	}
	return !known
}

// awaitSettled waits until no change is on its way and all nodes have the same
// catalog, at most for a patience, and returns what keeps it.
func (c *Cluster) awaitSettled(patience time.Duration) (left string) {
	for began := time.Now(); ; time.Sleep(time.Second) {
		left = ""
		versions := map[uint64]uuid.UUID{}
		for _, h := range c.holders() {
			v := h.View()
			versions[v.Version.Number] = v.Cluster
			if change := v.Ring.Change(); change != nil {
				left = fmt.Sprintf("a change %s is still %s: %s", change.Kind, change.Phase, progressOf(h))
			}
			if left == "" {
				left = queuedIn(v)
			}
			if left == "" {
				left = c.unclean(h)
			}
		}
		if left == "" && len(versions) > 1 {
			left = fmt.Sprintf("nodes serve by different catalogs: %v", versions)
		}
		if left == "" || time.Since(began) > patience {
			return left
		}
	}
}

// queuedIn names a change of replication that waits in the queue of a view.
func queuedIn(v *schema.View) string {
	for _, k := range v.Keyspaces() {
		if k.Queued != nil {
			return fmt.Sprintf("keyspace %s still has a queued change: %+v", k.Name, *k.Queued)
		}
	}
	return ""
}

// progressOf is how far a change is, as a node tells.
func progressOf(n *node.Node) string {
	p, err := n.Topology.Progress(context.Background())
	if err != nil || p == nil {
		return fmt.Sprint(err)
	}
	return fmt.Sprintf("%d of %d, %+v; %q", p.Done, p.Ranges, p.Nodes, p.Waiting)
}

// unclean names a range that a node has rows of and does not hold.
func (c *Cluster) unclean(h *node.Node) string {
	v := h.View()
	me, member := v.Ring.Index(h.Self())
	leaves, err := h.Replica().Leaves.All(context.Background())
	if err != nil {
		return err.Error()
	}
	for _, l := range leaves {
		if t := v.Table(l.Table); member && t != nil && !v.Ring.Holds(t.Placement, l.Range, me) {
			return fmt.Sprintf("node %s has rows of range %d, which it does not hold", h.Self(), l.Range)
		}
	}
	return ""
}
