package ring

import (
	"slices"

	"github.com/dunlindb/dunlin/ring/token"
)

// Transfer is a range that changes its replicas, by member.
type Transfer struct {
	Range        token.RangeID
	Gained, Lost []uint16 // Lost: those that are waited for
	Rest         []uint16 // current replicas that stay, and are waited for
	// NewFactors says that the keyspace's replication changes. A gained replica then need not take
	// the place of a lost one: it may be one for three, or in another datacenter.
	NewFactors bool
}

// Transfers lists the ranges of a placement that change.
func (r *Ring) Transfers(placement int) (all []Transfer) {
	newFactors := !slices.Equal(r.Factors(placement), r.NextFactors(placement))
	for id := range token.RangeID(token.Ranges) {
		if !r.Changes(placement, id) {
			continue
		}
		x := Transfer{Range: id, NewFactors: newFactors}
		current, next := r.Current(placement, id), r.Next(placement, id)
		for _, m := range next {
			if !slices.Contains(current, m) {
				x.Gained = append(x.Gained, m)
			}
		}
		for _, m := range current {
			switch {
			case !r.change.WaitsFor(r.Member(m)):
			case slices.Contains(next, m):
				x.Rest = append(x.Rest, m)
			default:
				x.Lost = append(x.Lost, m)
			}
		}
		all = append(all, x)
	}
	return all
}

// Outgoing are the members that must know of a phase before the next, and that ranges
// come from: those that lose the range; or all that have it, if more come: then some
// displace nobody, or one that is lost, and what that one had must be found elsewhere.
func (x *Transfer) Outgoing() []uint16 {
	if x.NewFactors && len(x.Gained) > 0 {
		return slices.Concat(x.Lost, x.Rest)
	}
	if len(x.Lost) > 0 && len(x.Lost) >= len(x.Gained) {
		return x.Lost
	}
	return slices.Concat(x.Lost, x.Rest)
}

// Sources are the members with which one has to be equal before reads may ask the replicas
// after the change: none, if it neither takes the range over nor keeps it while others go.
func (x *Transfer) Sources(me uint16) (all []uint16) {
	switch {
	case slices.Contains(x.Gained, me):
		all = x.Outgoing()
	case (len(x.Gained) == 0 || x.NewFactors) && slices.Contains(x.Rest, me):
		all = x.Lost
	}
	return slices.DeleteFunc(slices.Clone(all), func(m uint16) bool { return m == me })
}
