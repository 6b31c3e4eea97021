package roster

import (
	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/internal/cluster/membership"
	"github.com/dunlindb/dunlin/ring"
)

// Alive reports whether a peer can be expected to answer a write: it can be reached,
// and does not let all of them wait for too long.
func (r *Roster) Alive(id ring.NodeID) bool {
	return r.env.Transport.Peer(id).OwesWrites <= coordinator.Patience && r.Reachable(id)
}

// AliveOrSelf reports whether a member answers, this node included.
func (r *Roster) AliveOrSelf(id ring.NodeID) bool { return id == r.env.Catalog.Self() || r.Alive(id) }

// Reachable reports whether the stream to a peer is open, and gossip has not seen the process
// at its other end die.
func (r *Roster) Reachable(id ring.NodeID) bool {
	if !r.env.Transport.Peer(id).Connected {
		return false
	}
	s := r.Gossiped(id)
	return s.Alive || !s.Dead(r.env.Transport.StartOf(id))
}

// Gossiped is what gossip knows of a peer. Before gossip has started, it has heard of none.
func (r *Roster) Gossiped(id ring.NodeID) membership.Status {
	if m := r.gossip(); m != nil {
		return m.Status(id)
	}
	return membership.Status{}
}

// FailoverPeers lists the reachable members of this node's datacenter, which share its load balancer
// and its clients. If there are none, it lists those of the other datacenters.
func (r *Roster) FailoverPeers() []ring.NodeID {
	members := r.env.Catalog.View().Ring
	self, isMember := members.Index(r.env.Catalog.Self())
	var near, far []ring.NodeID
	for i := range uint16(members.Members()) {
		m := members.Member(i)
		switch {
		case m.ID == r.env.Catalog.Self() || !r.Reachable(m.ID):
		case isMember && m.Datacenter == members.Member(self).Datacenter:
			near = append(near, m.ID)
		default:
			far = append(far, m.ID)
		}
	}
	if len(near) == 0 {
		return far
	}
	return near
}
