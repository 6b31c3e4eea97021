package node

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/membership"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/schema"
	"github.com/dunlindb/dunlin/transport"
)

// searchEvery is how often seeds are asked for members that cannot be reached.
const searchEvery = 5 * time.Second

// searcher finds members that are elsewhere than the catalog says.
type searcher struct {
	n      *Node
	gossip []membership.Peer
}

// step is a job. Who answers at a seed says who it is and where, and hears the same
// of this node: that is all that nodes need which have all been given new addresses. If
// these are each other's, no seed is needed: they meet by dialling the recorded ones.
func (s *searcher) step(ctx context.Context) (idle bool, err error) {
	n := s.n
	v, g := n.View(), n.gossip()
	if v == nil || g == nil {
		return true, nil
	}
	if peers := n.gossipPeers(v); !slices.Equal(peers, s.gossip) {
		s.gossip = peers
		g.SetPeers(peers)
	}
	if slices.ContainsFunc(n.transport.Status(), func(p transport.PeerStatus) bool { return !p.Connected }) {
		if err := n.catalog.Join(ctx, append(n.seeds(), n.deserted(v)...)); err != nil {
			n.log.Debug("the search for members found nodes that are not members", "error", err)
		}
	}
	return true, nil
}

// deserted lists the recorded addresses of members that are elsewhere, of this node too.
func (n *Node) deserted(v *schema.View) (all []string) {
	for i := range v.Ring.Members() {
		m := v.Ring.Member(uint16(i))
		at := n.cfg.catalog().Addresses.Internode
		if m.ID != n.Self() {
			at = n.transport.Where(transport.Peer{ID: m.ID, Address: m.Internode})
		}
		if at != m.Internode {
			all = append(all, m.Internode)
		}
	}
	return all
}

// gossipPeers are the members that gossip is to be in touch with: where they have said
// to be themselves, if they were met. Those that have yet to accept this node are left out: a
// copy must not speak under the name of its original.
func (n *Node) gossipPeers(v *schema.View) (peers []membership.Peer) {
	said := map[ring.NodeID]string{}
	for _, p := range n.transport.Status() {
		said[p.ID] = p.Hello.Addresses.Gossip
	}
	for i := range v.Ring.Members() {
		if m := v.Ring.Member(uint16(i)); m.ID != n.catalog.Self() && !n.admission.Unmet(m.ID) {
			peers = append(peers, membership.Peer{ID: m.ID, Address: cmp.Or(said[m.ID], m.Gossip)})
		}
	}
	return peers
}

// dialledPeers are the members that a node keeps a connection to.
//
// While a single node gathers its first joiners, these connect to it alone. They have nothing to
// ask of each other yet, and their handshakes, one for each pair and most of them refused by a node
// that lacks the catalog, would take the CPU from the one node that all are waiting for.
func dialledPeers(v *schema.View, self ring.NodeID) []transport.Peer {
	var all, full []transport.Peer
	joining := false
	// Each node begins with the member after itself, so that not all dial the same one first.
	first, _ := v.Ring.Index(self)
	for i := range v.Ring.Members() {
		m := v.Ring.Member(uint16((int(first) + i) % v.Ring.Members()))
		if m.ID == self {
			joining = m.State == ring.Joining
			continue
		}
		if !isPeer(v, m.ID) {
			continue
		}
		peer := transport.Peer{ID: m.ID, Address: m.Internode}
		all = append(all, peer)
		if m.State != ring.Joining {
			full = append(full, peer)
		}
	}
	if joining && len(full) == 1 && v.Ring.Change().Phase == ring.Announced {
		return full
	}
	return all
}
