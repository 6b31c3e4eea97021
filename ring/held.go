package ring

import (
	"github.com/dunlindb/dunlin/ring/token"
)

// HeldQuorum is one way to count replicas, and the ranges in which some members reach it by themselves.
// Such members can have acknowledged a write of which no other member knows.
type HeldQuorum struct {
	Datacenter string // of a local quorum; empty: a majority of all replicas
	Ranges     token.Set
}

// QuorumsHeld lists the quorums that some members reach in any range of a placement: that of all replicas
// first, then the local ones if the placement has several datacenters.
//
// It counts the current replicas. During a topology change a write needs the next ones as well, but
// an earlier write did not.
func QuorumsHeld(r *Ring, placement int, among func(NodeID) bool) (held []HeldQuorum) {
	factors := r.Factors(placement)
	scopes := Factors{{Replicas: factors.Sum()}}
	if len(factors) > 1 {
		scopes = append(scopes, factors...)
	}
	for _, scope := range scopes {
		q := HeldQuorum{Datacenter: scope.Datacenter}
		for id := range token.RangeID(token.Ranges) {
			if count(r, r.Current(placement, id), scope.Datacenter, among) > scope.Replicas/2 {
				q.Ranges.Add(id)
			}
		}
		if !q.Ranges.Empty() {
			held = append(held, q)
		}
	}
	return held
}

func count(r *Ring, replicas []uint16, datacenter string, among func(NodeID) bool) (n int) {
	for _, i := range replicas {
		if m := r.Member(i); (datacenter == "" || m.Datacenter == datacenter) && among(m.ID) {
			n++
		}
	}
	return n
}
