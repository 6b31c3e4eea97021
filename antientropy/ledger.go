package antientropy

import (
	"context"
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
// members that are down, but not for those that the cluster has given up.
func (a *AntiEntropy) VerifiedByAll(v *schema.View, id token.RangeID, after time.Time) bool {
	for placement := range v.Ring.Placements() {
		name := overlap.Name(v, placement)
		if name == "" || !overlap.Holds(v, overlap.Range{Placement: placement, ID: id}, a.env.Self) {
			continue
		}
		for _, i := range v.Ring.Writers(placement, id) {
			peer := v.Ring.Member(i)
			if peer.ID == a.env.Self || peer.State == ring.Dead {
				continue
			}
			if began, ok := a.ledger.Verified(v, name, id, peer.ID); !ok || !began.After(after) {
				return false
			}
		}
	}
	return true
}

// Purge exchanges with all members how far deletions and expired data may be dropped. It
// is a job of its own: comparisons do not wait for members that are slow to answer.
func (a *AntiEntropy) Purge(ctx context.Context) (idle bool, err error) { return a.purge.Step(ctx) }

// Horizon is purge.Keeper's.
func (a *AntiEntropy) Horizon(id token.RangeID) int64 { return a.purge.Horizon(id) }
