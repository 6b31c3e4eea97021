package quorum

import (
	"math/rand/v2"
	"slices"

	"github.com/dunlindb/dunlin/ring"
)

// BatchHolders is the number of batchlog replicas of a logged batch, if enough are alive.
const BatchHolders = 2

// Holders lists the possible batchlog replicas of a batch that self coordinates, best first: the other live
// members of its datacenter, in other zones than its own, and in different ones. Chance decides among
// equals. The coordinator is listed only if there is no other member, or none is alive and the
// level is Any. The error is an *UnavailableError.
func Holders(r *ring.Ring, self ring.NodeID, level Level, alive func(ring.NodeID) bool, chance uint64) ([]ring.NodeID, error) {
	at, ok := r.Index(self)
	if !ok {
		return nil, &UnavailableError{Need: 1, Detail: "cannot store the batch log: this node is not a cluster member"}
	}
	me := r.Member(at)
	others := staying(r, at, func(m uint16) bool { return r.Member(m).Datacenter == me.Datacenter })
	if len(others) == 0 && me.State != ring.Normal { // the whole datacenter comes or goes
		others = staying(r, at, func(uint16) bool { return true })
	}
	alone := len(others) == 0
	others = slices.DeleteFunc(others, func(m uint16) bool { return !alive(r.Member(m).ID) })
	switch {
	case len(others) > 0:
		return spread(r, others, me.Zone, chance), nil
	case me.State == ring.Normal && (alone || level == Any):
		return []ring.NodeID{self}, nil
	}
	return nil, &UnavailableError{Need: 1, Datacenter: me.Datacenter, Detail: "a logged batch must be stored on another node first"}
}

// staying lists some of the other members that neither join nor leave.
func staying(r *ring.Ring, self uint16, some func(member uint16) bool) []uint16 {
	all := make([]uint16, 0, r.Members())
	for m := range uint16(r.Members()) {
		if m != self && r.Member(m).State == ring.Normal && some(m) {
			all = append(all, m)
		}
	}
	return all
}

// spread orders members: one of each other zone, the rest of these, and then those of the own zone.
func spread(r *ring.Ring, members []uint16, own string, chance uint64) []ring.NodeID {
	random := rand.NewPCG(chance, chance)
	var first, further, beside []ring.NodeID
	var zones []string
	for n := uint64(len(members)); n > 0; n-- {
		i := random.Uint64() % n
		m := r.Member(members[i])
		members[i] = members[n-1]
		switch {
		case m.Zone == own:
			beside = append(beside, m.ID)
		case slices.Contains(zones, m.Zone):
			further = append(further, m.ID)
		default:
			first, zones = append(first, m.ID), append(zones, m.Zone)
		}
	}
	return slices.Concat(first, further, beside)
}
