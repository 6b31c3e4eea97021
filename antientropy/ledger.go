package antientropy

import (
	"context"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/antientropy/internal/overlap"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// VerifiedBy reports whether a range of a placement was verified with a peer since its
// replicas last changed, as a view knows them.
func (a *AntiEntropy) VerifiedBy(v *schema.View, placement string, id token.RangeID, peer ring.NodeID) bool {
	_, ok := a.ledger.Verified(v, placement, id, peer)
	return ok
}

// Unverified is TableStatus.OldestUnverified and TableStatus.Never for all tables of a view.
func (a *AntiEntropy) Unverified(v *schema.View) (oldest time.Duration, never int) {
	_, all := a.ledger.CountAll(v)
	return all.Oldest, all.Never
}

// VerifiedByAll reports whether a range was verified with all its other replicas, in every
// placement that has it on this node, by comparisons that began after a time. It waits for
// members that are down, but not for those that are declared dead, nor for the one that takes
// the range over from this node: it gets the range only afterwards, and no quorum has the two alone.
func (a *AntiEntropy) VerifiedByAll(v *schema.View, id token.RangeID, after time.Time) bool {
	waitsFor := func(peer *ring.Member) bool { return peer.State != ring.Dead }
	for placement := range v.Ring.Placements() {
		t := overlap.Range{Placement: placement, ID: id}
		if v.HasTables(placement) && overlap.Holds(v, t, a.env.Self) && !a.verifiedIn(v, t, after, waitsFor) {
			return false
		}
	}
	return true
}

// verifiedIn is VerifiedByAll for one placement, and for the replicas that waitsFor chooses.
func (a *AntiEntropy) verifiedIn(v *schema.View, t overlap.Range, after time.Time, waitsFor func(*ring.Member) bool) bool {
	for _, i := range v.Ring.Writers(t.Placement, t.ID) {
		peer := v.Ring.Member(i)
		if peer.ID == a.env.Self || a.handsOver(v, t, peer.ID) || !waitsFor(peer) {
			continue
		}
		if began, ok := a.ledger.Verified(v, overlap.Name(v, t.Placement), t.ID, peer.ID); !ok || !began.After(after) {
			return false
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
//
// It waits only for the range's present replicas in this placement, which withhold nothing from each
// other. Waiting until this node votes again could wait for the peer, in another placement. Nor does it
// wait for a member that the change has given up: that is after the flip, so the peer has been complete.
func (a *AntiEntropy) withholds(v *schema.View, t overlap.Range, peer ring.NodeID) bool {
	if a.env.Abstains == nil {
		return false
	}
	after, abstains := a.env.Abstains(t.ID)
	return abstains && a.handsOver(v, t, peer) && !a.verifiedIn(v, t, after, v.Ring.Change().WaitsFor)
}

// Purge exchanges with all members how far deletions and expired data may be dropped. It
// is a job of its own: comparisons do not wait for members that are slow to answer.
func (a *AntiEntropy) Purge(ctx context.Context) (idle bool, err error) { return a.purge.Step(ctx) }

// Horizon is purge.Keeper's.
func (a *AntiEntropy) Horizon(id token.RangeID) int64 { return a.purge.Horizon(id) }
