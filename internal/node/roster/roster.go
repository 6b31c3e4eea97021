// Package roster knows a node's peers. It tells transport and gossip whom to be in touch with,
// searches for members that have moved, and joins what both know into who is alive.
//
// The package has no long-lived goroutines. Search is a job.
package roster

import (
	"cmp"
	"log/slog"
	"sync"
	"sync/atomic"

	"github.com/dunlindb/dunlin/internal/cluster/catalog"
	"github.com/dunlindb/dunlin/internal/cluster/membership"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/transport"
	"github.com/dunlindb/dunlin/ring"
)

// Env is what a Roster uses of the node around it. Every field is needed.
type Env struct {
	Catalog   *catalog.Catalog
	Transport *transport.Transport
	// Internode is the address that this node advertises to other nodes.
	Internode string
	// Seeds are the addresses of the setting join.
	Seeds []string
	// Unmet reports whether a member has yet to accept this node.
	Unmet  func(ring.NodeID) bool
	Logger *slog.Logger
}

// Roster is a node's peers. Search belongs to one goroutine; the other methods are safe for concurrent use.
type Roster struct {
	env Env

	membership atomic.Pointer[membership.Membership] // nil until the node is a member

	viewMu sync.Mutex // guards view, and orders the calls of Set
	view   *schema.View

	searched []membership.Peer // what Search last told gossip
}

// New makes a Roster.
func New(env Env) *Roster { return &Roster{env: env} }

// UseGossip adds gossip, which can start only once the node is a member.
func (r *Roster) UseGossip(m *membership.Membership) {
	r.membership.Store(m)
	r.Set(r.env.Catalog.View())
}

func (r *Roster) gossip() *membership.Membership { return r.membership.Load() }

// Set tells transport and membership whom to be in touch with, by the newest view that it was
// given. The catalog passes a view before it is visible, so the start of the node may pass an
// older one afterwards. That one would drop a joiner, whose join would then wait for ever.
func (r *Roster) Set(v *schema.View) {
	r.viewMu.Lock()
	defer r.viewMu.Unlock()
	if r.view != nil && r.view.Version.After(v.Version) {
		v = r.view
	}
	r.view = v

	r.env.Transport.SetPeers(dialledPeers(v, r.env.Catalog.Self()))
	if m := r.gossip(); m != nil {
		m.SetPeers(r.gossipPeers(v))
		version, hash := r.env.Catalog.Durable()
		if err := m.SetKey(r.env.Catalog.GossipKey(), version); err != nil {
			r.env.Logger.Error("could not apply the new gossip key; the previous one stays in use", "error", err)
		}
		m.SetNotice(membership.Notice{Version: version, Hash: hash, Internode: r.env.Internode, Start: r.env.Catalog.Hello().Start})
	}
}

// IsPeer reports whether requests are exchanged with a node: a member that was not given
// up by a recovery, which is for good.
func IsPeer(v *schema.View, id ring.NodeID) bool {
	i, member := v.Ring.Index(id)
	return member && (v.Ring.Member(i).State != ring.Dead || v.Ring.Member(i).Voter)
}

// gossipPeers are the members that gossip is to be in touch with: where they have said
// to be themselves, if they were met. Those that have yet to accept this node are left out: a
// copy must not speak under the name of its original.
func (r *Roster) gossipPeers(v *schema.View) (peers []membership.Peer) {
	said := map[ring.NodeID]string{}
	for _, p := range r.env.Transport.Status() {
		said[p.ID] = p.Hello.Addresses.Gossip
	}
	for i := range v.Ring.Members() {
		if m := v.Ring.Member(uint16(i)); m.ID != r.env.Catalog.Self() && !r.env.Unmet(m.ID) {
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
		if !IsPeer(v, m.ID) {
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

// Unresolved says why other nodes and drivers cannot find this node by its advertised name; nil: they can.
func (r *Roster) Unresolved() error {
	if g := r.gossip(); g != nil {
		return g.Unresolved()
	}
	return nil
}
