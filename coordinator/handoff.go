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

// Hints keeps what replicas missed, and replays it: *hinted.Handoff.
type Hints interface {
	// Keep stores a group for a replica, as far as its bounds allow. It copies the
	// entries and never blocks.
	Keep(target ring.NodeID, g *wire.Group)
}

// nobody is no member.
const nobody = math.MaxUint16

// keep leaves a group to hints, which help a replica to catch up.
func (c *Coordinator) keep(target ring.NodeID, g *wire.Group) {
	if c.env.Hints != nil {
		c.env.Hints.Keep(target, g)
	}
}

// findHolders finds live nodes that will hold the group for replicas that are not alive,
// and count in their stead: for sloppy writes the next nodes of the walk (Dynamo, section
// 4.6), for level any this one. It returns whom the group can reach, one way or the other.
func (d *delivery) findHolders(g *group, can quorum.Replicas) quorum.Replicas {
	if d.c.env.Hints == nil || d.terms.strict {
		return can
	}
	r := d.terms.view.Ring
	if d.terms.sloppy || d.terms.view.Table(g.table).Sloppy {
		first := g.token.Range()
		for step := token.RangeID(1); step < token.Ranges && !g.sets.Reached(can); step++ {
			m := r.Owner((first + step) % token.Ranges)
			if !slices.Contains(g.members, m) && !slices.Contains(g.holders, m) && r.Member(m).State == ring.Normal && d.alive(m) {
				can = g.heldBy(m, can)
			}
		}
		return can
	}
	if self, ok := r.Index(d.c.env.Self); ok && d.terms.level == quorum.Any && r.Member(self).State == ring.Normal {
		for range g.sets { // each lacks one at most
			can = g.heldBy(self, can)
		}
	}
	return can
}

// heldBy lets a member hold the group for the first replica that is lacking and that it can
// stand for: where a level counts by datacenter, for one of its own.
func (g *group) heldBy(m uint16, can quorum.Replicas) quorum.Replicas {
	r := g.d.terms.view.Ring
	for tag := range g.sets.Lacking(can).All() {
		if g.sets.ByDatacenter() && r.Member(m).Datacenter != r.Member(g.members[tag]).Datacenter {
			continue
		}
		if g.holders == nil {
			g.holders = slices.Repeat([]uint16{nobody}, len(g.members))
		}
		g.holders[tag] = m
		can.Add(tag)
		break
	}
	return can
}

// hintFor is the request to hold the group for one of its replicas.
func (g *group) hintFor(tag uint32) wire.Group {
	held := g.wire
	held.Target = g.replica(tag)
	return held
}

// sendToHolder sends the group to the node that findHolders chose for one of its replicas.
func (g *group) sendToHolder(tag uint32) {
	d, holder := g.d, g.holders[tag]
	if d.windows != nil {
		d.windows[holder].add(&transfer{group: g, tag: tag, request: g.hintFor(tag), deadline: d.deadline})
		return
	}
	g.hold(tag, d.terms.view.Ring.Member(holder).ID)
}

// hold asks a node to hold the group for one of its replicas.
func (g *group) hold(tag uint32, holder ring.NodeID) {
	held := g.hintFor(tag)
	g.d.c.env.Peers.Apply(holder, &held, g.d.deadline, g, tag)
}

// handOff takes care of what a replica missed: it becomes a hint. It reports
// that the hint may still reach the level: at level any a synced one counts.
func (g *group) handOff(tag uint32, code wire.Code) (again bool) {
	d := g.d
	g.mu.Lock()
	own := g.codes[tag] == codePending // the replica itself was asked, and not who holds for it
	again = own && hintable(code) && d.terms.level == quorum.Any && d.c.env.Hints != nil && g.tracker.Outcome() != quorum.Reached
	if again {
		g.codes[tag] = codeHolding
	}
	g.mu.Unlock()
	if own {
		d.c.metrics.missed(code, g.wire.Count)
	}
	switch {
	case again:
		g.hold(tag, d.c.env.Self)
	case hintable(code):
		d.c.keep(g.replica(tag), &g.wire)
	}
	return again
}

// hintable reports whether a replica should be given a group later that it did
// not take now: not if its table is gone, anti-entropy has carried it, or it has it, late.
func hintable(code wire.Code) bool {
	return code != wire.OK && code != wire.UnknownTable && code != wire.Fenced && code != wire.Late
}

// replicaDeadline leaves half of the time for a hint where that can save the level.
func (d *delivery) replicaDeadline() time.Time {
	if d.terms.level != quorum.Any {
		return d.deadline
	}
	return d.start.Add(d.deadline.Sub(d.start) / 2)
}
