package sim

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/cql/driver"
	"github.com/dunlindb/dunlin/cql/wire"
)

// A new keyspace is the first to name the second datacenter. Writes at LOCAL_QUORUM succeed there
// from the start, and that datacenter alone has all of them once the topology change has finished.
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
		written := 0
		insert := func() {
			run(other[written%len(other)], wire.LocalQuorum, fmt.Sprintf("INSERT INTO wide.t (k) VALUES (%d)", written))
			written++
		}
		const builtin = "SELECT * FROM dunlin.kv"
		before := run(one[0], wire.All, builtin)

		run(other[0], wire.One, "CREATE KEYSPACE wide WITH replication = {'class': 'NetworkTopologyStrategy', 'datacenter1': 3, 'datacenter2': 3}")
		run(other[0], wire.One, "CREATE TABLE wide.t (k int PRIMARY KEY)")
		for deadline := time.Now().Add(5 * time.Minute); o.node(other[0]).View().Ring.Change() != nil && time.Now().Before(deadline); {
			insert()
		}
		if written == 0 {
			t.Error("no row was written during the change")
		}
		o.clean()
		o.expectFindings(other[0])
		if after := run(one[0], wire.LocalOne, builtin); len(before) == 0 || len(after) != len(before) {
			t.Errorf("the built-in keyspace had %d rows, and has %d", len(before), len(after))
		}

		cut, mend := o.c.blocks(append(o.c.between(one, other), o.c.between(other, one)...))
		cut()
		defer mend()
		for range 20 {
			insert()
		}
		if rows := run(other[1], wire.LocalQuorum, "SELECT k FROM wide.t"); len(rows) != written {
			t.Errorf("the second datacenter has %d of %d rows", len(rows), written)
		}
	})
}
