package topology

import (
	"reflect"
	"testing"

	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/frontend/admin"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

func TestReplicasAreCountedByDatacenter(t *testing.T) {
	members := kit.Members(6)
	for i := range members {
		members[i].Datacenter = []string{"east", "west"}[i/3]
	}
	c := kit.Cluster(t, members, 1)
	c = c.WithSchema(schema.CreateKeyspace("shop", ring.Placement{Strategy: ring.NetworkTopologyStrategy, Factors: map[string]int{"west": 3}})(c.Schema))
	c = c.WithSchema(schema.CreateKeyspace("simple", ring.Placement{Strategy: ring.SimpleStrategy, Factors: map[string]int{"": 1}})(c.Schema))
	v := c.View()

	keyspaces, placements := Keyspaces(&document.Document{Layout: c.Layout, Schema: c.Schema}, v)
	got := map[string][]admin.DatacenterReplicas{}
	for _, k := range keyspaces {
		got[k.Name] = k.Replicas
	}
	want := map[string][]admin.DatacenterReplicas{
		"dunlin": {{Datacenter: "east", Min: 1, Max: 1}, {Datacenter: "west", Min: 1, Max: 1}},
		"shop":   {{Datacenter: "east"}, {Datacenter: "west", Min: 3, Max: 3}},
		"simple": {{Datacenter: "east", Max: 1}, {Datacenter: "west", Max: 1}},
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("the replicas are %v, want %v", got, want)
	}

	_, held := Shares(v.Ring, placements...)
	for i, ranges := range held {
		if m := v.Ring.Member(uint16(i)); (ranges == token.Ranges) != (m.Datacenter == "west") {
			t.Errorf("a node in %s holds %d ranges", m.Datacenter, ranges)
		}
	}
	shop, _ := v.PlacementOf("shop")
	if balance := keyspaceLayout(v.Ring, shop).Balance; balance != 1 {
		t.Errorf("three nodes hold all of shop, but its balance is %g", balance)
	}
}
