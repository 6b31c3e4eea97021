//go:build linux

package e2e

import (
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/frontend/admin"
)

// fillKeys creates the table t in a new keyspace, and returns the keys that it has written to all replicas.
func (o operator) fillKeys(keyspace string, replicas int) (keys []string) {
	o.n.t.Helper()
	script := fmt.Sprintf("CREATE KEYSPACE %s WITH replication = {'class': 'SimpleStrategy', 'replication_factor': %d};"+
		"CREATE TABLE %[1]s.t (k text PRIMARY KEY); CONSISTENCY all;", keyspace, replicas)
	for i := range 50 {
		keys = append(keys, fmt.Sprint("k", i))
		script += fmt.Sprintf("INSERT INTO %s.t (k) VALUES ('k%d');", keyspace, i)
	}
	o.cql(0, script, "")
	return keys
}

// awaits repeats a command that changes nothing, until the command prints some words.
func (o operator) awaits(words, line string) {
	o.n.t.Helper()
	await(o.n.t, time.Minute, fmt.Sprintf("%q to say %q", line, words), func() bool {
		_, out := cli(o.n.t, o.asAdmin(line)...)
		return strings.Contains(out, words)
	})
}

// TestSafeguardsOfRemovals: dry runs and refused commands leave a node its place and its rows. An accepted
// loss takes only the ranges without another replica, and a replacement gets all rows of its predecessor.
func TestSafeguardsOfRemovals(t *testing.T) {
	if testing.Short() {
		t.Skip("it restarts nodes")
	}
	parallelFirst(t)
	nodes := startUpgraded(t, 4)
	o, last := operator{nodes[0]}, nodes[3]
	keys := o.fillKeys("thrice", 3)
	o.fillKeys("once", 1)
	status, _ := statusOf(last)
	id := status.Node

	o.does(0, "Nothing was changed", "node decommission "+id+" --dry-run")
	o.does(0, "Nothing was changed", "node zone "+id+" elsewhere --dry-run")
	o.does(0, "Nothing was changed", "keyspace replication thrice 1 --dry-run")
	body := `{"kind": "replication", "keyspace": "thrice", "factors": {"": 1}}`
	if got := o.send(http.MethodPost, o.n.admin()+"/v1/layout/changes?dry_run=true", body); got != http.StatusBadRequest {
		t.Fatalf("a change with ?dry_run: status %d", got)
	}
	o.does(1, "is alive", "node remove "+id+" --yes --accept-data-loss")
	o.does(1, "is alive", "node replace "+id+" --yes --accept-data-loss")

	last.kill()
	o.awaits("Nothing was changed (--dry-run)", "node remove "+id+" --accept-data-loss --dry-run")
	o.does(1, "keyspace once", "node remove "+id+" --yes")
	o.does(1, "keyspace once", "node replace "+id+" --yes")
	o.does(2, "confirm with --yes", "node remove "+id+" --accept-data-loss")
	o.isAsked("node remove "+id+" --accept-data-loss").answer("n", 1, "nothing was changed")
	o.isAsked("node replace "+id+" --accept-data-loss").answer("n", 1, "nothing was changed")
	o.finds("SELECT k FROM thrice.t", keys...) // with one replica it would fail
	last.start()
	last.awaitReady()
	last.awaitMembers(4)
	o.awaits("is alive", "node remove "+id+" --dry-run")
	operator{last}.finds("SELECT k FROM once.t", keys...)

	last.kill()
	o.awaits("Nothing was changed (--dry-run)", "node remove "+id+" --accept-data-loss --dry-run")
	survivors := readableKeys(t, o.n, keys)
	o.does(0, "done", "node remove "+id+" --accept-data-loss --yes --wait")
	o.finds("SELECT k FROM thrice.t", keys...)
	o.finds("SELECT k FROM once.t", survivors...)
	last.start()
	last.awaitRefusal("removed")

	o.cql(0, "DROP KEYSPACE once", "")
	o.does(0, "", "table forget once")
	replaceAndReadAlone(t, nodes[:3], len(keys))
}

// readableKeys returns the keys of once.t whose replica is up.
func readableKeys(t *testing.T, n *node, keys []string) (readable []string) {
	t.Helper()
	for _, key := range keys {
		if code, _ := cli(t, "cql", "--host", n.host, "-e", "SELECT k FROM once.t WHERE k = '"+key+"'"); code == 0 {
			readable = append(readable, key)
		}
	}
	if len(readable) == 0 || len(readable) == len(keys) {
		t.Fatalf("%d of %d keys are on the other nodes", len(readable), len(keys))
	}
	return readable
}

// replaceAndReadAlone replaces the last of three nodes, which cannot leave, and then reads thrice.t from it alone.
func replaceAndReadAlone(t *testing.T, nodes []*node, rows int) {
	o, last := operator{nodes[0]}, nodes[2]
	status, _ := statusOf(last)
	o.does(1, "too few", "node decommission "+status.Node)
	last.kill()
	if err := os.RemoveAll(last.dir); err != nil {
		t.Fatal(err)
	}
	o.awaits("Nothing was changed (--dry-run)", "node replace "+status.Node+" --dry-run")
	o.does(0, "", "node replace "+status.Node)
	last.start()
	last.awaitReady()
	last.awaitMembers(3)
	nodes[0].kill()
	nodes[1].kill()
	await(t, time.Minute, "the replacement to return all rows", func() bool {
		_, out := cli(t, "cql", "--host", last.host, "-e", "CONSISTENCY one; SELECT count(*) FROM thrice.t")
		return strings.Contains(out, fmt.Sprint("count\n", rows))
	})
}

// TestSafeguardsOfSnapshots: a backup changes no data directory, and refuses one that could bring a deleted row back.
func TestSafeguardsOfSnapshots(t *testing.T) {
	if testing.Short() {
		t.Skip("it waits for tombstone GC")
	}
	parallelFirst(t)
	nodes := startUpgraded(t, 2, "--antientropy-purge-lag", "10s", "--antientropy-purge-pace", "1s")
	o := operator{nodes[0]}
	o.n.runCQL(insertEvent("private", "t") + insertEvent("public", "t"))
	nodes[1].stopCleanly()
	older := filepath.Join(t.TempDir(), "older")
	if err := os.CopyFS(older, os.DirFS(nodes[1].dir)); err != nil {
		t.Fatal(err)
	}
	nodes[1].start()
	nodes[1].awaitReady()
	await(t, readyDeadline, "both nodes to take the delete", func() bool {
		return o.send(http.MethodDelete, o.n.url()+"/v1/streams/private?w=all", "") == http.StatusOK
	})
	o.expect(0, "", "stream", "erase", "private", "--wait", "--node", o.n.host) // it waits for tombstone GC
	for _, n := range nodes {
		n.stopCleanly()
	}

	before := filesIn(t, o.n.dir)
	streams := func(code int, want string, args ...string) string {
		t.Helper()
		location := filepath.Join(t.TempDir(), "backups")
		o.expect(code, want, slices.Concat([]string{"backup", "create", location, "--from-data-dir", o.n.dir}, args)...)
		_, out := cli(t, "backup", "export", location, "--table", "dunlin.events")
		return out
	}
	if out := streams(0, "", nodes[1].dir); strings.Contains(out, "private") || !strings.Contains(out, "public") {
		t.Errorf("the backup of both directories has:\n%s", out)
	}
	if out := streams(1, "--allow-deleted-rows", older); strings.Contains(out, "private") {
		t.Errorf("the refused backup has:\n%s", out)
	}
	if out := streams(0, "may come back", older, "--allow-deleted-rows"); !strings.Contains(out, "private") {
		t.Errorf("the older directory lacks the deleted stream, so the refusal shows nothing:\n%s", out)
	}
	if !maps.Equal(before, filesIn(t, o.n.dir)) {
		t.Error("a backup has changed the data directory")
	}
}

// TestSafeguardsOfASoleReplica: without consent, neither the node nor a command drops a damaged block. When
// the disk returns the right bytes again, every event is there.
func TestSafeguardsOfASoleReplica(t *testing.T) {
	if testing.Short() {
		t.Skip("it waits for the node to locate damage")
	}
	parallelFirst(t)
	n := startUpgraded(t, 1)[0]
	user := locationUser{t: t, node: n}
	user.load(600)
	events := user.events()
	n.stopCleanly()
	n.start() // a start writes the log into a table
	n.awaitReady()
	n.stopCleanly()
	intact := filesIn(t, n.dir)
	damage(t, n)
	maps.DeleteFunc(intact, func(path, content string) bool { return contents(path) == content })
	n.start()
	await(t, 3*time.Minute, "a range to be lost", func() bool {
		cli(t, "event", "export", "--node", n.host) // it meets the damage
		r, _ := repairOf(n)
		return slices.ContainsFunc(r.Quarantined, func(q admin.Quarantined) bool { return q.Phase == admin.PhaseLost })
	})
	newShell(n).makeMistakes(t, rowsDamaged, (*shellUser).readLostRanges)

	n.stopCleanly()
	for path, content := range intact {
		if contents(path) == "" {
			t.Fatalf("the node has deleted the damaged file %s", path)
		}
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	n.start()
	await(t, 3*time.Minute, "the quarantine to end", func() bool {
		r, ok := repairOf(n)
		return ok && len(r.Quarantined) == 0
	})
	n.awaitReady()
	requireSameLines(t, "the events", user.events(), events)
}
