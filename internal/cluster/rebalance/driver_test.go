package rebalance

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

func joins(i int) ring.Plan { return ring.Plan{Kind: "join", Join: []ring.Member{kit.Member(i)}} }

// TestSources: a new replica is compared with the one it displaces, or, if that one is
// dead or there is none, with all that are left.
func TestSources(t *testing.T) {
	for _, tc := range []struct {
		name  string
		plan  func(w *world) ring.Plan
		peers int
	}{
		{"join", func(*world) ring.Plan { return joins(6) }, 1},
		{"decommission", func(*world) ring.Plan { return ring.Plan{Kind: "x", Leave: []ring.NodeID{kit.Node(2)}} }, 1},
		{"dead", func(*world) ring.Plan { return ring.Plan{Kind: "x", Dead: []ring.NodeID{kit.Node(2)}} }, 2},
		{"more replicas", func(w *world) ring.Plan {
			w.replicate(4)
			return ring.Plan{Kind: "x"}
		}, 3},
	} {
		w := newWorld(t, 5, 1)
		w.announce(tc.plan(w))
		w.adopt(w.catalog.Advance())
		all := w.view.Ring.Transfers(0)
		if len(all) == 0 {
			t.Fatalf("%s: nothing moves", tc.name)
		}
		for i := range all {
			for _, m := range all[i].Gained {
				if got := all[i].Sources(m); len(got) != tc.peers {
					t.Fatalf("%s: range %d is compared with %d peers, not %d", tc.name, all[i].Range, len(got), tc.peers)
				}
			}
		}
	}
}

// TestOutline: what moves adds up.
func TestOutline(t *testing.T) {
	w := newWorld(t, 4, 1)
	w.announce(ring.Plan{Kind: "decommission", Leave: []ring.NodeID{kit.Node(3)}})
	o, err := NewOutline(w.catalog.Layout, w.catalog.Version.Number, w.catalog.Schema.Placements())
	if err != nil {
		t.Fatal(err)
	}
	gains, loses := 0, 0
	for _, m := range o.Members {
		gains, loses = gains+m.Gains, loses+m.Loses
		if m.Before+m.Gains-m.Loses != m.After || (m.ID == kit.Node(3)) != (m.After == 0) {
			t.Errorf("%s: %d replicas, %d more and %d less, are %d", m.ID, m.Before, m.Gains, m.Loses, m.After)
		}
	}
	if gains != loses || gains != o.Ranges || gains == 0 {
		t.Errorf("%d replicas come and %d go, of %d ranges", gains, loses, o.Ranges)
	}
	sum := o
	sum.Members = slices.Clone(o.Members)
	sum.Add(o)
	if sum.Ranges != 2*o.Ranges || sum.Members[0].Gains != 2*o.Members[0].Gains || sum.Members[0].Before != o.Members[0].Before {
		t.Errorf("twice %+v is %+v", o, sum)
	}
	if token.Ranges*3 != o.Members[0].After+o.Members[1].After+o.Members[2].After+o.Members[3].After {
		t.Error("ranges have too few replicas")
	}
}

// TestOutlineWhoLeaves: those join and leave that a change takes in and out, and not a
// member that merely holds nothing before or after it.
func TestOutlineWhoLeaves(t *testing.T) {
	w := newWorld(t, 4, 1)
	far := kit.Member(5) // in a datacenter that no keyspace has replicas in
	far.Datacenter = "dc2"
	var all Outline
	for _, p := range []ring.Plan{{Kind: "join", Join: []ring.Member{far}}, {Kind: "decommission", Leave: []ring.NodeID{kit.Node(3)}}} {
		w.announce(p)
		o, err := NewOutline(w.catalog.Layout, w.catalog.Version.Number, w.catalog.Schema.Placements())
		if err != nil {
			t.Fatal(err)
		}
		all.Add(o)
		for c := w.catalog.Layout.Change; c != nil; c = w.catalog.Layout.Change {
			if err := w.Advance(t.Context(), c.ID, c.Phase, frozen); err != nil {
				t.Fatal(err)
			}
		}
	}
	for _, m := range all.Members {
		if m.Joins != (m.ID == far.ID) || m.Leaves != (m.ID == kit.Node(3)) {
			t.Errorf("%s joins: %v, leaves: %v", m.ID, m.Joins, m.Leaves)
		}
	}
}

// TestSourcesOfManyDead: two nodes are removed at once. In a range of which one replica is
// dead, whatever any replica that is left has is afterwards at two of three, as quorums
// before have it at two: also where one that is alive is displaced along with the dead one.
func TestSourcesOfManyDead(t *testing.T) {
	members := kit.Members(8)
	for i := range members {
		members[i].Zone = fmt.Sprint("z", i%4)
	}
	eight := kit.Cluster(t, members, 3)
	for a := range members {
		b := (a + 1) % len(members)
		announced := eight.Announce(ring.Plan{Kind: "remove", Dead: []ring.NodeID{members[a].ID, members[b].ID}})
		all := announced.Advance().View().Ring.Transfers(0)
		for i := range all {
			if x := &all[i]; len(x.Rest)+len(x.Lost) == 2 {
				checkTwice(t, x)
			}
		}
	}
}

// checkTwice checks that two of the next replicas have what any of the current ones has
// that are alive.
func checkTwice(t *testing.T, x *ring.Transfer) {
	t.Helper()
	for _, source := range slices.Concat(x.Rest, x.Lost) {
		has := 0
		if slices.Contains(x.Rest, source) {
			has++
		}
		for _, g := range x.Gained {
			if slices.Contains(x.Sources(g), source) {
				has++
			}
		}
		if has < 2 {
			t.Errorf("range %d: %d replicas come for %d that is alive and one that is dead, and what member %d has is at %d of them all",
				x.Range, len(x.Gained), len(x.Lost), source, has)
		}
	}
}

// TestQuarantine: what has rotted here since it has come is not done.
func TestQuarantine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 4, 4)
		w.announce(ring.Plan{Kind: "decommission", Leave: []ring.NodeID{kit.Node(3)}})
		w.adopt(w.catalog.Advance())
		w.verified = func(token.RangeID, ring.NodeID) bool { return true }
		before := w.d.State()
		if before.Ranges == 0 || before.Done != before.Ranges || before.Quarantined != 0 {
			t.Fatalf("%+v", before)
		}
		me, _ := w.view.Ring.Index(kit.Node(4))
		all := w.view.Ring.Transfers(0)
		for i := range all {
			if slices.Contains(all[i].Gained, me) {
				w.damaged = map[token.RangeID]bool{all[i].Range: true}
				break
			}
		}
		after := w.d.State()
		if after.Done != before.Done-1 || after.WaitsFor[kit.Node(4).String()] != 1 || after.Quarantined != 1 {
			t.Errorf("a range that has rotted since: %+v", after)
		}
	})
}

// TestDriverIdlesUntilItsViewChanges: a driver whose step the catalog ignored must not spin.
func TestDriverIdlesUntilItsViewChanges(t *testing.T) {
	for _, lagging := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, 4, 1)
			w.announce(ring.Plan{Kind: "decommission", Leave: []ring.NodeID{kit.Node(3)}})
			w.lagging = lagging
			if idle := w.step(); idle != lagging {
				t.Errorf("idle is %v while lagging is %v", idle, lagging)
			}
		})
	}
}
