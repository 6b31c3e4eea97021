package sim

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/frontend/cql/driver"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/ring"
)

// replicateInBoth begins the change that gives the built-in keyspace three replicas in each of two datacenters.
func (o *outage) replicateInBoth() {
	o.t.Helper()
	both := map[string]int{"datacenter1": 3, "datacenter2": 3}
	err := o.command(func(ctx context.Context) error { return replicate(ctx, o.node(0), both) })
	if err != nil {
		o.t.Fatal(err)
	}
}

// A new keyspace is the first to name the second datacenter. Writes at LOCAL_QUORUM succeed there
// from the start, and that datacenter alone has all of them once the topology change has finished.
// The same holds for keyspaces that are created in each phase of that change.
func TestNewKeyspaceInASecondDatacenter(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		const nodes = 8 // with four in the first datacenter, rows of the built-in keyspace move too
		o := newOutageOf(t, nodes, everyday)
		o.c.separate(nil)
		o.begin()
		defer o.end()
		o.clean()
		o.write()
		one, other := datacenters(nodes)
		client := o.c.newCQLClient()
		run := func(node int, level wire.Consistency, statement string) []string {
			t.Helper()
			rows, err := client.do(t.Context(), node, level, driver.Query(statement))
			if err != nil {
				t.Fatalf("%s: %v", statement, err)
			}
			return rows
		}
		written := map[string]int{} // by keyspace
		insert := func() {
			for _, keyspace := range slices.Sorted(maps.Keys(written)) {
				n := written[keyspace]
				run(other[n%len(other)], wire.LocalQuorum, fmt.Sprintf("INSERT INTO %s.t (k) VALUES (%d)", keyspace, n))
				written[keyspace]++
			}
		}
		create := func(keyspace string) {
			const statement = "CREATE KEYSPACE %s WITH replication = {'class': 'NetworkTopologyStrategy', 'datacenter1': %d, 'datacenter2': 3}"
			run(other[0], wire.One, fmt.Sprintf(statement, keyspace, max(3-len(written), 1))) // a placement of its own, if possible
			run(other[0], wire.One, fmt.Sprintf("CREATE TABLE %s.t (k int PRIMARY KEY)", keyspace))
			written[keyspace] = 0
		}
		const builtin = "SELECT * FROM dunlin.kv"
		before := run(one[0], wire.All, builtin)

		create("wide")
		for deadline := time.Now().Add(5 * time.Minute); time.Now().Before(deadline); {
			change := o.node(other[0]).View().Ring.Change()
			if change == nil {
				break
			}
			if _, exists := written[string(change.Phase)]; !exists {
				create(string(change.Phase))
			}
			insert()
		}
		if written["wide"] < 2 || written[string(ring.Streaming)] < 2 {
			t.Errorf("too few rows were written during the change: %v", written)
		}
		o.clean()
		o.expectFindings(other[0], "datacenter-readiness") // the built-in keyspace stays in the first datacenter
		if after := run(one[0], wire.LocalOne, builtin); len(before) == 0 || len(after) != len(before) {
			t.Errorf("the built-in keyspace had %d rows, and has %d", len(before), len(after))
		}

		cut, mend := o.c.blocks(append(o.c.between(one, other), o.c.between(other, one)...))
		cut()
		defer mend()
		for range 20 {
			insert()
		}
		for _, keyspace := range slices.Sorted(maps.Keys(written)) {
			if rows := run(other[1], wire.LocalQuorum, "SELECT k FROM "+keyspace+".t"); len(rows) != written[keyspace] {
				t.Errorf("the second datacenter has %d of %d rows of %s", len(rows), written[keyspace], keyspace)
			}
		}
		t.Logf("rows by keyspace: %v", written)
	})
}
