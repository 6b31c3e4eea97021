//go:build linux

package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/client"
)

// awaitRefusal waits until a copy has ended with a failure, without having served.
func (n *node) awaitRefusal(says ...string) {
	n.t.Helper()
	n.awaitEnd(readyDeadline)
	log := n.log.String()
	if n.cmd.ProcessState.ExitCode() != 1 || strings.Contains(log, "msg=ready") || strings.Contains(log, "wipe") {
		n.t.Fatalf("%s ended with %v:\n%s", n.host, n.cmd.ProcessState, log)
	}
	for _, text := range says {
		if !strings.Contains(log, text) {
			n.t.Fatalf("%s does not say %q:\n%s", n.host, text, log)
		}
	}
}

// TestRollingCopyIsRestoredBesideOriginal: the copies are refused as they are. After one command
// they are a cluster of their own, and neither cluster sees the other's writes.
func TestRollingCopyIsRestoredBesideOriginal(t *testing.T) {
	if testing.Short() {
		t.Skip("long: make test-all runs it")
	}
	parallel(t)
	originals := startCluster(t, 3)
	copies := newCluster(t, 3)
	appendAll := func(nodes []*node, data string) {
		t.Helper()
		c := connect(t, 1, nodes...)
		await(t, readyDeadline, "all three to take writes", func() bool {
			_, err := c.Append(t.Context(), "s", client.Event{Data: []byte(data)}, "all")
			return err == nil
		})
	}
	restore := []string{"node", "restore", "--name", "again"}
	for i, n := range originals {
		appendAll(originals, `"copied"`)
		n.signal(syscall.SIGTERM)
		n.awaitEnd(readyDeadline)
		if err := os.CopyFS(copies[i].dir, os.DirFS(n.dir)); err != nil {
			t.Fatal(err)
		}
		n.start()
		n.awaitReady()
		restore = append(restore, "--data-dir", copies[i].dir)
	}
	for _, n := range copies {
		n.start()
	}
	for _, n := range copies {
		n.awaitRefusal("is a copy of a node that is running", "dunlin node restore", "dunlin backup create DEST --from-data-dir")
	}

	for dir, says := range map[string]string{originals[0].dir: "in use", filepath.Join(t.TempDir(), "none"): "not a data directory"} {
		if code, out := cli(t, "node", "restore", "--name", "again", "--data-dir", dir); code != 1 || !strings.Contains(out, says) {
			t.Errorf("restore %s: exit code %d: %s", dir, code, out)
		}
	}
	if code, out := cli(t, restore...); code != 0 {
		t.Fatalf("exit code %d: %s", code, out)
	}
	for _, n := range copies {
		n.start()
	}
	for _, n := range copies {
		n.awaitReady()
	}
	appendAll(copies, `"in the copy"`)
	appendAll(originals, `"in the original"`)
	expect := func(n *node, has, lacks string) {
		t.Helper()
		await(t, 10*time.Second, n.host+" to have its own events", func() bool {
			_, body := get(n.url() + "/v1/streams/s/events?r=all")
			return strings.Contains(body, "copied") && strings.Contains(body, has) && !strings.Contains(body, lacks)
		})
	}
	expect(copies[0], "in the copy", "in the original")
	expect(originals[0], "in the original", "in the copy")
}
