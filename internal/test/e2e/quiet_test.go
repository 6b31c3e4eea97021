//go:build linux

package e2e

import (
	"strings"
	"syscall"
	"testing"
	"time"
)

// TestHealthyLifecycleLogsNoWarning bootstraps a cluster, restarts one node, stops all at once,
// starts them again and stops them one by one.
func TestHealthyLifecycleLogsNoWarning(t *testing.T) {
	if testing.Short() {
		t.Skip("the short run keeps to the loss of nodes")
	}
	// Not parallel: nodes warn of a slow machine.
	nodes := startCluster(t, 3)
	stop := func(nodes ...*node) {
		t.Helper()
		for _, n := range nodes {
			n.signal(syscall.SIGTERM)
		}
		for _, n := range nodes {
			n.awaitEnd(30 * time.Second)
			log := strings.TrimSpace(n.log.String())
			for line := range strings.Lines(log) {
				if strings.Contains(line, "level=WARN") || strings.Contains(line, "level=ERROR") {
					t.Errorf("%s: %s", n.host, line)
				}
			}
			last := log[strings.LastIndexByte(log, '\n')+1:]
			if code := n.cmd.ProcessState.ExitCode(); code != 0 || !strings.Contains(last, "level=INFO msg=stopped") {
				t.Errorf("%s exits with code %d, after: %s", n.host, code, last)
			}
		}
	}
	start := func(stopped ...*node) {
		t.Helper()
		for _, n := range stopped {
			n.start()
		}
		for _, n := range nodes {
			n.awaitReady()
			// A restarted node refutes its own death before its peers see it alive.
			await(t, readyDeadline, n.host+" to see all nodes alive", func() bool {
				_, metrics := get(n.admin() + "/metrics")
				return strings.Contains(metrics, "\ndunlin_membership_alive_nodes 3\n")
			})
		}
	}

	start()
	stop(nodes[1])
	start(nodes[1])
	stop(nodes...)
	start(nodes...)
	for _, n := range nodes {
		stop(n)
	}
}
