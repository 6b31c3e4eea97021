//go:build linux

package e2e

import (
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"
)

func (n *node) awaitLog(text string) {
	n.t.Helper()
	await(n.t, readyDeadline, n.host+" to log "+text, func() bool { return strings.Contains(n.log.String(), text) })
}

// TestSignals reloads a node, has it drain, and cuts the delay short.
func TestSignals(t *testing.T) {
	parallel(t)
	file := writeFile(t, "log: {level: error}")
	n := newCluster(t, 1, "--config", file, "--shutdown-delay", "10m")[0]
	n.start()
	n.awaitReady()
	reload := func(content, want string) {
		t.Helper()
		if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		n.signal(syscall.SIGHUP)
		n.awaitLog(want)
	}
	reload("log: {level: info}\nhints: {total_bytes: 3G}", `only after a restart" settings=hints.total_bytes`)
	reload("log: {level: error}\nhints: {total_bytes: 1X}", "the node keeps its settings")
	n.awaitReady()

	write := func(wantClose bool) {
		t.Helper()
		response, err := http.Post(n.url()+"/v1/ingest?stream=tugs", "application/json", strings.NewReader("{}"))
		if err != nil {
			t.Fatal(err)
		}
		defer response.Body.Close()
		if response.StatusCode/100 != 2 || response.Close != wantClose {
			t.Errorf("a write gets %s, and closes its connection: %v", response.Status, response.Close)
		}
	}
	write(false)
	n.signal(syscall.SIGTERM)
	n.awaitLog("draining") // at the level of the first reload
	for path, want := range map[string]int{"/readyz": 503, "/readyz?quorum=false": 503, "/readyz?quorum_once=true": 503, "/healthz": 200} {
		if got, body := get(n.admin() + path); got != want {
			t.Errorf("%s of a draining node: %d %s", path, got, body)
		}
	}
	write(true)
	prints(t, exec.Command(binary, "cql", "--host", n.host, "-e", "SELECT key FROM system.local"), "local")

	n.signal(syscall.SIGINT)
	n.awaitEnd(readyDeadline)
	if code := n.cmd.ProcessState.ExitCode(); code != 0 || !strings.Contains(n.log.String(), "msg=stopped") {
		t.Errorf("exit code %d:\n%s", code, n.log)
	}
}

func TestReadyWithoutQuorum(t *testing.T) {
	parallel(t)
	n := newCluster(t, 1)[0]
	n.args = append(n.args, "--replication-factor", "3")
	n.start()
	n.awaitLog("msg=ready")
	for query, want := range map[string]int{"": 503, "?quorum=true": 503, "?quorum=false": 200, "?quorum_once=true": 503, "?quorum=maybe": 400} {
		if got, body := get(n.admin() + "/readyz" + query); got != want {
			t.Errorf("/readyz%s: %d %s", query, got, body)
		}
	}
}

// TestJoinAtAClientPort: those ports fail a node's handshake differently with and without TLS.
func TestJoinAtAClientPort(t *testing.T) {
	parallel(t)
	nodes := newCluster(t, 2)
	member, joiner := nodes[0], nodes[1]
	member.args = append(member.args, "--replication-factor", "1")
	member.start()
	member.awaitReady()
	join := func() {
		t.Helper()
		for _, port := range []string{":7480", ":7482", ":7483", ":9042", ":74810"} {
			joiner.args[slices.Index(joiner.args, "--join")+1] = member.host + port
			joiner.start()
			joiner.awaitEnd(readyDeadline)
			if joiner.cmd.ProcessState.ExitCode() != 1 || !strings.Contains(joiner.log.String(), port+": that is not a node's internode port") {
				t.Error(joiner.log)
			}
		}
	}
	join()
	protect(t, nodes[:1])
	join()
}

func TestReplacementAtTheSameAddress(t *testing.T) {
	if testing.Short() {
		t.Skip("the short run keeps to the loss of nodes")
	}
	// Not parallel: nodes warn of a slow machine.
	nodes := startCluster(t, 3)
	dead := nodes[2]
	status, _ := statusOf(dead)
	dead.kill()
	if err := os.RemoveAll(dead.dir); err != nil {
		t.Fatal(err)
	}
	await(t, readyDeadline, "the replacement to be accepted", func() bool {
		code, _ := cli(t, "node", "replace", status.Node, "--data-dir", nodes[0].dir)
		return code == 0
	})
	dead.start()
	dead.awaitReady()
	dead.awaitMembers(3)
	log := dead.log.String()
	if strings.Contains(log, "level=WARN") || !strings.Contains(log, "has taken over the address") {
		t.Error(log)
	}
}
