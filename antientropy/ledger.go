package antientropy

import (
	"context"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/antientropy/overlap"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/schema"
	"github.com/dunlindb/dunlin/token"
)

// VerifiedBy reports whether a range of a placement was verified with a peer since its
// replicas last changed, as a view knows them.
func (a *AntiEntropy) VerifiedBy(v *schema.View, placement string, id token.RangeID, peer ring.NodeID) bool {
	_, ok := a.ledger.Verified(v, placement, id, peer)
	return ok
}

// VerifiedByAll reports whether a range was verified with all its other replicas, in every
// placement that has it on this node, by comparisons that began after a time. It waits for
// members that are down, but not for those that the cluster has given up, nor for the one that takes
// the range over from this node: it gets the range only afterwards, and no quorum has the two alone.
func (a *AntiEntropy) VerifiedByAll(v *schema.View, id token.RangeID, after time.Time) bool {
	for placement := range v.Ring.Placements() {
		name, t := overlap.Name(v, placement), overlap.Range{Placement: placement, ID: id}
		if name == "" || !overlap.Holds(v, t, a.env.Self) {
			continue
		}
		for _, i := range v.Ring.Writers(placement, id) {
			peer := v.Ring.Member(i)
			if peer.ID == a.env.Self || a.handsOver(v, t, peer.ID) || peer.State == ring.Dead {
				continue
			}
			if began, ok := a.ledger.Verified(v, name, id, peer.ID); !ok || !began.After(after) {
				return false
			}
		}
	}
	return true
}

// handsOver reports whether a topology change takes a range from this node and gives it to a peer.
// Both hold the range.
func (a *AntiEntropy) handsOver(v *schema.View, t overlap.Range, peer ring.NodeID) bool {
	self, _ := v.Ring.Index(a.env.Self)
	return overlap.Gains(v, t, peer) && !slices.Contains(v.Ring.Next(t.Placement, t.ID), self)
}

// withholds reports whether a peer must not verify a range with this node yet. The peer would take its
// place in quorums, and vote without what this node has forgotten.
func (a *AntiEntropy) withholds(v *schema.View, t overlap.Range, peer ring.NodeID) bool {
	return a.env.Abstains != nil && a.env.Abstains(t.ID) && a.handsOver(v, t, peer)
}

// Purge exchanges with all members how far deletions and expired data may be dropped. It
// is a job of its own: comparisons do not wait for members that are slow to answer.
func (a *AntiEntropy) Purge(ctx context.Context) (idle bool, err error) { return a.purge.Step(ctx) }

// Horizon is purge.Keeper's.
func (a *AntiEntropy) Horizon(id token.RangeID) int64 { return a.purge.Horizon(id) }
