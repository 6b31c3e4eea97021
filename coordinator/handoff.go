package coordinator

import (
	"iter"
	"math"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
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
	if g.isSloppy() {
		for m := range g.nextNodes() {
			if g.sets.Reached(can) {
				break
			}
			if !slices.Contains(g.hintHosts, m) && d.alive(m) {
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

// isSloppy reports whether hints on other nodes may count toward the group's level.
func (g *group) isSloppy() bool {
	t := &g.d.terms
	return g.d.c.env.Hints != nil && !t.strict && (t.sloppy || t.view.Table(g.table).Sloppy)
}

// nextNodes are the owners of the following ranges that are no replicas of the group. They repeat.
func (g *group) nextNodes() iter.Seq[uint16] {
	r, first := g.d.terms.view.Ring, g.token.Range()
	return func(yield func(uint16) bool) {
		for step := token.RangeID(1); step < token.Ranges; step++ {
			m := r.Owner((first + step) % token.Ranges)
			if !slices.Contains(g.members, m) && r.Member(m).State == ring.Normal && !yield(m) {
				return
			}
		}
	}
}

// mayStandIn reports whether a member's hint counts for a replica. If the level counts by datacenter,
// both must be in the same.
func (g *group) mayStandIn(m uint16, tag int) bool {
	r := g.d.terms.view.Ring
	return !g.sets.ByDatacenter() || r.Member(m).Datacenter == r.Member(g.members[tag]).Datacenter
}

// assignHintHost makes a member the hint host of the first replica that the quorum lacks.
func (g *group) assignHintHost(m uint16, can quorum.Replicas) quorum.Replicas {
	for tag := range g.sets.Lacking(can).All() {
		if !g.mayStandIn(m, tag) {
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

// handOff turns a failed request into a hint. If a synced hint can still reach the level, retried is
// true, and Done will be called again for the same replica.
func (g *group) handOff(tag uint32, v wire.Verdict) (retried bool) {
	d := g.d
	var host ring.NodeID
	g.mu.Lock()
	fromReplica := g.codes[tag] == codePending // and not from its hint host
	if fromReplica && g.tracker.Outcome() != quorum.Reached {
		host, retried = g.lateHintHost(int(tag), v)
	}
	if retried {
		g.codes[tag] = codeHinting
	} else {
		g.givenUp.Add(int(tag)) // another replica may fail before Done has counted this one
	}
	g.mu.Unlock()
	if fromReplica {
		d.c.metrics.missed(v.Code, g.wire.Count)
		d.c.noteRefusedWrite(g.replica(tag), v)
	}
	switch {
	case retried:
		g.sendHint(tag, host)
	case hintable(v.Code):
		d.c.storeHint(g.replica(tag), &g.wire)
	}
	return retried
}

// lateHintHost finds the node whose hint counts in place of a replica that has failed. At level ANY
// that is this node. A sloppy quorum treats a replica whose disk is full or hangs as a dead one, and
// so uses a hint only if the other replicas are too few. Overload gets no such hint: it must slow the
// client down. g.mu is held.
func (g *group) lateHintHost(tag int, v wire.Verdict) (host ring.NodeID, ok bool) {
	d := g.d
	if d.terms.level == quorum.Any && d.c.env.Hints != nil {
		return d.c.env.Self, hintable(v.Code)
	}
	others := ^(g.tracker.Failed | g.givenUp)
	others.Remove(tag)
	sickDisk := v.DiskFull() || v.DiskHangs()
	if !sickDisk || !g.isSloppy() || g.sets.Reached(others) {
		return host, false
	}
	for m := range g.nextNodes() {
		id := d.terms.view.Ring.Member(m).ID
		used := slices.Contains(g.hintHosts, m) || slices.Contains(g.lateHosts, m)
		if !used && g.mayStandIn(m, tag) && d.c.alive(id) {
			g.lateHosts = append(g.lateHosts, m)
			return id, true
		}
	}
	return host, false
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
