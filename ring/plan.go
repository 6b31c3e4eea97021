package ring

import (
	"errors"
	"fmt"
	"maps"
	"slices"
)

// planTries is how many random searches may look for owners that keep the rules.
const planTries = 8

// Plan finds the next owners for a change that was announced, and all of whose members
// have come. That is a search; whether an outcome keeps the rules is quickly checked.
func (l Layout) Plan(placements []Placement) (next Layout, err error) {
	if l.Change == nil || l.Change.Phase != Announced || l.Expects() > 0 {
		return l, errNotAnnounced
	}
	next = l.Clone()
	for try := range uint64(planTries) {
		if next.Change.Next, err = l.next(l.Change.ID+try<<32, placements); err != nil {
			return l, err
		}
		if _, err = next.assign(l.Change.ID+1, 0, placements); err == nil {
			return next, nil
		}
	}
	return l, err
}

var errNotAnnounced = errors.New("ring: no announced topology change is ready to be planned")

// next finds the owners after the change.
func (l *Layout) next(seed uint64, placements []Placement) ([]uint16, error) {
	owners := slices.Clone(l.Owners)
	moved := false
	for joiner, dead := range l.Change.Replaces {
		to, ok := l.Index(joiner)
		from, known := l.Index(dead)
		if !ok || !known {
			return nil, fmt.Errorf("ring: %s cannot replace %s: one of them is not a member", joiner, dead)
		}
		for rng, o := range owners {
			if int(o) == from {
				owners[rng] = uint16(to)
			}
		}
	}
	for _, m := range l.Members {
		_, replaces := l.Change.Replaces[m.ID]
		replaced := slices.Contains(slices.Collect(maps.Values(l.Change.Replaces)), m.ID)
		moved = moved || m.State == Joining && !replaces || m.leaves() && !replaced
	}
	if !moved && !l.strands(owners, placements) {
		return owners, nil
	}
	return l.refined(owners, seed, placements)
}

// strands reports whether a member is to hold replicas after the change, but owns no range,
// so that no walk finds it: those of a datacenter that had no replicas before.
func (l *Layout) strands(owners []uint16, placements []Placement) bool {
	for i, share := range shares(l.nextMembers(), l.nextReference(placements)) {
		if share > 0 && !l.Members[i].leaves() && !slices.Contains(owners, uint16(i)) {
			return true
		}
	}
	return false
}

// refined lets the refiner place the ranges, among the members that there will be.
func (l *Layout) refined(owners []uint16, seed uint64, placements []Placement) ([]uint16, error) {
	var members []Member
	var back []uint16
	at := make([]uint16, len(l.Members))
	old := 0
	for i, m := range l.nextMembers() {
		at[i] = nobody
		if m.leaves() {
			continue
		}
		if m.State != Joining {
			old++
		}
		at[i] = uint16(len(members))
		members, back = append(members, m), append(back, uint16(i))
	}
	if old == 0 {
		return nil, errors.New("ring: no member would remain")
	}
	proposal, err := propose(members)
	if err != nil {
		return nil, err
	}
	placement := l.nextReference(placements)
	before := replicaSets(newWalker(l.Members, l.Owners, reference(l.Members, placements), l.holdsCurrent))
	for _, set := range before {
		for i, m := range set {
			set[i] = at[m]
		}
	}
	compact := make([]uint16, len(owners))
	for rng, o := range owners {
		compact[rng] = at[o]
	}
	found := refine(refinement{
		members: members, old: old, owners: compact, before: before, proposal: proposal, placement: placement, seed: seed, separate: l.joiners() <= max(l.Change.Expect, 1),
	})
	for rng, o := range found {
		found[rng] = back[o]
		if l.Members[owners[rng]].leaves() {
			owners[rng] = nobody
		}
	}
	if !l.gaveUpMany() && l.joiners() <= max(l.Change.Expect, 1) {
		l.giveBack(found, homes(owners), placements)
	}
	return found, nil
}

func (l *Layout) holdsCurrent(i int) bool { return l.Members[i].State != Joining }
func (l *Layout) holdsNext(i int) bool    { return !l.Members[i].leaves() }

// giveBack takes back moves of a plan that replace two replicas of a range in any placement:
// the search looks at the reference only.
func (l *Layout) giveBack(owners, home []uint16, placements []Placement) {
	for again := true; again; {
		again = false
		for i, p := range placements {
			if slices.ContainsFunc(placements[:i], p.Equal) {
				continue
			}
			current := replicaSets(newWalker(l.Members, l.Owners, p, l.holdsCurrent))
			walk := newWalker(l.nextMembers(), owners, p.After(), l.holdsNext)
			// A change of factors alone replaces nothing, so there the moves are to blame for any swap.
			refactored := p.Next != nil && p.Next.Strategy == p.Strategy
			breaksRule := func(current, next []uint16) bool {
				return l.replacesTwo(current, next) || refactored && l.swapsTwo(current, next)
			}
			for rng := range current {
				next, _ := walk.replicas(rng, nil)
				for at, looked := rng, 0; breaksRule(current[rng], next) && looked < len(owners); at, looked = (at+1)%len(owners), looked+1 {
					if owners[at] != home[at] {
						owners[at], again = home[at], true
						next, _ = walk.replicas(rng, next[:0])
					}
				}
			}
		}
	}
}
