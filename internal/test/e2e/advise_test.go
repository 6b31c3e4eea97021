//go:build linux

package e2e

import (
	"io"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/bench/stalecheck"
	"github.com/dunlindb/dunlin/internal/diagnose/staleness"
)

// startDelayingProxy forwards connections, and delays what goes toward the target.
func startDelayingProxy(t *testing.T, address, target string, delay time.Duration) {
	l, err := net.Listen("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	var all sync.WaitGroup
	t.Cleanup(func() { // after the nodes have ended, and with them the connections
		l.Close()
		all.Wait()
	})
	all.Go(func() {
		for {
			from, err := l.Accept()
			if err != nil {
				return
			}
			to, err := net.Dial("tcp", target)
			if err != nil {
				from.Close()
				continue
			}
			all.Go(func() { copyDelayed(to, from, delay) })
			all.Go(func() {
				_, _ = io.Copy(from, to) // any end closes both sides
				from.Close()
			})
		}
	})
}

func copyDelayed(to, from net.Conn, delay time.Duration) {
	type chunk struct {
		due  time.Time
		data []byte
	}
	chunks := make(chan chunk, 4096)
	go func() {
		defer close(chunks)
		buffer := make([]byte, 32<<10)
		for {
			n, err := from.Read(buffer)
			chunks <- chunk{time.Now().Add(delay), slices.Clone(buffer[:n])}
			if err != nil {
				return
			}
		}
	}()
	for c := range chunks {
		<-time.After(time.Until(c.due))
		_, _ = to.Write(c.data) // the other direction notices a closed connection
	}
	to.Close()
}

// TestAdvise has one node get its writes 80 ms late. A busy machine adds to all delays, so only
// lower limits are tested here; the simulator tests how tight the bound is.
func TestAdvise(t *testing.T) {
	if testing.Short() {
		t.Skip("the simulator covers the measurements")
	}
	// Not parallel: a change of load between the measurement and its check would break the bound.
	const delay = 80 * time.Millisecond
	nodes := newCluster(t, 3)
	far := nodes[2]
	far.args = append(far.args, "--advertise-internode-port", "7491")
	startDelayingProxy(t, far.host+":7491", far.host+":7481", delay)
	for _, n := range nodes {
		n.start()
	}
	for _, n := range nodes {
		n.awaitReady()
		n.awaitMembers(3)
	}
	var a struct {
		staleness.Report
		Check stalecheck.Result
	}
	advise := []string{"advise", "--node", nodes[0].host, "--percentile", "p95"}
	if code := cliJSON(t, &a, append(advise, "--stale", "20ms", "--check", "6s")...); code != 0 || !a.Check.Passed {
		t.Fatalf("exit code %d: %+v", code, a.Check)
	}
	bound, seen := a.Pairs[0].Bound, a.Check.Pairs[0] // one and one
	t.Logf("bound %+v; seen %+v", bound, seen)
	// The proxy delays the two thirds of the writes that the other nodes coordinate, so the body of
	// the curve must show it, and not only the tail, which any pause makes long.
	late := a.Pairs[0].Curve.At(delay.Seconds() / 2).Bound
	t.Logf("%.0f%% of the writes lag by half the delay", 100*late)
	if late < 0.4 || bound.Seconds < delay.Seconds() || seen.Stale == 0 || a.Advice.W != "quorum" || a.Advice.R != "quorum" {
		t.Errorf("the delay is not seen, or not heeded: %+v", a.Advice)
	}
	await(t, time.Minute, "a weaker pair to be advised", func() bool {
		_, out := cli(t, append(advise, "--stale", "4s")...)
		return strings.Contains(out, "Use w=quorum and r=one.")
	})

	const create = "CREATE KEYSPACE other WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 2}; CREATE TABLE other.t (k int PRIMARY KEY)"
	if code, out := cli(t, "cql", "--node", nodes[0].host, "-e", create); code != 0 {
		t.Fatal(out)
	}
	code, out := cli(t, append(advise, "other.t", "--survive", "0", "--check", "2s")...)
	t.Log(out)
	if code != 0 || !strings.Contains(out, "keys of other."+stalecheck.OwnTable) {
		t.Errorf("exit code %d", code)
	}

	far.kill()
	code, out = cli(t, append(advise, "--survive", "2")...)
	t.Log(out)
	if code != 1 || !strings.Contains(out, "("+far.host+":7491) is silent") || !strings.Contains(out, "It is unknown which writes are on all replicas") {
		t.Errorf("exit code %d", code)
	}
}

// TestAdviseCheckPermissions: a user who may not write is denied once, and told what to grant. One
// who may read and write a check's table that exists needs no permission to create it.
func TestAdviseCheckPermissions(t *testing.T) {
	if testing.Short() {
		t.Skip("it writes for seconds")
	}
	parallel(t)
	audit := filepath.Join(t.TempDir(), "audit")
	nodes := newCluster(t, 1, "--log-audit-file", audit)
	n := nodes[0]
	n.start()
	n.awaitReady()
	const create = "CREATE KEYSPACE other WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 2}; CREATE TABLE other.t (k int PRIMARY KEY)"
	if code, out := cli(t, "cql", "--node", n.host, "-e", create); code != 0 {
		t.Fatal(out)
	}
	check := []string{"advise", "other.t", "--data-dir", n.dir, "--survive", "0", "--check", "1s"}
	if code, out := cli(t, check...); code != 0 {
		t.Fatal(out)
	}
	secret := addUser(t, n, "prober", "--read", "dunlin/refused")
	prober := loginEnv(protect(t, nodes), "prober", secret)

	const table = "table:other." + stalecheck.OwnTable
	if code, out := cliWith(t, prober, check...); code != 1 || !strings.Contains(out, "--read "+table+" --write "+table) {
		t.Errorf("exit code %d: %s", code, out)
	}
	if denials := strings.Count(contents(audit), "who=prober"); denials != 1 {
		t.Errorf("%d denials in the audit log:\n%s", denials, contents(audit))
	}
	changeAccess(t, n, "user", "grant", "prober", "--read", table, "--write", table)
	if code, out := cliWith(t, prober, check...); code != 0 {
		t.Errorf("exit code %d: %s", code, out)
	}
}
