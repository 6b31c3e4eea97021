package query

import (
	"testing"

	"github.com/dunlindb/dunlin/internal/logql"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

func TestMoreRoundsRunAcrossDatacenters(t *testing.T) {
	const nodes = 6
	program := must(logql.Parse(`{stream=~".+"}`)).Programs()[0]
	for _, test := range []struct {
		second string // the datacenter of half of the nodes
		level  quorum.Level
		budget int64
		lanes  int
	}{
		{"dc1", quorum.EachQuorum, 1 << 30, nodes},
		{"dc2", quorum.LocalQuorum, 1 << 30, nodes},
		{"dc2", quorum.Quorum, 1 << 30, farLanes * nodes},
		{"dc2", quorum.EachQuorum, 1 << 30, farLanes * nodes},
		{"dc2", quorum.EachQuorum, 160 << 20, lanesAlways},
	} {
		members := kit.Members(nodes)
		for i := nodes / 2; i < nodes; i++ {
			members[i].Datacenter = test.second
		}
		view := kit.Cluster(t, members, 3).View()
		e := Engine{View: func() *schema.View { return view }, MemoryBudget: test.budget}
		s := must(e.plan(t.Context(), program, Options{Table: view.Table(schema.EventsTable), Level: test.level}, nil))
		if len(s.lanes) != test.lanes {
			t.Errorf("%+v: %d rounds run at once", test, len(s.lanes))
		}
	}
}
