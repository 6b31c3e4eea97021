package ring

import (
	"fmt"
	"math/rand/v2"
	"testing"
)

func manyMembers(count int) []Member {
	random := rand.New(rand.NewPCG(1, uint64(count)))
	members := make([]Member, count)
	for i := range members {
		members[i] = newMember(random, "a")
	}
	return members
}

// TestProposalForTheLargestCluster: the library finds room for all ranges with few virtual nodes.
func TestProposalForTheLargestCluster(t *testing.T) {
	if _, err := propose(manyMembers(MembersMax)); err != nil {
		t.Error(err)
	}
}

func BenchmarkPropose(b *testing.B) {
	for _, count := range []int{30, 100, 300, 1000} {
		members := manyMembers(count)
		b.Run(fmt.Sprint(count), func(b *testing.B) {
			for b.Loop() {
				if _, err := propose(members); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
