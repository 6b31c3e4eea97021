package roster

import (
	"context"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/transport"
)

// SearchEvery is how often seeds are asked for members that cannot be reached.
const SearchEvery = 5 * time.Second

// Search is a job. Who answers at a seed says who it is and where, and hears the same
// of this node: that is all that nodes need which have all been given new addresses. If
// these are each other's, no seed is needed: they meet by dialling the recorded ones.
func (r *Roster) Search(ctx context.Context) (idle bool, err error) {
	v, g := r.env.Catalog.View(), r.gossip()
	if v == nil {
		return true, nil
	}
	if peers := r.gossipPeers(v); g != nil && !slices.Equal(peers, r.searched) {
		r.searched = peers
		g.SetPeers(peers)
	}
	if slices.ContainsFunc(r.env.Transport.Status(), func(p transport.PeerStatus) bool { return !p.Connected }) {
		if err := r.env.Catalog.Joiner.Join(ctx, slices.Concat(r.env.Seeds, r.deserted(v))); err != nil {
			r.env.Logger.Debug("the search for members found nodes that are not members", "error", err)
		}
	}
	return true, nil
}

// deserted lists the recorded addresses of members that are elsewhere, of this node too.
func (r *Roster) deserted(v *schema.View) (all []string) {
	for i := range v.Ring.Members() {
		m := v.Ring.Member(uint16(i))
		at := r.env.Internode
		if m.ID != r.env.Catalog.Self() {
			at = r.env.Transport.Where(transport.Peer{ID: m.ID, Address: m.Internode})
		}
		if at != m.Internode {
			all = append(all, m.Internode)
		}
	}
	return all
}
