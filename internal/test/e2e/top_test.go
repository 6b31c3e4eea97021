//go:build linux

package e2e

import (
	"strings"
	"testing"
)

func TestTopNamesHotPartitions(t *testing.T) {
	parallel(t)
	n := startCluster(t, 1)[0]
	run := func(args ...string) string {
		t.Helper()
		code, out := cli(t, append(args, "--node", n.host)...)
		if code != 0 {
			t.Fatalf("%q: exit code %d: %s", args, code, out)
		}
		return out
	}
	run("cql", "-e", `CREATE KEYSPACE shop WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1};
		CREATE TABLE shop.orders (customer int, day date, total int, PRIMARY KEY ((customer, day)));
		INSERT INTO shop.orders (customer, day, total) VALUES (17, '2026-03-14', 5);
		SELECT * FROM shop.orders WHERE customer = 17 AND day = '2026-03-14';
		INSERT INTO dunlin.events (stream, id, type, data) VALUES ('harbour/tugs', now(), 'sailed', '{}');
		SELECT * FROM dunlin.events WHERE stream = 'harbour/tugs'`)
	run("kv", "put", "carts", "hotcart", "rope")
	run("kv", "get", "carts", "hotcart")

	for _, by := range []string{"writes", "reads", "size"} {
		saysAll(t, "top by "+by, run("top", "--by", by), "'carts' 'hotcart'", "customer = 17 AND day = '2026-03-14'", "harbour/tugs")
		if out := run("top", "dunlin.kv", "--by", by); !strings.Contains(out, "hotcart") || strings.Contains(out, "tugs") {
			t.Errorf("one table by %s: %s", by, out)
		}
	}
	saysAll(t, "stream top", run("stream", "top"), "ABOUT EVENTS/S", "harbour/tugs")
	_, metrics := get(n.admin() + "/metrics")
	saysAll(t, "the metrics", metrics,
		`dunlin_table_hottest_partition_share{keyspace="dunlin",op="read",table="kv"} 1`,
		`dunlin_table_hottest_partition_share{keyspace="shop",op="write",table="orders"} 1`)
	if strings.Contains(metrics, "hotcart") {
		t.Error("a metric names a key")
	}
}
