package node

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/replica"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
)

// A recovery may forget a version that no survivor has, and give its tables' ids out again.
func TestNothingIsHeldOfAnUnknownCatalog(t *testing.T) {
	r, err := replica.New(replica.DefaultConfig(), replica.Env{
		Engine: kit.Engine(t), Self: kit.Node(1), View: kit.Cluster(t, kit.Members(3), 3).View,
		CatchUp: func(context.Context, ring.NodeID, uint64) error { return errors.New("who had it is gone") },
		Logger:  kit.Logger(), Registerer: prometheus.NewRegistry(),
	})
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	s, verdicts := server{Replica: r}, make(wire.Verdicts, 1)
	for _, g := range []wire.Group{{Batch: wire.Batch{ID: 1}}, {Target: kit.Node(3)}} {
		g.Version, g.Count, g.Entries = 99, 1, kit.Rows.Entry("p", 1, 1, "v")
		s.Apply(kit.Node(2), g, time.Now().Add(time.Hour), verdicts, 0)
		if v := <-verdicts; v.Code != wire.Failed || !strings.Contains(v.Detail, "catalog version 99") {
			t.Errorf("%+v", v)
		}
	}
}
