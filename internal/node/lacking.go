package node

import (
	"slices"

	"github.com/dunlindb/dunlin/internal/frontend/admin"
	"github.com/dunlindb/dunlin/internal/input/units"
	"github.com/dunlindb/dunlin/ring"
)

// Lacking lists why this node cannot stand in for another replica, although it may serve clients.
func (h *Healing) Lacking() []string {
	v := h.view()
	if v == nil {
		return nil // Unready says so
	}
	var damaged []admin.Quarantined
	if h.antientropy != nil { // otherwise no quarantine ends
		damaged = h.quarantined()
	}
	return lacking(v.Ring, h.self, damaged)
}

// lacking counts only what passes by itself, and is true of this node alone. A probe that all
// replicas fail together would leave a load balancer without nodes. So these do not count:
//   - ranges that a full member gains in a topology change, since all members may gain some;
//   - rows that no replica can read, or that only a newer release can decode;
//   - damage on the only member.
func lacking(r *ring.Ring, self ring.NodeID, damaged []admin.Quarantined) (reasons []string) {
	if i, member := r.Index(self); !member || r.Member(i).State == ring.Joining {
		reasons = append(reasons, `this node is joining, and does not hold its data yet: see "dunlin layout status"`)
	}
	damaged = slices.DeleteFunc(damaged, func(q admin.Quarantined) bool { return q.Phase == admin.PhaseLost || q.Phase == "kept" })
	if len(damaged) > 0 && r.Members() > 1 {
		reasons = append(reasons, "this node has "+units.Count(len(damaged), "range", "ranges")+` in quarantine: see "dunlin repair status"`)
	}
	return reasons
}
