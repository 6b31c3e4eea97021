package doctor

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

func printAvailability(a *Availability) string {
	if a == nil {
		return "all members serve"
	}
	outcome := func(o Outcome) string {
		text := fmt.Sprintf("%d fail", o.FailingRanges)
		if len(o.Needed) > 0 {
			text += ", need"
		}
		for _, id := range o.Needed {
			text += " " + id[1:2]
		}
		return text
	}
	lines := []string{fmt.Sprintf("%d of %d voters", a.VotersUp, a.Voters)}
	for _, p := range a.Placements {
		lines = append(lines, strings.Join(p.Keyspaces, ", "))
		for _, l := range p.Levels {
			lines = append(lines, fmt.Sprintf("  %-17s reads: %-24s writes: %s", l.Level+" "+l.Datacenter, outcome(l.Reads), outcome(l.Writes)))
		}
	}
	return strings.Join(lines, "\n")
}

// failingByCounting is the plain definition of a level, for three replicas in each of dc0 and dc1.
func failingByCounting(r *ring.Ring, l LevelAvailability, down []uint16) (failing int) {
	for rng := range token.RangeID(token.Ranges) {
		up := map[string]int{}
		for _, m := range r.Current(0, rng) {
			if !slices.Contains(down, m) {
				up[r.Member(m).Datacenter]++
			}
		}
		all := up["dc0"] + up["dc1"]
		succeeds := map[string]bool{
			"one": all >= 1, "two": all >= 2, "three": all >= 3, "quorum": all >= 4, "all": all == 6,
			"local_one": up[l.Datacenter] >= 1, "local_quorum": up[l.Datacenter] >= 2, "each_quorum": min(up["dc0"], up["dc1"]) >= 2,
		}
		if !succeeds[l.Level] {
			failing++
		}
	}
	return failing
}

func TestAvailabilityAgreesWithCounting(t *testing.T) {
	members := kit.Members(10)
	for i := range members {
		members[i].Datacenter = fmt.Sprint("dc", i%2)
	}
	c := kit.Cluster(t, members, 3)
	r := c.View().Ring
	random := rand.New(rand.NewPCG(1, 2))
	for count := 1; count <= 6; count++ {
		s := healthy(c)
		var down []uint16
		for _, i := range random.Perm(len(members))[:count] {
			down = append(down, uint16(i))
			s.Members[i] = Member{Member: s.Members[i].Member, Err: "connection refused"}
		}
		levels := s.Availability().Placements[0].Levels
		if len(levels) != 10 {
			t.Fatalf("the levels are %v", levels)
		}
		for _, l := range levels {
			want := Outcome{FailingRanges: failingByCounting(r, l, down)}
			for m := range uint16(len(members)) {
				if failingByCounting(r, l, append(slices.Clone(down), m)) > want.FailingRanges {
					want.Needed = append(want.Needed, r.Member(m).ID.String())
				}
			}
			for _, got := range []Outcome{l.Reads, l.Writes} {
				if got.FailingRanges != want.FailingRanges || !slices.Equal(got.Needed, want.Needed) {
					t.Errorf("with %v down, %s %s has %v, want %v", down, l.Level, l.Datacenter, got, want)
				}
			}
		}
	}
}

// While a node joins, writes need a quorum of the next replicas too, and reads do not.
func TestAvailabilityDuringAJoin(t *testing.T) {
	s := healthy(kit.Cluster(t, kit.Members(3), 3).Announce(ring.Plan{Join: []ring.Member{kit.Member(4)}}).Advance())
	for _, i := range []int{2, 3} {
		s.Members[i] = Member{Member: s.Members[i].Member, Err: "connection refused"}
	}
	l := s.Availability().Placements[0].Levels[1]
	if l.Level != "quorum" || l.Reads.FailingRanges != 0 || l.Writes.FailingRanges == 0 || l.Writes.FailingRanges == token.Ranges {
		t.Errorf("with the joiner and another member down: %+v", l)
	}
}
