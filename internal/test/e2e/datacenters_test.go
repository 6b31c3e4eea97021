//go:build linux

package e2e

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// command runs a command of the binary beside a node, and requires an exit code and some output.
func (w *network) command(a *apart, code int, want string, args ...string) string {
	w.t.Helper()
	got, out := w.try(a, args...)
	if got != code || !regexp.MustCompile(want).MatchString(out) {
		w.t.Fatalf("dunlin %q: exit code %d, want %d and %s:\n%s", args, got, code, want, out)
	}
	return out
}

func (w *network) try(a *apart, args ...string) (code int, out string) {
	w.t.Helper()
	if !slices.Contains(args, "--data-dir") {
		args = append(args, "--node", a.host)
	}
	if err := w.inside(a.i, func() { code, out = cli(w.t, args...) }); err != nil {
		w.t.Fatal(err)
	}
	return code, out
}

// TestSecondDatacenterOutlivesTheFirst follows Cassandra's steps for adding a datacenter, then the
// doctor's advice, and then cuts the first datacenter off.
func TestSecondDatacenterOutlivesTheFirst(t *testing.T) {
	if testing.Short() {
		t.Skip("six processes")
	}
	parallelFirst(t)
	const (
		rows  = 50
		alter = "ALTER KEYSPACE %s WITH replication = {'class': 'NetworkTopologyStrategy', 'datacenter1': 3%s};"
	)
	keyspaces := []string{"shop", "depot"}
	event := writeFile(t, `{"data":{"n":1}}`)
	w := newNetwork(t, 6)
	nodes := []*apart{w.start(1), w.start(2), w.start(3)}
	awaitSight(t, 3, nodes...)
	first := nodes[0]
	awaitHealth := func() {
		t.Helper()
		w.command(first, 0, "", "layout", "status", "--watch")
		w.command(first, 0, "", "doctor", "--wait", "3m")
	}
	awaitHealth()

	var script strings.Builder
	for _, name := range keyspaces {
		fmt.Fprintf(&script, "CREATE KEYSPACE %s WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3};", name)
		fmt.Fprintf(&script, "CREATE TABLE %s.t (k int PRIMARY KEY);", name)
		for k := range rows {
			fmt.Fprintf(&script, "INSERT INTO %s.t (k) VALUES (%d);", name, k)
		}
		fmt.Fprintf(&script, alter, name, "")
	}
	w.command(first, 0, "", "cql", "-e", script.String())
	w.command(first, 0, "", "event", "append", "audit", event)
	awaitHealth()

	for i := 4; i <= 6; i++ {
		nodes = append(nodes, w.start(i, "--datacenter", "dc2"))
	}
	awaitSight(t, 6, nodes...)
	await(t, 3*time.Minute, "the doctor to miss the replicas in dc2", func() bool {
		_, out := w.try(first, "doctor")
		return strings.Contains(out, "Keyspace depot has no replicas in datacenter dc2")
	})
	w.command(first, 0, "", "layout", "status", "--watch")
	script.Reset()
	for _, name := range append([]string{"system_auth"}, keyspaces...) {
		fmt.Fprintf(&script, alter, name, ", 'dc2': 3")
	}
	w.command(first, 0, "", "cql", "-e", script.String())
	w.command(first, 0, "", "doctor", "--wait", "5m", "--ignore-keyspace", "dunlin")
	w.command(first, 0, "", "layout", "status", "--watch")
	w.command(first, 0, `(?s)dc2 +z1 +normal +yes +.* 1024.*\ndunlin +NetworkTopologyStrategy +3 +0\n`, "status")
	w.command(first, 0, `DATACENTER`, "layout")

	advice := w.command(first, 1, "Keyspace dunlin has no replicas in datacenter dc2", "doctor")
	fix := regexp.MustCompile(`dunlin (keyspace replication .*)`).FindStringSubmatch(advice)
	if fix == nil {
		t.Fatalf("the doctor gives no command:\n%s", advice)
	}
	w.command(first, 0, "", strings.Fields(fix[1])...)
	awaitHealth()

	w.plug(secondBridge, 1, 2, 3)
	awaitSight(t, 3, nodes[3:]...) // which requires that the nodes are ready
	for _, a := range nodes[3:] {
		w.command(a, 0, `"n":1`, "event", "read", "audit", "--r", "local_quorum")
		w.command(a, 0, "", "event", "append", "audit", event, "--w", "local_quorum")
		for _, name := range keyspaces {
			w.command(a, 0, fmt.Sprintf(`\b%d\b`, rows), "cql", "-e", "CONSISTENCY LOCAL_QUORUM; SELECT count(*) FROM "+name+".t")
		}
	}
	w.command(nodes[3], 1, "no quorum in datacenter datacenter1", "doctor")
}
