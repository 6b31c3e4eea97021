package ring

import (
	"maps"
	"slices"
)

// This file decides which datacenters own ranges. All keyspaces share one table of owners, and
// a walk finds owners only. So a datacenter must own ranges if any keyspace has replicas there.
// Otherwise it owns none, and its nodes join and leave without moving data.

// reference is the placement that shares are computed for: the first one, and for each
// datacenter that it lacks the factor of the next placement that names it.
func reference(members []Member, placements []Placement) Placement {
	if len(placements) == 0 {
		return Placement{Strategy: SimpleStrategy, Factors: map[string]int{"": 3}}
	}
	if placements[0].Strategy == SimpleStrategy { // every member has a share
		return placements[0]
	}
	factors, anywhere := map[string]int{}, 0
	for _, p := range placements {
		if p.Strategy == SimpleStrategy {
			anywhere = max(anywhere, p.Factor())
			continue
		}
		for dc, factor := range p.Factors {
			if factors[dc] == 0 {
				factors[dc] = factor
			}
		}
	}
	// SimpleStrategy takes any owners. It needs the other datacenters only if those are too few.
	others := slices.DeleteFunc(slices.Clone(members), func(m Member) bool { return factors[m.Datacenter] > 0 })
	if len(members)-len(others) < anywhere {
		for _, m := range others {
			factors[m.Datacenter] = 1
		}
	}
	return Placement{Strategy: NetworkTopologyStrategy, Factors: factors}
}

// nextReference is the reference after the change in progress.
func (l *Layout) nextReference(placements []Placement) Placement {
	after := make([]Placement, len(placements))
	for i, p := range placements {
		after[i] = p.After()
	}
	return reference(slices.DeleteFunc(slices.Clone(l.Members), Member.leaves), after)
}

// Placeable returns the part of a placement that the current owners can hold. Where members
// that own no range would be needed, its factor is lower or missing, and a topology change has
// to give them ranges. A factor above the number of members is no such case, and stays.
// whole reports that nothing is missing.
func (l *Layout) Placeable(p Placement) (part Placement, whole bool) {
	part = Placement{Strategy: p.Strategy, Factors: maps.Clone(p.Factors)}
	short := shortfall(l.Members, l.Owners, p, l.holdsCurrent)
	maps.Copy(part.Factors, short)
	maps.DeleteFunc(part.Factors, func(_ string, factor int) bool { return factor == 0 })
	return part, len(short) == 0
}

// PlanExcludes reports whether a change in progress has planned owners that can hold only part of a
// placement, in the sense of Placeable.
func (l *Layout) PlanExcludes(p Placement) bool {
	return l.Change != nil && l.Change.Next != nil && len(shortfall(l.nextMembers(), l.Change.Next, p, l.holdsNext)) > 0
}

// shortfall has the number of replicas that a walk finds, for each datacenter where the members
// could hold more. One range tells for all, since a walk that falls short passes every owner.
func shortfall(members []Member, owners []uint16, p Placement, in func(int) bool) map[string]int {
	replicas, _ := newWalker(members, owners, p, in).replicas(0, nil)
	short := map[string]int{}
	for dc, factor := range p.Factors {
		nodes, found := 0, 0
		for i, m := range members {
			if !in(i) || p.Strategy != SimpleStrategy && m.Datacenter != dc {
				continue
			}
			nodes++
			if slices.Contains(replicas, uint16(i)) {
				found++
			}
		}
		if found < min(factor, nodes) {
			short[dc] = found
		}
	}
	return short
}
