package ring

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/dunlindb/dunlin/ring/token"
)

// TestANewDatacenterIsFilled: nodes that came to a datacenter without replicas own nothing.
// When a keyspace is to have some there, each of them gets its part, and every range has as
// many replicas as it should.
func TestANewDatacenterIsFilled(t *testing.T) {
	for _, nodes := range []int{3, 5} { // in the first datacenter
		random := rand.New(rand.NewPCG(1, uint64(nodes)))
		placements := []Placement{{Strategy: NetworkTopologyStrategy, Factors: map[string]int{"dc1": 3}}}
		l := Bootstrap(newMember(random, "z1"), 1)
		version := uint64(1)
		for i := 1; i < nodes+3; i++ {
			m := newMember(random, "z1")
			if i >= nodes {
				m.Datacenter = "dc2"
			}
			version++
			var err error
			if l, err = l.Join(version, []Member{m}, placements); err != nil {
				t.Fatal(err)
			}
		}
		if last := uint16(nodes + 2); slices.Contains(l.Owners, last) {
			t.Fatal("a node without a share owns something: there is nothing to find out")
		}
		for factor := 1; factor <= 3; factor++ {
			next := Placement{Strategy: NetworkTopologyStrategy, Factors: map[string]int{"dc1": 3, "dc2": factor}}
			placements[0].Next = &next
			l = carry(t, l, &version, Plan{Kind: "replication"}, placements)
			placements = []Placement{next}
			r, err := New(&l, version, placements)
			if err != nil {
				t.Fatal(err)
			}
			held := make([]int, r.Members())
			for rng := range token.RangeID(token.Ranges) {
				replicas := r.Replicas(0, rng)
				if len(replicas) != 3+factor {
					t.Fatalf("%d nodes, factor %d: a range has %d replicas", nodes, factor, len(replicas))
				}
				for _, m := range replicas {
					held[m]++
				}
			}
			for m, n := range held[nodes:] {
				if even := token.Ranges * factor / 3; n < even*8/10 || n > even*12/10 {
					t.Errorf("%d nodes, factor %d: node %d of the new datacenter holds %d ranges, not about %d", nodes, factor, m, n, even)
				}
			}
		}
	}
}
