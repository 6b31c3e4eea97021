package ring

import (
	"fmt"
	"slices"

	"github.com/dunlindb/dunlin/ring/token"
)

// GainsError refuses a change that would replace more than one replica of a range in a
// datacenter at once, which leaves too little that quorums before and after have in common.
type GainsError struct{ Ranges int }

// Error says what to do.
func (e *GainsError) Error() string {
	return fmt.Sprintf("ring: the change would replace more than one replica at once in %d ranges: make it in smaller steps, such as one node at a time",
		e.Ranges)
}

// checkMoves reports which rule the next owners of a change break, by the ring of it:
//
//   - every range has as many replicas as its keyspace wants and members can hold; the walk
//     sees to it that they are distinct nodes, in distinct zones as far as there are any;
//   - one replica of a range in a datacenter is replaced at a time. A range that gets more replicas than it
//     had may gain several: each of them is compared with all that have it. So may all if
//     several members died at once: then what quorums before and after have in common is lost
//     whatever is done.
//
// How evenly they are spread, and how much moves, is the planner's business.
func (l *Layout) checkMoves(r *Ring, placements []Placement) error {
	twice := 0
	for i, p := range placements {
		if slices.ContainsFunc(placements[:i], p.Equal) {
			continue
		}
		placement := r.PlacementOf(i)
		want := newWalker(l.nextMembers(), nil, p.After(), l.holdsNext).need
		for rng := range token.RangeID(token.Ranges) {
			current, next := r.Current(placement, rng), r.Next(placement, rng)
			if len(next) != want {
				return fmt.Errorf("ring: range %d would have %d replicas instead of %d", rng, len(next), want)
			}
			if l.replacesTwo(current, next) {
				twice++
			}
		}
	}
	if twice > 0 && !l.gaveUpMany() {
		return &GainsError{Ranges: twice}
	}
	return nil
}

// replacesTwo reports whether two replicas of a range in a datacenter are replaced at once.
func (l *Layout) replacesTwo(current, next []uint16) bool {
	return len(next) <= len(current) && l.gainsTwice(current, next)
}

// swapsTwo reports whether a datacenter both loses and gains more than one of a range's replicas.
// Voters allow that in a range that grows, but planners avoid it.
func (l *Layout) swapsTwo(current, next []uint16) bool {
	only := func(in, notIn []uint16, datacenter string) (n int) {
		for _, m := range in {
			if l.Members[m].Datacenter == datacenter && !slices.Contains(notIn, m) {
				n++
			}
		}
		return n
	}
	return slices.ContainsFunc(next, func(m uint16) bool {
		datacenter := l.Members[m].Datacenter
		return only(next, current, datacenter) > 1 && only(current, next, datacenter) > 1
	})
}

// gainsTwice reports whether a datacenter gains more than one of a range's replicas.
func (l *Layout) gainsTwice(current, next []uint16) bool {
	var gained []string
	for _, m := range next {
		if dc := l.Members[m].Datacenter; !slices.Contains(current, m) {
			if slices.Contains(gained, dc) {
				return true
			}
			gained = append(gained, dc)
		}
	}
	return false
}

// gaveUpMany reports whether several members died at once, as in a recovery.
func (l *Layout) gaveUpMany() bool {
	dead := 0
	for _, m := range l.Members {
		if m.State == Dead {
			dead++
		}
	}
	return dead > 1
}
