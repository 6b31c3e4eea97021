package ring

import (
	"math"
	"math/rand/v2"
	"testing"
)

// TestLargestEvenCluster calculates the figures in docs/limits.md: how much more than its share the
// fullest node holds, with three replicas, as a cluster grows by ten nodes at a time.
func TestLargestEvenCluster(t *testing.T) {
	want := map[int]int{80: 9, 120: 14, 200: 29, 400: 71} // percent, at most, up to so many nodes
	largest := 400
	if testing.Short() {
		largest = 80
	}
	fullest := map[int]float64{} // up to each size
	for _, zones := range []int{1, 3} {
		most := 0.0
		random, p := rand.New(rand.NewPCG(1, 2)), network(3)
		l := Bootstrap(newMember(random, "a"), 1)
		for size := 10; size <= largest; size += 10 {
			var joiners []Member
			for i := len(l.Members); i < size; i++ {
				joiners = append(joiners, newMember(random, string(rune('a'+i%zones))))
			}
			var err error
			if l, err = l.Join(uint64(size), joiners, []Placement{p}); err != nil {
				t.Fatal(err)
			}
			most = max(most, worst(t, l, p))
			fullest[size] = max(fullest[size], most)
		}
	}
	for size, percent := range want {
		if got := int(math.Ceil(100 * (fullest[size] - 1))); size <= largest && got != percent {
			t.Errorf("up to %d nodes, the fullest holds up to %d %% more than its share, but the manual says %d %%", size, got, percent)
		}
	}
}
