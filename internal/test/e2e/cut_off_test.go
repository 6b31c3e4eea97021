//go:build linux

package e2e

import (
	"net/http"
	"regexp"
	"strings"
	"sync"
	"testing"
)

const cannotTell = "cannot confirm that its catalog is the newest: that needs 2 of 3 voters, and it reached 1"

// TestCutOffNodeReportsNothingUnconfirmed: a node misses changes, and then reaches no other node. By its
// own catalog, each command that takes a change back would have nothing to do.
func TestCutOffNodeReportsNothingUnconfirmed(t *testing.T) {
	if testing.Short() {
		t.Skip("it restarts three nodes")
	}
	parallel(t)
	nodes := startCluster(t, 3)
	first, stale := operator{n: nodes[0]}, operator{n: nodes[2]}
	cql := func(n *node, statement string) (int, string) { return cli(t, "cql", "--host", n.host, "-e", statement) }
	define := func(statement string) {
		await(t, recoveryPatience, statement, func() bool {
			code, _ := cql(first.n, statement)
			return code == 0
		})
	}
	define("CREATE KEYSPACE IF NOT EXISTS k WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3}")
	define("CREATE TABLE IF NOT EXISTS k.t (k int PRIMARY KEY)")
	first.does(0, "changed", "table set dunlin.events --retention 365d --yes")
	stale.does(0, "365d", "stream retention list")
	stale.n.stopCleanly()

	first.does(0, "changed", "table set dunlin.events --retention 7d --max-disk 99% --min-retention 3d --sloppy --yes")
	first.does(0, "", "user add alice --read web/*")
	define("DROP TABLE k.t")
	first.does(0, "", "keyspace replication k 1 --yes")
	nodes[0].stopCleanly()
	nodes[1].stopCleanly()
	stale.n.start()
	await(t, recoveryPatience, "the node to serve without its peers", func() bool {
		status, _ := get(stale.n.admin() + "/readyz?quorum=false")
		return status == http.StatusOK
	})
	stale.does(0, "UNCONFIRMED", "status")

	var running sync.WaitGroup // each waits five seconds for a majority
	for _, line := range []string{
		"table set dunlin.events --retention 365d --yes", "table set dunlin.events --retention 365d --dry-run",
		"table set dunlin.events --max-disk off --yes", "table set dunlin.events --sloppy=false",
		"table undrop k.t", "table offline", "stream retention list", "keyspace replication k 3 --yes",
		"layout", "layout status", "layout abort", "layout abort --dry-run", "node decommission ffffffff --dry-run",
		"recover --clear-loss", "user drop alice", "user list", "repair now --table k.new", "ca",
	} {
		running.Go(func() {
			if code, out := cli(t, stale.asAdmin(line)...); code != 1 || !strings.Contains(out, cannotTell) {
				t.Errorf("%s: exit code %d: %s", line, code, out)
			}
		})
	}
	running.Wait()
	for _, statement := range []string{"CREATE TABLE IF NOT EXISTS k.t (k int PRIMARY KEY)", "DROP TABLE IF EXISTS k.new", "LIST ROLES"} {
		running.Go(func() {
			if code, out := cql(stale.n, statement); code != 1 || !strings.Contains(strings.ToLower(out), "unavailable") {
				t.Errorf("%s: exit code %d: %s", statement, code, out)
			}
		})
	}
	running.Wait()
	stale.triesEveryRoute()

	_, out := stale.n.operate("doctor")
	saysAll(t, "the doctor", out, "The catalog has no majority", "unconfirmed")
	_, out = cql(stale.n, "DESCRIBE TABLE k.t")
	saysAll(t, "DESCRIBE", out, "CREATE TABLE k.t", "unconfirmed")
	stale.expect(0, "", "kv", "put", "bucket", "key", "kept", "--w", "one", "--node", stale.n.host)
	stale.expect(0, "kept", "kv", "get", "bucket", "key", "--r", "one", "--node", stale.n.host)

	nodes[0].start()
	stale.n.awaitSaying("alice", "user", "list")
	stale.does(0, "changed", "table set dunlin.events --retention 365d --yes")
	first.n.awaitSaying("is 365d", "stream", "retention", "list")
}

// triesEveryRoute requests the routes of the admin API's reference from a node that has no majority.
// Of those that need none, it leaves out the ones that change something, take long or need parameters.
func (o operator) triesEveryRoute() {
	t := o.n.t
	heading := regexp.MustCompile(`^(GET|PUT|POST|DELETE) (/\S*)`)
	skipped := regexp.MustCompile(`^/(debug/|readyz|v1/(cql|ca|top|streams/top|doctor/safe-to-stop)$)`)
	tried := map[int]int{}
	var running sync.WaitGroup
	for section := range strings.SplitSeq(contents("../../../docs/reference/admin-api.md"), "\n### ") {
		route := heading.FindStringSubmatch(section)
		if route == nil {
			continue
		}
		method, path := route[1], strings.ReplaceAll(route[2], "{table}", "k.t")
		want := http.StatusServiceUnavailable
		if strings.Contains(section, "Needs no majority") || path == "/v1/session" || path == "/v1/logout" || path == "/v1/cql" {
			want = http.StatusOK
		}
		if want == http.StatusOK && (method != http.MethodGet || skipped.MatchString(path)) {
			continue
		}
		tried[want]++
		running.Go(func() {
			if got := o.send(method, o.n.admin()+path, ""); got != want {
				t.Errorf("%s %s: status %d, want %d", method, path, got, want)
			}
		})
	}
	running.Wait()
	if tried[http.StatusOK] == 0 || tried[http.StatusServiceUnavailable] == 0 {
		t.Errorf("the reference has too few routes, by their expected status: %v", tried)
	}
}
