package coordinator

import (
	"math"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/coordinator/quorum"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/token"
	"github.com/dunlindb/dunlin/wire"
)

// Hints stores the writes that replicas have missed, and replays them: *hinted.Handoff.
type Hints interface {
	// Keep stores a group for a replica, as far as its limits allow. It copies the
	// entries and never blocks.
	Keep(target ring.NodeID, g *wire.Group)
}

// noHost marks a replica without a hint host, in group.hintHosts.
const noHost = math.MaxUint16

// storeHint leaves a best-effort hint on this node. It does not count toward any level.
func (c *Coordinator) storeHint(target ring.NodeID, g *wire.Group) {
	if c.env.Hints != nil {
		c.env.Hints.Keep(target, g)
	}
}

// chooseHintHosts finds live nodes that store a hint for a dead replica, and count toward the level in
// its place. For a sloppy quorum they are the next nodes on the ring (Dynamo, section 4.6), and at level
// ANY it is this node. It returns the replicas that are alive or have a hint host.
func (d *delivery) chooseHintHosts(g *group, can quorum.Replicas) quorum.Replicas {
	if d.c.env.Hints == nil || d.terms.strict {
		return can
	}
	r := d.terms.view.Ring
	if d.terms.sloppy || d.terms.view.Table(g.table).Sloppy {
		first := g.token.Range()
		for step := token.RangeID(1); step < token.Ranges && !g.sets.Reached(can); step++ {
			m := r.Owner((first + step) % token.Ranges)
			used := slices.Contains(g.members, m) || slices.Contains(g.hintHosts, m)
			if !used && r.Member(m).State == ring.Normal && d.alive(m) {
				can = g.assignHintHost(m, can)
			}
		}
		return can
	}
	self, isMember := r.Index(d.c.env.Self)
	if isMember && d.terms.level == quorum.Any && r.Member(self).State == ring.Normal {
		for range g.sets { // at level ANY each set needs one response
			can = g.assignHintHost(self, can)
		}
	}
	return can
}

// assignHintHost makes a member the hint host of the first replica that the quorum lacks. If the level
// counts by datacenter, both must be in the same.
func (g *group) assignHintHost(m uint16, can quorum.Replicas) quorum.Replicas {
	r := g.d.terms.view.Ring
	for tag := range g.sets.Lacking(can).All() {
		if g.sets.ByDatacenter() && r.Member(m).Datacenter != r.Member(g.members[tag]).Datacenter {
			continue
		}
		if g.hintHosts == nil {
			g.hintHosts = slices.Repeat([]uint16{noHost}, len(g.members))
		}
		g.hintHosts[tag] = m
		can.Add(tag)
		break
	}
	return can
}

// hintFor is the request to store the group as a hint for one of its replicas.
func (g *group) hintFor(tag uint32) wire.Group {
	hint := g.wire
	hint.Target = g.replica(tag)
	return hint
}

// sendToHintHost sends the group to the hint host of one of its replicas.
func (g *group) sendToHintHost(tag uint32) {
	d, host := g.d, g.hintHosts[tag]
	if d.windows != nil {
		d.windows[host].add(&transfer{group: g, tag: tag, request: g.hintFor(tag), deadline: d.deadline})
		return
	}
	g.sendHint(tag, d.terms.view.Ring.Member(host).ID)
}

// sendHint asks a node for a synced hint. Its response counts as that of the replica.
func (g *group) sendHint(tag uint32, host ring.NodeID) {
	hint := g.hintFor(tag)
	g.d.c.env.Peers.Apply(host, &hint, g.d.deadline, g, tag)
}

// handOff turns a failed request into a hint. At level ANY a synced hint on this node can still reach
// the level. Then retried is true, and Done will be called again for the same replica.
func (g *group) handOff(tag uint32, code wire.Code) (retried bool) {
	d := g.d
	hintCounts := hintable(code) && d.terms.level == quorum.Any && d.c.env.Hints != nil
	g.mu.Lock()
	fromReplica := g.codes[tag] == codePending // and not from its hint host
	retried = fromReplica && hintCounts && g.tracker.Outcome() != quorum.Reached
	if retried {
		g.codes[tag] = codeHinting
	}
	g.mu.Unlock()
	if fromReplica {
		d.c.metrics.missed(code, g.wire.Count)
	}
	switch {
	case retried:
		g.sendHint(tag, d.c.env.Self)
	case hintable(code):
		d.c.storeHint(g.replica(tag), &g.wire)
	}
	return retried
}

// hintable reports whether a replica still needs a group after this response. It does not if the table
// was dropped, if anti-entropy has taken over (Fenced), or if it stored the rows behind the watermark (Late).
func hintable(code wire.Code) bool {
	return code != wire.OK && code != wire.UnknownTable && code != wire.Fenced && code != wire.Late
}

// replicaDeadline leaves half of the time for a hint if that can still reach the level.
func (d *delivery) replicaDeadline() time.Time {
	if d.terms.level != quorum.Any {
		return d.deadline
	}
	return d.start.Add(d.deadline.Sub(d.start) / 2)
}
