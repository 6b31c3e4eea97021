package catalog

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/model/types"
	"github.com/dunlindb/dunlin/ring"
)

// defines makes a definition that has to change something, and returns how long it took.
func (n *node) defines(change schema.Change) time.Duration {
	n.f.t.Helper()
	began := time.Now()
	if changed, err := n.catalog.Define(within(n.f.t, time.Minute), change); err != nil || !changed {
		n.f.t.Fatalf("changed: %v, %v", changed, err)
	}
	return time.Since(began)
}

func (n *node) has(table string) bool { return n.catalog.View().TableNamed("ks", table) != nil }

// TestManyMigrateAtOnce: each table is made once, by one client, and is everywhere when any of
// them is answered.
func TestManyMigrateAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := newFabric(t, 1).cluster(5)
		defer stopAll(nodes)
		nodes[0].defines(tables(0))
		const clients, count = 40, 15
		var made atomic.Int64
		var wg sync.WaitGroup
		for i := range clients {
			wg.Go(func() {
				for j := range count {
					name := fmt.Sprint("t", j)
					changed, err := nodes[i%len(nodes)].catalog.Define(t.Context(), schema.CreateTable(table(name)).IfNeeded())
					if changed {
						made.Add(1)
					}
					for _, n := range nodes {
						if err != nil || !n.has(name) {
							t.Errorf("%s is not at %s: %v", name, n.address, err)
						}
					}
				}
			})
		}
		wg.Wait()
		if ids := nodes[0].catalog.Document().Schema.NextTable - 3; made.Load() != count || ids != count {
			t.Errorf("%d clients have made %d tables", made.Load(), ids)
		}
	})
}

// TestDefinitionsSeeWhatWasDecided, though nobody has told their node; also if only the proposer
// knew that it was, and is gone.
func TestDefinitionsSeeWhatWasDecided(t *testing.T) {
	for name, try := range map[string]func(*node){
		"nothing to do": func(n *node) { n.defines(schema.CreateTable(table("t0")).IfNeeded()) },
		"an error":      func(n *node) { n.defines(schema.Undo{}.Truncate("ks", "new")) },
		"a lookup":      func(n *node) { n.catalog.Refresh(n.f.t.Context()) },
	} {
		for _, onlyVoted := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				f := newFabric(t, 2)
				nodes := f.cluster(3)
				defer stopAll(nodes)
				nodes[0].defines(tables(1))
				f.set(func() {
					f.drop = func(_, to, kind string) bool { return to == nodes[2].address || onlyVoted && kind == callLearn }
				})
				nodes[0].defines(schema.Undo{}.DropTable("ks", "t0").Then(schema.CreateTable(table("new"))))
				nodes[0].crash()
				f.heal()
				if nodes[2].has("new") || nodes[1].has("new") == onlyVoted {
					t.Fatal("other nodes were told than were meant to")
				}
				if try(nodes[2]); !nodes[2].has("new") {
					t.Errorf("%s, only voted on %v: the node is behind", name, onlyVoted)
				}
			})
		}
	}
}

// TestWhoIsWaitedFor: a node that hangs for a second, one that is dead not at all.
func TestWhoIsWaitedFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const quick = 50 * time.Millisecond
		f := newFabric(t, 3)
		nodes := f.cluster(3)
		defer stopAll(nodes)
		refreshes := func(most time.Duration) {
			t.Helper()
			began, writes := time.Now(), nodes[0].meta.writes()
			var wg sync.WaitGroup
			for range 200 {
				wg.Go(func() { nodes[0].catalog.Refresh(t.Context()) })
			}
			if wg.Wait(); time.Since(began) > most || nodes[0].meta.writes() != writes {
				t.Errorf("lookups take %s, and %d writes", time.Since(began), nodes[0].meta.writes()-writes)
			}
		}
		f.cut(nodes[:2])
		if took := nodes[0].defines(tables(1)); took < publishMax || took > publishMax+quick {
			t.Errorf("with a node that hangs: %s", took)
		}
		refreshes(quick)
		nodes[2].crash()
		if took := nodes[0].defines(schema.Undo{}.Truncate("ks", "t0")); took > quick {
			t.Errorf("with one that is dead: %s", took)
		}
		f.cut()
		refreshes(refreshMax)
		nodes[1].crash()
		f.heal()
		refreshes(quick)
		var few *document.NoMajorityError
		if err := define(t.Context(), nodes[0].catalog, tables(1).IfNeeded()); !errors.As(err, &few) {
			t.Errorf("a node that is alone knows what there is: %v", err)
		}
	})
}

// TestTypesAreAPart: they reach a node that was away, outlive a restart, and leave nothing behind.
func TestTypesAreAPart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFabric(t, 4)
		nodes := f.cluster(3)
		defer stopAll(nodes)
		parts, point := nodes[2].parts(), types.UserType("ks", "point", []string{"x"}, []*types.Type{types.ListOf(types.Varint)})
		nodes[2].crash()
		nodes[0].defines(tables(1).Then(schema.CreateType(point)))
		nodes[0].defines(schema.Undo{}.Truncate("ks", "t0"))
		if strings.Contains(string(nodes[0].catalog.local.current().raw), "point") {
			t.Error("types travel with changes of other things")
		}
		nodes[2].start()
		f.settle(nodes)
		nodes[2].crash()
		if v := nodes[2].start().catalog.View(); !v.Type("ks", "point").Equal(point) || v.SchemaVersion() != nodes[0].catalog.View().SchemaVersion() {
			t.Errorf("it has the types %v", v.TypesOf("ks"))
		}
		if nodes[0].defines(schema.DropKeyspace("ks")); nodes[2].parts() != parts {
			t.Errorf("%d parts are left of %d", nodes[2].parts(), parts)
		}
	})
}

// TestDefineReplication: it is a change of the layout, and those take turns.
func TestDefineReplication(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := newFabric(t, 5).cluster(3)
		defer stopAll(nodes)
		n, c := nodes[0], nodes[0].catalog
		placed := func(here, elsewhere int) ring.Placement {
			return ring.Placement{Strategy: ring.NetworkTopologyStrategy, Factors: map[string]int{"datacenter1": here, "elsewhere": elsewhere}}
		}
		to := func(p ring.Placement) schema.Change {
			return schema.AlterKeyspace("ks", schema.KeyspaceSettings{Replication: &p})
		}
		becomes := func(want string) {
			t.Helper()
			if n.carry(); c.View().Keyspace("ks").Replication.String() != want {
				t.Errorf("it is %s, not %s", c.View().Keyspace("ks").Replication, want)
			}
		}
		n.defines(tables(1).Then(schema.CreateKeyspace("greedy", placed(9, 0))))
		if err := c.Change(t.Context(), &client.ChangeRequest{Kind: client.KindReplication, Keyspace: "ks", Factors: map[string]int{"datacenter1": 1}}, nil); err != nil {
			t.Fatal(err)
		}
		becomes("SimpleStrategy 1")
		for _, change := range []schema.Change{to(placed(1, 1)), schema.CreateKeyspace("far", placed(1, 1)), schema.CreateKeyspace("far", placed(0, 1))} {
			if unknown := (*document.DatacenterError)(nil); !errors.As(define(t.Context(), c, change), &unknown) {
				t.Error("a datacenter is taken that there is not")
			}
		}
		n.defines(to(placed(2, 0)))
		n.defines(schema.DropKeyspace("greedy").Then(schema.CreateKeyspace("meanwhile", placed(1, 0))))
		if took := n.defines(to(placed(3, 0))); took > time.Second {
			t.Errorf("a second one, while the first does not end, took %s to be queued", took)
		}
		n.drain()
		becomes(`NetworkTopologyStrategy "datacenter1":3`)
		n.defines(to(placed(1, 0)))
		n.defines(schema.DropKeyspace("ks"))
		n.carry()
	})
}

// TestADefinitionThatIsOvertaken: its draft names parts of a version that the node has no more.
func TestADefinitionThatIsOvertaken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := newFabric(t, 1).cluster(3)
		defer stopAll(nodes)
		nodes[0].defines(tables(1))
		overtake := sync.OnceFunc(func() { nodes[1].defines(schema.Undo{}.DropTable("ks", "t0")) })
		nodes[0].defines(func(s schema.Schema) (schema.Schema, error) {
			overtake()
			return schema.CreateTable(table("new"))(s)
		})
		if nodes[2].has("t0") || !nodes[2].has("new") {
			t.Error("one of the two is lost")
		}
	})
}

// TestNoChangeBeginsWithoutAntiEntropy, also by Enact, with which a restore creates its keyspaces.
func TestNoChangeBeginsWithoutAntiEntropy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := newFabric(t, 1).cluster(1)
		defer stopAll(nodes)
		c := nodes[0].catalog
		synctest.Wait() // the background work has read the setting
		c.cfg.CannotMoveRows = true
		anywhere := ring.Placement{Strategy: ring.SimpleStrategy, Factors: map[string]int{"": 2}}
		alter := schema.AlterKeyspace(schema.BuiltinKeyspace, schema.KeyspaceSettings{Replication: &anywhere})
		_, err := c.Enact(t.Context(), func(d document.Document) (document.Document, error) { return d.Define(alter) })
		if err == nil || !strings.Contains(err.Error(), "antientropy.enabled") {
			t.Errorf("got %v", err)
		}
		nodes[0].defines(tables(0))
	})
}
