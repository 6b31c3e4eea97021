//go:build linux

package e2e

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/client"
)

// operator runs commands against one node, and checks what they print.
type operator struct{ n *node }

func (o operator) expect(code int, want string, args ...string) string {
	o.n.t.Helper()
	got, out := cli(o.n.t, args...)
	if got != code || !strings.Contains(out, want) {
		o.n.t.Fatalf("%q: exit code %d, want %d and %q:\n%s", args, got, code, want, out)
	}
	return out
}

func (o operator) cql(code int, statements, want string) {
	o.n.t.Helper()
	o.expect(code, want, "cql", "--host", o.n.host, "-e", statements)
}

func (o operator) table(code int, want string, args ...string) string {
	o.n.t.Helper()
	return o.expect(code, want, append(append([]string{"table"}, args...), "--node", o.n.host, "--data-dir", o.n.dir)...)
}

const shopScript = `
CREATE KEYSPACE shop WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3};
CREATE TYPE shop.address (city text);
CREATE TABLE shop.orders (id int PRIMARY KEY, ship_to address);
CONSISTENCY quorum;
INSERT INTO shop.orders (id, ship_to) VALUES (1, {city: 'Cork'}) USING TIMESTAMP 1234;`

// TestUndo: mistakes are undone through other nodes than those that made them, also after a crash
// of all, and on a full disk that the table's bytes cannot cure.
func TestUndo(t *testing.T) {
	if testing.Short() {
		t.Skip("it restarts a cluster")
	}
	parallel(t)
	nodes := startCluster(t, 3)
	a, b := operator{nodes[0]}, operator{nodes[1]}
	await(t, readyDeadline, "the feature level", func() bool {
		s, _ := statusOf(nodes[0])
		return s.FeatureLevel > 0 && s.FeatureLevel == s.SupportedFeatureLevel
	})
	const orders = "CONSISTENCY quorum; SELECT ship_to FROM shop.orders"
	a.cql(0, shopScript, "")
	a.table(0, "nothing to undrop", "offline")
	a.table(1, "is online", "undrop", "shop.orders")
	a.table(1, "is online", "forget", "shop.orders")

	a.cql(0, "DROP KEYSPACE shop", `can be undone for 24 hours with "dunlin table undrop shop"`)
	for _, n := range nodes {
		n.kill()
	}
	for _, n := range nodes {
		n.start()
	}
	for _, n := range nodes {
		n.awaitReady()
	}
	b.cql(1, orders, "does not exist")
	b.cql(0, "SELECT count(*) FROM system_schema.tables WHERE keyspace_name IN ('shop', 'shop#1')", "count\n0")
	var list client.OfflineTables
	if err := json.Unmarshal([]byte(b.table(0, "", "offline", "-o", "json")), &list); err != nil || len(list.Tables) != 1 || list.Tables[0].Table != "shop.orders" {
		t.Fatalf("offline are %+v: %v", list, err)
	}
	b.table(0, "shop.orders is online", "undrop", "shop")
	a.cql(0, orders, "Cork")

	a.expect(0, "", "kv", "put", "flags", "dark", "on", "--node", nodes[0].host)
	a.cql(0, "TRUNCATE dunlin.kv", "can be undone")
	a.expect(0, "", "kv", "put", "flags", "dark", "off", "--node", nodes[0].host)
	b.table(1, "has rows", "undrop", "dunlin.kv")
	b.table(0, "are kept until", "undrop", "dunlin.kv", "--replace")
	a.expect(0, "on", "kv", "get", "flags", "dark", "--node", nodes[0].host)
	b.table(0, "dunlin.later is online", "undrop", "dunlin.kv", "--as", "dunlin.later")
	a.cql(0, "CONSISTENCY quorum; SELECT value FROM dunlin.later", "value\n0x6f6666\n")
	a.cql(0, "DROP TABLE dunlin.later", "can be undone")
	b.table(0, "is forgotten", "forget", "dunlin.later")
	b.table(1, "no table dunlin.later is kept", "undrop", "dunlin.later")

	a.cql(0, "TRUNCATE shop.orders", "can be undone")
	full := nodes[2]
	full.kill()
	full.args = append(full.args, "--storage-disk-reserve", "1000TiB")
	full.start()
	await(t, readyDeadline, "the disk to be full", func() bool { return strings.Contains(full.log.String(), "the disk is full") })
	a.cql(0, "TRUNCATE dunlin.kv", "can be undone")
	a.table(0, "shop.orders", "offline")
}
