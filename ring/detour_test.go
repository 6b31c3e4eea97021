package ring

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/dunlindb/dunlin/ring/token"
)

func across(factors map[string]int) Placement {
	return Placement{Strategy: NetworkTopologyStrategy, Factors: factors}
}

// scattered is a layout whose datacenters dc1, dc2 … have so many nodes, in random racks. Those of
// the first owning datacenters own random ranges, which is harder on a planner than refined owners.
func scattered(random *rand.Rand, racks, owning int, nodes ...int) Layout {
	l := Bootstrap(Member{}, 1)
	l.Members = nil
	owners := 0
	for dc, n := range nodes {
		for range n {
			m := newMember(random, fmt.Sprint("r", random.IntN(racks)))
			m.Datacenter = fmt.Sprint("dc", dc+1)
			l.Members = append(l.Members, m)
		}
		if dc < owning {
			owners += n
		}
	}
	for rng := range l.Owners {
		l.Owners[rng] = uint16(random.IntN(owners))
	}
	return l
}

func TestSteps(t *testing.T) {
	racked := scattered(rand.New(rand.NewPCG(1, 1)), 1, 1, 9, 3)
	for i := range racked.Members {
		racked.Members[i].Zone = fmt.Sprint("r", i%3)
	}
	flat := scattered(rand.New(rand.NewPCG(1, 1)), 1, 2, 3, 3)
	both, second := across(map[string]int{"dc1": 3, "dc2": 3}), across(map[string]int{"dc2": 3})
	for _, tc := range []struct {
		name     string
		layout   Layout
		from, to Placement
		want     []Placement
	}{
		{"nothing to do", racked, simple(3), simple(3), nil},
		{"a higher factor", racked, network(1), network(5), []Placement{network(5)}},
		{"a lower factor", racked, simple(5), simple(1), []Placement{simple(1)}},
		{"a new datacenter", racked, network(3), both, []Placement{both}},
		{"a strategy that differs in one replica", racked, simple(2), network(2), []Placement{network(2)}},
		{"racks", racked, simple(3), network(3), []Placement{network(4), network(3)}},
		{"racks and a new datacenter", racked, simple(3), both, []Placement{network(4), both}},
		{"a move", flat, network(3), second, []Placement{both, second}},
	} {
		if got := tc.layout.Steps(tc.from, tc.to); !slices.EqualFunc(got, tc.want, Placement.Equal) {
			t.Errorf("%s: the steps are %v, want %v", tc.name, got, tc.want)
		}
	}
}

// TestStepsKeepTheRule takes a keyspace to a random replication as the catalog does: it plans, makes
// the first step as a topology change, and plans again.
func TestStepsKeepTheRule(t *testing.T) {
	seeds := uint64(300)
	if testing.Short() {
		seeds = 30
	}
	detours := 0
	for seed := range seeds {
		random := rand.New(rand.NewPCG(seed, 38))
		nodes := []int{1 + random.IntN(14), 1 + random.IntN(7), 1 + random.IntN(4)}[:1+random.IntN(3)]
		owning := len(nodes)
		if seed%4 == 0 && !testing.Short() { // a datacenter's first ranges take a search
			owning = 1 + random.IntN(len(nodes))
		}
		l := scattered(random, 1+random.IntN(6), owning, nodes...)
		from, to := anyPlacement(random, nodes[:owning], random.IntN(3) > 0), anyPlacement(random, nodes, random.IntN(3) == 0)
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Logf("nodes %v, of which %d datacenters own ranges: from %v to %v", nodes, owning, from, to)
			if followSteps(t, l, from, to) > 1 {
				detours++
			}
		})
	}
	if detours < int(seeds)/10 {
		t.Errorf("only %d of %d changes took several steps", detours, seeds)
	}
}

// anyPlacement has up to 5 replicas in some datacenters, and at most one more than those have nodes.
func anyPlacement(random *rand.Rand, nodes []int, anywhere bool) Placement {
	if anywhere {
		return simple(1 + random.IntN(min(5, nodes[0])))
	}
	p := across(map[string]int{})
	for _, dc := range random.Perm(len(nodes))[:1+random.IntN(len(nodes))] {
		p.Factors[fmt.Sprint("dc", dc+1)] = 1 + random.IntN(min(5, nodes[dc]+1))
	}
	return p
}

// followSteps returns the number of topology changes that it took.
func followSteps(t *testing.T, l Layout, from, to Placement) (steps int) {
	floor, version := min(l.size(from), l.size(to)), uint64(1)
	for now := from; !now.Equal(to); steps++ {
		if steps == 5 {
			t.Fatalf("the keyspace is still at %v", now)
		}
		step := l.Steps(now, to)[0]
		for dc, factor := range step.Factors {
			if nodes := l.countBy(step.Strategy, l.holdsCurrent)[dc]; factor > max(nodes, from.Factors[dc], to.Factors[dc]) {
				t.Fatalf("the step to %v raises a factor above %d nodes", step, nodes)
			}
		}
		changing := now
		changing.Next = &step
		next := carry(t, l, &version, Plan{Kind: "replication"}, []Placement{changing})
		for rng := range token.Ranges {
			before, after := naive(l, now, rng), naive(next, step, rng)
			if len(after) < floor || mostReplaced(&l, before, after) > 1 {
				t.Fatalf("from %v to %v, range %d goes from the members %v to %v", now, step, rng, before, after)
			}
		}
		l, now = next, step
	}
	return steps
}

// mostReplaced is the largest number of replicas that a datacenter both loses and gains.
func mostReplaced(l *Layout, before, after []uint16) (most int) {
	lost, gained := map[string]int{}, map[string]int{}
	for i, m := range l.Members {
		switch was, is := slices.Contains(before, uint16(i)), slices.Contains(after, uint16(i)); {
		case was && !is:
			lost[m.Datacenter]++
		case is && !was:
			gained[m.Datacenter]++
		}
		most = max(most, min(lost[m.Datacenter], gained[m.Datacenter]))
	}
	return most
}

// TestNewQuorumsKnowOldWrites: in any change of replication, each majority of a range's next
// replicas has a member that is in a given majority of its current ones, or is compared with one of
// those. The same holds within a datacenter.
func TestNewQuorumsKnowOldWrites(t *testing.T) {
	l := scattered(rand.New(rand.NewPCG(2, 2)), 2, 2, 7, 4)
	for _, tc := range []struct {
		from, to Placement
		within   string // a datacenter; empty: all
	}{
		{simple(3), network(4), ""},
		{simple(9), network(3), ""},
		{network(3), across(map[string]int{"dc1": 1, "dc2": 3}), "dc1"},
		{across(map[string]int{"dc1": 5, "dc2": 3}), across(map[string]int{"dc1": 3, "dc2": 4}), "dc1"},
	} {
		moving := l.Clone()
		moving.Change = &Change{ID: 2, Phase: Streaming, Next: l.Owners}
		tc.from.Next = &tc.to
		r, err := New(&moving, 3, []Placement{tc.from})
		if err != nil {
			t.Fatal(err)
		}
		elsewhere := func(m uint16) bool { return tc.within != "" && l.Members[m].Datacenter != tc.within }
		for _, x := range r.Transfers(0) {
			current := slices.DeleteFunc(slices.Clone(r.Current(0, x.Range)), elsewhere)
			next := slices.DeleteFunc(slices.Clone(r.Next(0, x.Range)), elsewhere)
			for _, written := range majorities(current) {
				has := func(m uint16) bool { return slices.Contains(written, m) }
				ignorant := slices.DeleteFunc(slices.Clone(next), func(m uint16) bool { return has(m) || slices.ContainsFunc(x.Sources(m), has) })
				if len(ignorant) > len(next)/2 {
					t.Fatalf("%v to %v, range %d: %v of %v miss a write to %v", tc.from, tc.to, x.Range, ignorant, next, written)
				}
			}
		}
	}
}

// majorities lists the smallest majorities of some members.
func majorities(members []uint16) (all [][]uint16) {
	for mask := range 1 << len(members) {
		var some []uint16
		for i, m := range members {
			if mask>>i&1 == 1 {
				some = append(some, m)
			}
		}
		if len(some) == len(members)/2+1 {
			all = append(all, some)
		}
	}
	return all
}
