package target

import (
	"fmt"
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/internal/backup/protocol"
	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring"
)

func TestPlaceKeyspaces(t *testing.T) {
	type factors = map[string]int
	simple := ring.Placement{Strategy: ring.SimpleStrategy, Factors: factors{"": 3}}
	east := ring.Placement{Strategy: ring.NetworkTopologyStrategy, Factors: factors{"east": 3}}
	for _, c := range []struct {
		datacenters string // of each node
		was         ring.Placement
		override    factors
		want        string
	}{
		{"east east east", east, nil, `[NetworkTopologyStrategy "east":3] []`},
		{"east east", east, nil, `"east":3] [keyspace k wants 3 replicas in the datacenter "east", which has nodes for 2`},
		{"east", east, nil, "give a replication that fits, such as --replication 1"},
		{"west", simple, nil, "give a replication that fits, such as --replication 1"},
		{"west west north", east, nil, `this cluster has only ["north" "west"]: give a replication that fits, such as --replication north=1,west=2`},
		{"west", east, factors{"": 1}, `[NetworkTopologyStrategy "west":1] []`},
		{"west north", simple, factors{"": 2}, `[SimpleStrategy 2] []`},
		{"west north", east, factors{"": 1}, "give a factor for each"},
		{"west north", east, factors{"west": 1}, `[NetworkTopologyStrategy "west":1] []`},
	} {
		var d document.Document
		for _, dc := range strings.Fields(c.datacenters) {
			d.Layout.Members = append(d.Layout.Members, ring.Member{Datacenter: dc, State: ring.Normal})
		}
		missing, notes, err := placeKeyspaces(&d, &protocol.RestoreRequest{Keyspaces: []schema.Keyspace{{Name: "k", Replication: c.was}}, Replication: c.override})
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprintf("[%s] %v", missing[0].Replication, notes)
		}
		if !strings.Contains(got, c.want) || err != nil && !Refused(err) {
			t.Errorf("%s into %s with %v: %s, want %s", c.was, c.datacenters, c.override, got, c.want)
		}
	}
}
