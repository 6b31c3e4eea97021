package ring

import (
	"cmp"
	"maps"
	"slices"
)

// Steps plans how a keyspace gets from one replication to another. It returns the replications
// that the keyspace has after each topology change; the last one is to. Neither argument has a Next.
//
// No step replaces more than one replica of a range in a datacenter, and none leaves a range with
// fewer replicas than both from and to give it. Every step is an ordinary replication, so drivers
// can route by it, nodes can be replaced under it, and an abort leaves nothing half done.
//
// A step can give a datacenter its first ranges, and members can change between steps. Callers
// therefore take only the first step, and then plan again. If the limits on factors leave no such
// way, the result has a step that Plan may refuse.
func (l *Layout) Steps(from, to Placement) []Placement {
	steps := []Placement{from}
	if from.Strategy != to.Strategy {
		steps = append(steps, l.changeStrategy(from, l.landing(from, to))...)
	}
	last := steps[len(steps)-1]
	if both, needed := l.overlap(last, to); needed {
		steps = append(steps, both)
	}
	return slices.CompactFunc(append(steps, to), Placement.Equal)[1:]
}

// overlap is the step between two replications of one strategy, which has the replicas of both.
//
// A higher factor finds the same replicas and more, so within a datacenter such a change replaces
// nothing. The step is needed only where several replicas move to another datacenter.
func (l *Layout) overlap(from, to Placement) (both Placement, needed bool) {
	if from.Strategy != to.Strategy || l.size(to) > l.size(from) {
		return both, false
	}
	nodes := l.countBy(to.Strategy, l.holdsCurrent)
	both = Placement{Strategy: from.Strategy, Factors: maps.Clone(from.Factors)}
	for dc, factor := range to.Factors {
		both.Factors[dc] = max(from.Factors[dc], factor)
		needed = needed || min(factor, nodes[dc]) > from.Factors[dc]+1
	}
	return both, needed && both.Validate() == nil
}

// landing is the replication at which a change of strategy aims. It needs only members that own
// ranges, because changeStrategy compares walks over the current owners. A later step adds the rest.
func (l *Layout) landing(from, to Placement) Placement {
	part, whole := l.Placeable(to)
	switch {
	case whole:
		return to
	case to.Strategy == SimpleStrategy || l.size(part) >= min(l.size(from), l.size(to)):
		return part
	}
	return l.spread(part, from.Factor())
}

// spread gives a NetworkTopologyStrategy at least a factor in each datacenter that owns ranges.
func (l *Layout) spread(p Placement, factor int) Placement {
	wide := Placement{Strategy: p.Strategy, Factors: maps.Clone(p.Factors)}
	for dc, owners := range l.countBy(p.Strategy, l.ownsRanges) {
		wide.Factors[dc] = max(p.Factors[dc], min(factor, owners))
	}
	return wide
}

// changeStrategy returns a replication of each strategy such that the step between them keeps the
// rule. They are from and to, with factors that are raised as little as possible.
//
// The strategies choose different nodes: SimpleStrategy may take three of one rack, where
// NetworkTopologyStrategy takes one of each. With higher factors they have more in common.
func (l *Layout) changeStrategy(from, to Placement) []Placement {
	sources := l.widenings(from)
	if pair := l.cheapestPair(sources, l.widenings(to)); pair != nil || to.Strategy == SimpleStrategy {
		return pair
	}
	// This is the last resort, since replicas in a datacenter change what its local levels mean.
	return l.cheapestPair(sources, l.widenings(l.spread(to, from.Factor())))
}

// widenings lists a placement, and then the same with all factors raised by 1, 2 and so on. No
// factor is raised above the number of owners, because consistency levels count the factor.
func (l *Layout) widenings(p Placement) (all []Placement) {
	owners := l.countBy(p.Strategy, l.ownsRanges)
	for p.Validate() == nil {
		all = append(all, p)
		wider := Placement{Strategy: p.Strategy, Factors: map[string]int{}}
		for dc, factor := range p.Factors {
			wider.Factors[dc] = max(factor, min(factor+1, owners[dc], FactorMax))
		}
		if wider.Equal(p) {
			break
		}
		p = wider
	}
	return all
}

// cheapestPair finds the source and the target with the fewest replicas between which one step
// keeps the rule. It returns nil if there are none.
func (l *Layout) cheapestPair(sources, targets []Placement) []Placement {
	var pairs [][]Placement
	for _, source := range sources {
		for _, target := range targets {
			pairs = append(pairs, []Placement{source, target})
		}
	}
	slices.SortStableFunc(pairs, func(a, b []Placement) int {
		peak := cmp.Compare(max(a[0].Factor(), a[1].Factor()), max(b[0].Factor(), b[1].Factor()))
		return cmp.Or(peak, cmp.Compare(a[0].Factor()+a[1].Factor(), b[0].Factor()+b[1].Factor()))
	})
	walked := map[string][][]uint16{}
	replicas := func(p Placement) [][]uint16 {
		name := p.String()
		if walked[name] == nil {
			walked[name] = replicaSets(newWalker(l.Members, l.Owners, p, l.holdsCurrent))
		}
		return walked[name]
	}
	keepsRule := func(current, next []uint16) bool { return !l.replacesTwo(current, next) && !l.swapsTwo(current, next) }
	for _, pair := range pairs {
		if slices.EqualFunc(replicas(pair[0]), replicas(pair[1]), keepsRule) {
			return pair
		}
	}
	return nil
}

// size is how many replicas the members can hold of a range under a placement.
func (l *Layout) size(p Placement) (n int) {
	nodes := l.countBy(p.Strategy, l.holdsCurrent)
	for dc, factor := range p.Factors {
		n += min(factor, nodes[dc])
	}
	return n
}

// countBy counts some members by the names under which a strategy has its factors.
func (l *Layout) countBy(strategy string, counts func(int) bool) map[string]int {
	n := map[string]int{}
	for i, m := range l.Members {
		switch {
		case !counts(i):
		case strategy == SimpleStrategy:
			n[""]++
		default:
			n[m.Datacenter]++
		}
	}
	return n
}

func (l *Layout) ownsRanges(i int) bool { return slices.Contains(l.Owners, uint16(i)) }
