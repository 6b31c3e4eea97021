package sim

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/node"
	"github.com/dunlindb/dunlin/ring"
)

// lopsided has all nodes but the second and third in one zone, so the strategies differ by two replicas.
var lopsided = everyday.with(func(c *node.Config) {
	if !strings.HasSuffix(c.Listen.Host, ".2") && !strings.HasSuffix(c.Listen.Host, ".3") {
		c.Zone = "z1"
	}
})

func threeByZone() ring.Placement {
	return ring.Placement{Strategy: ring.NetworkTopologyStrategy, Factors: map[string]int{"datacenter1": 3}}
}

// alterInARow changes the strategies of ks and the built-in keyspace. Each takes several steps.
func (o *outage) alterInARow() {
	o.t.Helper()
	o.define(0, schema.CreateKeyspace("ks", simply(3)), notes("notes"))
	o.note(0, "stays", 0, 50)
	o.write()
	o.define(1, schema.AlterKeyspace("ks", schema.KeyspaceSettings{Replication: new(threeByZone())}))
	o.define(2, schema.AlterKeyspace(schema.BuiltinKeyspace, schema.KeyspaceSettings{Replication: new(simply(3))}))
}

// expectAltered checks that both keyspaces of alterInARow have their replication, and all their rows.
func (o *outage) expectAltered(machines ...int) {
	o.t.Helper()
	o.clean()
	o.whole()
	v := o.node(0).View()
	if ks, builtin := v.Keyspace("ks").Replication, v.Keyspace(schema.BuiltinKeyspace).Replication; !ks.Equal(threeByZone()) || !builtin.Equal(simply(3)) {
		o.t.Errorf("the keyspaces have %v and %v", ks, builtin)
	}
	if keys, _ := o.onDisk(v.TableNamed("ks", "notes"), machines...); keys != 3*50 {
		o.t.Errorf("ks has %d keys on disk", keys)
	}
}

// TestQueuedReplicationUnderCrashes: one node after the other loses power while the queue runs.
// Writes and reads at quorum go on, and none is lost.
func TestQueuedReplicationUnderCrashes(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		o := newGrowingOf(t, 5, 5, lopsided)
		defer o.end()
		o.alterInARow()
		steps := map[string]bool{}
		crashes := map[uint64]int{} // by the id of a step
		lastCrash := time.Now()
		for victim := 0; ; {
			v := o.node(0).View()
			step := v.Ring.Change()
			if step == nil && queuedIn(v) == "" {
				break
			}
			// A phase needs all nodes for some seconds, so only luck ends it between two crashes.
			// Once every node has crashed in a step, the step is left to finish.
			if step == nil || crashes[step.ID] == 5 {
				if time.Since(lastCrash) > 2*time.Minute {
					t.Fatalf("the queue stands still: %s", progressOf(o.node(0)))
				}
				time.Sleep(10 * time.Millisecond)
				continue
			}
			crashes[step.ID]++
			for _, k := range v.Keyspaces() {
				if k.Replication.Next != nil {
					steps[k.Name+" "+k.Replication.Next.String()] = true
				}
			}
			o.c.Kill(victim%5, true, 0)
			if victim%5 != 0 { // clients write through the first node
				o.write()
			}
			o.c.Start(victim % 5)
			if !o.c.awaitReady(o.client) {
				t.Fatal(o.c.Problems())
			}
			o.awaitAlive()
			o.write()
			lastCrash = time.Now()
			victim++
		}
		if len(steps) < 3 {
			t.Errorf("nodes crashed only in the steps %v", steps)
		}
		o.expectAltered(0, 1, 2, 3, 4)
	})
}

// TestQueuedReplicationGivesWay: a step waits for a node that is lost. The node is replaced or removed
// without an abort, and then the queue goes on.
func TestQueuedReplicationGivesWay(t *testing.T) {
	skipIfShort(t)
	for _, kind := range []string{"replace", "remove"} {
		t.Run(kind, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				o := newGrowingOf(t, 6, 5, lopsided)
				defer o.end()
				dead := o.node(4).Self()
				o.c.Kill(4, true, 0)
				o.c.Absent(4)
				o.client.nodes = o.c.addresses()[:4]
				time.Sleep(30 * time.Second)
				o.alterInARow()
				time.Sleep(time.Minute)
				o.write()
				if v := o.node(0).View(); v.Ring.Change() == nil || queuedIn(v) == "" {
					t.Fatal("no step is waiting for the node")
				}
				err := o.command(func(ctx context.Context) error {
					if kind == "remove" {
						return remove(ctx, o.node(1), dead)
					}
					return replace(ctx, o.node(1), dead)
				})
				if err != nil {
					t.Fatal(err)
				}
				machines := []int{0, 1, 2, 3}
				if kind == "replace" {
					time.Sleep(time.Minute)
					o.c.Enter(5)
					machines = append(machines, 5)
				}
				o.write()
				o.expectAltered(machines...)
			})
		})
	}
}
