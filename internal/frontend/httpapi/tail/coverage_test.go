package tail

import (
	"encoding/json"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
)

// datacenters has so many replicas in dc1, dc2 and so on, each on a node of its own.
func datacenters(t *testing.T, replicas ...int) *schema.View {
	var members []ring.Member
	factors := map[string]int{}
	for i, n := range replicas {
		name := fmt.Sprint("dc", i+1)
		if n > 0 {
			factors[name] = n
		}
		for range max(n, 1) {
			m := kit.Member(len(members) + 1)
			m.Datacenter = name
			members = append(members, m)
		}
	}
	c := kit.Cluster(t, members, 1)
	c.Schema.Keyspaces[0].Replication = ring.Placement{Strategy: ring.NetworkTopologyStrategy, Factors: factors}
	return c.View()
}

// TestOverlapIsThatOfTheCoordinatorsQuorums tries every way to divide the replicas between two requests.
func TestOverlapIsThatOfTheCoordinatorsQuorums(t *testing.T) {
	levels := []quorum.Level{quorum.One, quorum.Two, quorum.LocalOne, quorum.LocalQuorum, quorum.EachQuorum, quorum.Quorum, quorum.All}
	for _, replicas := range [][]int{{1, 1}, {3, 1}, {2, 2}, {3, 3}, {5, 2}, {3, 2, 1}, {3, 3, 0}} {
		v := datacenters(t, replicas...)
		placement, _ := v.PlacementOf(schema.BuiltinKeyspace)
		factors := v.Ring.Factors(placement)
		quorums := map[asked]quorum.Sets{}
		for i := range uint16(v.Ring.Members()) {
			for _, level := range levels {
				m := v.Ring.Member(i)
				sets, err := level.Writes(nil, &quorum.Place{Ring: v.Ring, Placement: placement, Self: m.ID})
				if err != nil {
					t.Fatal(err)
				}
				quorums[asked{level, m.Datacenter}] = sets
			}
		}
		all := quorum.First(factors.Sum())
		for a, ofA := range quorums {
			for b, ofB := range quorums {
				apart := false
				for some := range all {
					apart = apart || ofA.Reached(some) && ofB.Reached(all&^some)
				}
				if overlap(a, b, factors) == apart {
					t.Errorf("%v replicas: %v and %v can miss each other: %v", replicas, a, b, apart)
				}
			}
		}
	}
}

func TestWatermarksSayWhatTheyDoNotCover(t *testing.T) {
	for _, c := range []struct {
		replicas []int
		level    quorum.Level
		want     string
	}{
		{[]int{3, 3}, quorum.LocalQuorum, `{"levels":["quorum","local_quorum"],"datacenters":["dc2"]}`},
		{[]int{3, 3}, quorum.Quorum, `{"levels":["local_quorum"],"datacenters":["dc1","dc2"]}`},
		{[]int{3, 3}, quorum.LocalOne, `{"levels":["each_quorum","quorum","local_quorum"],"datacenters":["dc1","dc2"]}`},
		{[]int{3, 3}, quorum.EachQuorum, `null`},
		{[]int{3, 0}, quorum.LocalQuorum, `null`},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newSource(t)
			s.view = datacenters(t, c.replicas...)
			node, _ := newNode(t, s, nil)
			defer node.Wait()
			defer node.Stop()
			node.env.Self = kit.Node(1)
			l := &listener{q: Request{Level: c.level}}
			if err := l.listen(node, 6*time.Second); err != nil || len(l.marks) < 2 {
				t.Fatalf("%d watermarks: %v", len(l.marks), err)
			}
			for _, m := range l.marks {
				if got, _ := json.Marshal(m.Uncovered); string(got) != c.want {
					t.Errorf("%s of %v replicas: %s, want %s", c.level, c.replicas, got, c.want)
				}
			}
		})
	}
}
