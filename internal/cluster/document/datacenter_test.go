package document

import (
	"errors"
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
)

var inBoth = ring.Placement{Strategy: ring.NetworkTopologyStrategy, Factors: map[string]int{"dc1": 2, "dc2": 2}}

// withIdleDatacenter has two members in dc1, and two in dc2 that own nothing.
func withIdleDatacenter(t *testing.T) Document {
	t.Helper()
	d := loaded(t, 2, 2)
	joiners := kit.Members(4)[2:]
	joiners[0].Datacenter, joiners[1].Datacenter = "dc2", "dc2"
	var err error
	if d.Layout, err = d.Layout.Join(d.Number, joiners, d.Schema.Placements()); err != nil {
		t.Fatal(err)
	}
	return d
}

// agreed has a change of the schema checked as a voter does.
func agreed(t *testing.T, d Document, change schema.Change) Document {
	t.Helper()
	next, err := d.Define(change)
	if err != nil {
		t.Fatal(err)
	}
	next.Schema.Stamp(&d.Schema, d.Number+1)
	return follows(t, d, next)
}

// expectReplicas fails unless the last keyspace has a replication, and all its replicas.
func expectReplicas(t *testing.T, d Document, want ring.Placement) {
	t.Helper()
	r, err := ring.New(&d.Layout, d.Number, d.Schema.Placements())
	if err != nil {
		t.Fatal(err)
	}
	last := len(d.Schema.Keyspaces) - 1
	got, replicas := d.Schema.Keyspaces[last].Replication, r.Replicas(r.PlacementOf(last), 9)
	if !got.Equal(want) || len(replicas) != want.Factor() || len(d.Shortages(false)) > 0 {
		t.Errorf("the replication is %v, with the replicas %v and the shortages %v; want %v", got, replicas, d.Shortages(false), want)
	}
}

func TestNewKeyspaceInAnIdleDatacenter(t *testing.T) {
	d := agreed(t, withIdleDatacenter(t), schema.CreateKeyspace("k", inBoth))
	aborted, err := d.Abort()
	if err != nil {
		t.Fatal(err)
	}
	expectReplicas(t, follows(t, d, aborted), d.Schema.Keyspaces[0].Replication)

	d = carried(t, d, "")
	expectReplicas(t, d, inBoth)
	if d = agreed(t, d, schema.CreateKeyspace("second", inBoth)); d.Layout.Change != nil {
		t.Error("the second keyspace has begun a change")
	}
	expectReplicas(t, d, inBoth)
}

// A schema file creates its keyspaces in a row, and the change that the first has begun may take hours.
func TestNewKeyspaceSharesTheChangeInProgress(t *testing.T) {
	first := agreed(t, withIdleDatacenter(t), schema.CreateKeyspace("first", inBoth))
	fewer := ring.Placement{Strategy: ring.NetworkTopologyStrategy, Factors: map[string]int{"dc1": 1, "dc2": 2}}
	for _, phase := range []ring.Phase{ring.Announced, ring.Streaming, ring.Flipped} {
		d := agreed(t, carried(t, first, phase), schema.DropKeyspace("first"))
		d = agreed(t, d, schema.CreateKeyspace("second", fewer))
		if c := d.Layout.Change; c.ID != first.Layout.Change.ID || c.Phase != phase {
			t.Errorf("%s: the change is now %d, in phase %s", phase, c.ID, c.Phase)
		}
		expectReplicas(t, carried(t, d, ""), fewer)
		if aborted, err := d.Abort(); err == nil {
			expectReplicas(t, follows(t, d, aborted), ring.Placement{Strategy: fewer.Strategy, Factors: map[string]int{"dc1": 1}})
		}
	}
	only := ring.Placement{Strategy: ring.NetworkTopologyStrategy, Factors: map[string]int{"dc2": 2}}
	if _, err := first.Define(schema.CreateKeyspace("second", only)); !errors.Is(err, ring.ErrChanging) {
		t.Errorf("without dc1: %v", err)
	}
}

// The keyspace has all its replicas when the change has finished.
func TestNewKeyspaceWhileTheBuiltinOneGainsADatacenter(t *testing.T) {
	d := withIdleDatacenter(t)
	d = agreed(t, d, schema.AlterKeyspace(schema.BuiltinKeyspace, schema.KeyspaceSettings{Replication: &inBoth}))
	d = agreed(t, carried(t, d, ring.Streaming), schema.CreateKeyspace("k", inBoth))
	expectReplicas(t, carried(t, d, ""), inBoth)
}

func TestNewKeyspaceInAnIdleDatacenterIsRefused(t *testing.T) {
	d := withIdleDatacenter(t)
	only := ring.Placement{Strategy: ring.NetworkTopologyStrategy, Factors: map[string]int{"dc2": 2}}
	if _, err := d.Define(schema.CreateKeyspace("k", only)); err == nil || !strings.Contains(err.Error(), "only datacenters that hold no data") {
		t.Errorf("without dc1: %v", err)
	}
}

// A change takes the ranges from a datacenter that no keyspace names any more.
func TestNewKeyspaceWaitsWhileItsDatacenterLosesItsRanges(t *testing.T) {
	d := carried(t, agreed(t, withIdleDatacenter(t), schema.CreateKeyspace("k", inBoth)), "")
	d = agreed(t, d, schema.DropKeyspace("k"))
	next, err := WithMember(d, kit.Member(5), 1)
	if err != nil {
		t.Fatal(err)
	}
	d = carried(t, follows(t, d, next), ring.Streaming)
	if _, err := d.Define(schema.CreateKeyspace("again", inBoth)); !errors.Is(err, ring.ErrChanging) {
		t.Errorf("got %v", err)
	}
}

// Release 0.2 created such a keyspace without a change.
func TestUnplacedReplicasAreReportedAndPlaced(t *testing.T) {
	d := withIdleDatacenter(t)
	d.Schema.Keyspaces = append(d.Schema.Keyspaces, schema.Keyspace{Name: "k", Replication: inBoth})
	if got := d.Shortages(false); len(got) != 1 || got[0] != (Shortage{Keyspace: "k", Datacenter: "dc2", Factor: 2, Unplaced: true}) {
		t.Errorf("the shortages are %v", got)
	}
	again := &client.ChangeRequest{Kind: client.KindReplication, Keyspace: "k", Factors: inBoth.Factors}
	d = begun(t, d, again)
	if err := refused(d, again); !errors.Is(err, ErrUnderway) {
		t.Errorf("repeated during the change: %v", err)
	}
	d = carried(t, d, "")
	expectReplicas(t, d, inBoth)
	if err := refused(d, again); !errors.Is(err, ErrUnchanged) || errors.Is(err, ErrUnderway) {
		t.Errorf("repeated after the change: %v", err)
	}
}
