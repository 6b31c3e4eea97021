package roster

import (
	"testing"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// TestReachOfADatacenter: the smaller datacenter has no quorum when it is cut off, but a
// local one in every range: its nodes stay ready for that. A single node of it has neither.
func TestReachOfADatacenter(t *testing.T) {
	members := kit.Members(5)
	members[3].Datacenter, members[4].Datacenter = "dc2", "dc2"
	c := kit.Cluster(t, members, 3)
	c.Schema.Keyspaces[0].Replication.Factors["dc2"] = 2
	v := c.View()
	for _, test := range []struct {
		alive []bool
		want  reach
	}{
		{[]bool{true, true, true, true, true}, reach{ranges: token.Ranges, local: token.Ranges, most: 5, need: 3}},
		{[]bool{false, false, false, true, true}, reach{local: token.Ranges, most: 2, need: 3}},
		{[]bool{false, false, false, true, false}, reach{most: 1, need: 3}},
	} {
		if got := reachOf(v, members[3].ID, test.alive); got != test.want {
			t.Errorf("%v alive: %+v, want %+v", test.alive, got, test.want)
		}
	}
}

// TestRangesWithoutQuorumCoverAllKeyspaces: with one of four nodes down the built-in keyspace has
// its quorums, and a keyspace with fewer replicas has not. A range counts once.
func TestRangesWithoutQuorumCoverAllKeyspaces(t *testing.T) {
	members := kit.Members(4)
	c := kit.Cluster(t, members, 3)
	alive := []bool{true, true, true, false}
	if got := withoutQuorum(c.View(), members[0].ID, alive); got != 0 {
		t.Errorf("the built-in keyspace alone: %d ranges", got)
	}
	for factor, name := range []string{"single", "double"} {
		replication := ring.Placement{Strategy: ring.SimpleStrategy, Factors: map[string]int{"": factor + 1}}
		c.Schema.Keyspaces = append(c.Schema.Keyspaces, schema.Keyspace{Name: name, Replication: replication})
		v := c.View()
		placement, _ := v.PlacementOf(name)
		want := 0
		for id := range token.RangeID(token.Ranges) {
			if v.Ring.Holds(placement, id, 3) {
				want++
			}
		}
		if got := withoutQuorum(v, members[0].ID, alive); got != want || got == 0 {
			t.Errorf("with keyspace %s: %d ranges, want %d", name, got, want)
		}
	}
}
