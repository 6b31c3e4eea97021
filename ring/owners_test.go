package ring

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"

	"github.com/dunlindb/dunlin/ring/token"
)

func byDatacenter(factors map[string]int) Placement {
	return Placement{Strategy: NetworkTopologyStrategy, Factors: factors}
}

var (
	inOne  = byDatacenter(map[string]int{"dc1": 3})
	inBoth = byDatacenter(map[string]int{"dc1": 3, "dc2": 3})
)

// withIdleDatacenter is version 2 of a layout whose members in dc2 own nothing.
func withIdleDatacenter(t *testing.T, random *rand.Rand, first, second, zones int) Layout {
	t.Helper()
	var members []Member
	for i := range first + second {
		m := newMember(random, fmt.Sprint("z", i%zones))
		if i >= first {
			m.Datacenter = "dc2"
		}
		members = append(members, m)
	}
	l, err := Bootstrap(members[0], 1).Join(2, members[1:], []Placement{inOne})
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// expectReplicas fails unless every range has so many replicas, and returns how many each member holds.
func expectReplicas(t *testing.T, l Layout, p Placement, want int) []int {
	t.Helper()
	r, err := New(&l, 100, []Placement{p})
	if err != nil {
		t.Fatal(err)
	}
	held := make([]int, r.Members())
	for rng := range token.RangeID(token.Ranges) {
		replicas := r.Replicas(0, rng)
		if len(replicas) != want {
			t.Fatalf("range %d has the replicas %v, want %d", rng, replicas, want)
		}
		for _, m := range replicas {
			held[m]++
		}
	}
	return held
}

func TestAnyKeyspaceGivesADatacenterRanges(t *testing.T) {
	for _, c := range []struct{ first, second, zones int }{{3, 3, 1}, {6, 6, 3}, {12, 12, 1}} {
		if testing.Short() && c.first > 6 {
			continue
		}
		l := withIdleDatacenter(t, rand.New(rand.NewPCG(1, 2)), c.first, c.second, c.zones)
		growing, version := inOne, uint64(2)
		growing.Next = &inBoth
		l = carry(t, l, &version, Plan{Kind: "replication"}, []Placement{inOne, growing})
		expectReplicas(t, l, inOne, 3)
		for m, held := range expectReplicas(t, l, inBoth, 6) {
			if even := 3 * token.Ranges / c.first; held < even*3/4 || held > even*5/4 {
				t.Errorf("%+v: member %d holds %d ranges, want about %d", c, m, held, even)
			}
		}
	}
}

// Release 0.2 could create a keyspace that names an idle datacenter. That must block no change.
func TestEveryChangePlacesMissingReplicas(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	l := withIdleDatacenter(t, random, 5, 3, 1)
	old, joiner := l.Members[1].ID, newMember(random, "z0")
	for _, p := range []Plan{
		{Kind: "replication"},
		{Kind: "join", Join: []Member{joiner}},
		{Kind: "remove", Dead: []NodeID{old}},
		{Kind: "replace", Join: []Member{joiner}, Dead: []NodeID{old}, Replaces: map[NodeID]NodeID{joiner.ID: old}},
	} {
		version := uint64(2)
		expectReplicas(t, carry(t, l, &version, p, []Placement{inOne, inBoth}), inBoth, 6)
	}
}

func TestSimpleStrategyUsesAnIdleDatacenterOnlyIfItMust(t *testing.T) {
	for factor, wantHolders := range map[int]int{2: 2, 3: 4} {
		l := withIdleDatacenter(t, rand.New(rand.NewPCG(1, 2)), 2, 2, 1)
		simple, version := Placement{Strategy: SimpleStrategy, Factors: map[string]int{"": factor}}, uint64(2)
		l = carry(t, l, &version, Plan{Kind: "replication"}, []Placement{inOne, simple})
		holders := 0
		for _, held := range expectReplicas(t, l, simple, factor) {
			holders += min(held, 1)
		}
		if holders != wantHolders {
			t.Errorf("factor %d: %d members hold replicas, want %d", factor, holders, wantHolders)
		}
	}
}

func TestPlaceable(t *testing.T) {
	l := withIdleDatacenter(t, rand.New(rand.NewPCG(1, 2)), 2, 2, 1)
	for _, c := range []struct {
		p     Placement
		part  map[string]int
		whole bool
	}{
		{inOne, inOne.Factors, true}, // too few nodes are another matter
		{inBoth, inOne.Factors, false},
		{byDatacenter(map[string]int{"dc2": 1}), nil, false},
		{Placement{Strategy: SimpleStrategy, Factors: map[string]int{"": 3}}, map[string]int{"": 2}, false},
	} {
		if part, whole := l.Placeable(c.p); whole != c.whole || !maps.Equal(part.Factors, c.part) {
			t.Errorf("%v: got %v, %v", c.p, part, whole)
		}
	}
}
