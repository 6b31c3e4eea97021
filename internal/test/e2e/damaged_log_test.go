//go:build linux

package e2e

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/test/imitate"
)

const (
	acceptLog = "--accept-damaged-log"
	// healPatience covers several steps of tombstone GC, or a comparison of all ranges.
	healPatience = 5 * time.Minute
)

func startForDamagedLogs(t *testing.T, count int) []*node {
	if testing.Short() {
		t.Skip("long: make test-all runs it")
	}
	return startCluster(t, count, "--antientropy-purge-lag", "10s", "--antientropy-purge-pace", "2s")
}

// askKV sends one request about a key. The status is 0 without a response.
func (n *node) askKV(method, keyAndQuery, value string) (status int, body string) {
	n.t.Helper()
	req, err := http.NewRequestWithContext(n.t.Context(), method, n.url()+"/v1/kv/bucket/"+keyAndQuery, strings.NewReader(value))
	if err != nil {
		n.t.Fatal(err)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return 0, err.Error()
	}
	defer resp.Body.Close()
	text, _ := io.ReadAll(resp.Body) // a short body fails the caller's comparison
	return resp.StatusCode, string(text)
}

func (n *node) writeKV(method, key, value string) {
	n.t.Helper()
	await(n.t, readyDeadline, method+" "+key, func() bool {
		status, _ := n.askKV(method, key+"?w=all", value)
		return status/100 == 2
	})
}

// expectKV waits for a read that does not fail, and compares its value; "" stands for no value.
func (n *node) expectKV(key, level, want string) {
	n.t.Helper()
	await(n.t, healPatience, "a read of "+key+" through "+n.host, func() bool {
		status, got := n.askKV(http.MethodGet, key+"?r="+level, "")
		if status == http.StatusNotFound {
			got = ""
		} else if status != http.StatusOK {
			return false
		}
		if got != want {
			n.t.Errorf("%s at %s through %s is %.50q, want %.50q", key, level, n.host, got, want)
		}
		return true
	})
}

// damageLogRecords flips a bit wherever the newest log of rows that has a text has it, from the first
// place of another text on. It returns the log's name.
func (n *node) damageLogRecords(text, from string) string {
	n.t.Helper()
	logs, _ := filepath.Glob(filepath.Join(n.dir, "rows", "*.log")) // the pattern is valid
	for _, path := range slices.Backward(logs) {
		data, err := os.ReadFile(path)
		if err != nil {
			n.t.Fatal(err)
		}
		rest := data[max(0, bytes.Index(data, []byte(from))):]
		if !bytes.Contains(rest, []byte(text)) {
			continue
		}
		copy(rest, bytes.ReplaceAll(rest, []byte(text), append([]byte{text[0] ^ 1}, text[1:]...)))
		if err := os.WriteFile(path, data, 0o600); err != nil {
			n.t.Fatal(err)
		}
		return "rows/" + filepath.Base(path)
	}
	n.t.Fatalf("no log of %s has %q", n.host, text)
	return ""
}

func (n *node) startWith(args ...string) {
	n.t.Helper()
	usual := n.args
	n.args = slices.Concat(usual, args)
	n.start()
	n.args = usual
}

// startAsAdvised starts a node, which must refuse and name the flag, and then starts it with that flag.
func (n *node) startAsAdvised(log string) {
	n.t.Helper()
	n.start()
	n.awaitRefusal(acceptLog + " " + log)
	n.startWith(acceptLog, log)
}

// awaitHealed waits until a node has no range in quarantine, and votes in all ranges.
func (n *node) awaitHealed() {
	n.t.Helper()
	n.awaitReady()
	await(n.t, healPatience, n.host+" to end its doubt", func() bool {
		status, page := get(n.admin() + "/metrics")
		return status == http.StatusOK && strings.Contains(page, "\ndunlin_replica_quarantined_ranges 0\n") &&
			strings.Contains(page, "\ndunlin_replica_nonvoting_ranges 0\n")
	})
}

// awaitTombstoneGC waits until each node has dropped a tombstone.
func awaitTombstoneGC(t *testing.T, nodes []*node) {
	for _, n := range nodes {
		await(t, healPatience, n.host+" to drop a tombstone", func() bool { return metric(n, "dunlin_replica_purged_keys_total") > 0 })
	}
}

// The damaged records are the delete of a key, and the purge of its tombstone, which all nodes have made.
// One node, and then two at once, are left with a value that no tombstone shadows anywhere.
func TestDamagedLogBringsNoDeletedRowBack(t *testing.T) {
	parallelFirst(t)
	for damaged := 1; damaged <= 2; damaged++ {
		t.Run(fmt.Sprint(damaged, " of 3"), func(t *testing.T) {
			nodes := startForDamagedLogs(t, 3)
			healthy := nodes[2]
			healthy.writeKV(http.MethodPut, "deleted-key", "deleted")
			healthy.writeKV(http.MethodPut, "kept", "a value in a damaged record")
			healthy.writeKV(http.MethodDelete, "deleted-key", "")
			awaitTombstoneGC(t, nodes)
			for _, n := range nodes[:damaged] {
				n.stopCleanly()
			}
			for _, n := range nodes[:damaged] {
				n.damageLogRecords("deleted-key", "a value in a damaged record")
				n.startAsAdvised(n.damageLogRecords("a value in a damaged record", ""))
			}
			for _, n := range nodes[:damaged] {
				n.awaitReady()
				n.expectKV("deleted-key", "one", "")
			}
			for _, n := range nodes[:damaged] {
				n.awaitHealed()
				n.expectKV("deleted-key", "all", "")
				if strings.Contains(n.log.String(), "no healthy replica") {
					t.Errorf("%s has found no healthy replica:\n%s", n.host, n.log)
				}
			}
			healthy.kill()
			nodes[0].expectKV("kept", "one", "a value in a damaged record")
		})
	}
}

// Each row that any replica can read survives, although it is older than the GC horizon.
func TestDamagedLogsOnAllReplicas(t *testing.T) {
	parallelFirst(t)
	nodes := startForDamagedLogs(t, 3)
	keys := []string{"before", "on-one-node", "on-two-nodes", "on-no-node", "after"}
	for _, key := range keys {
		nodes[0].writeKV(http.MethodPut, key, "value of "+key)
	}
	nodes[0].writeKV(http.MethodDelete, "tombstone", "")
	awaitTombstoneGC(t, nodes)
	for _, n := range nodes {
		n.kill()
	}
	for i, n := range nodes {
		n.damageLogRecords("value of "+[]string{"on-one-node", "on-one-node", "on-two-nodes"}[i], "")
		n.startAsAdvised(n.damageLogRecords("value of on-no-node", ""))
	}
	for _, n := range nodes {
		n.awaitHealed()
		if !strings.Contains(n.log.String(), "no healthy replica can check") || metric(n, "dunlin_antientropy_possibly_lost_ranges_total") == 0 {
			t.Errorf("%s does not warn:\n%s", n.host, n.log)
		}
	}
	for _, key := range slices.DeleteFunc(keys, func(key string) bool { return key == "on-no-node" }) {
		nodes[0].expectKV(key, "all", "value of "+key)
	}
}

func TestDamagedLogOfASingleNode(t *testing.T) {
	parallel(t)
	n := startForDamagedLogs(t, 1)[0]
	for _, key := range []string{"before", "damaged", "after"} {
		n.writeKV(http.MethodPut, key, "value of "+key)
	}
	n.stopCleanly()
	log := n.damageLogRecords("value of damaged", "")

	for _, wrong := range []string{"rows/000001.log", "hints/" + filepath.Base(log)} {
		n.startWith(acceptLog, wrong)
		n.awaitRefusal(acceptLog + " " + log)
	}
	for _, invalid := range []string{"", "rows", filepath.Base(log), "meta/" + filepath.Base(log), "rows/MANIFEST-000001", "rows/../meta/000002.log"} {
		if code, out := cli(t, append(slices.Clone(n.args), acceptLog, invalid)...); code != 2 || !strings.Contains(out, "is not of the form rows/NUMBER.log") {
			t.Errorf("with the name %q, the command exits with %d: %s", invalid, code, out)
		}
	}

	n.startAsAdvised(log)
	n.awaitHealed()
	if !strings.Contains(n.log.String(), "no healthy replica can check") {
		t.Errorf("the node does not warn:\n%s", n.log)
	}
	n.expectKV("before", "one", "value of before")
	n.expectKV("damaged", "one", "")
	n.expectKV("after", "one", "value of after")
	if status, list := get(n.url() + "/v1/keys?bucket=bucket"); status != http.StatusOK || !strings.Contains(list, `"after"`) {
		t.Errorf("the listing of keys: %d %s", status, list)
	}

	// The flag stays in the node's unit file, and the next log is damaged too.
	n.writeKV(http.MethodPut, "later", "value of later")
	n.stopCleanly()
	next := n.damageLogRecords("value of later", "")
	n.startWith(acceptLog, log)
	n.awaitRefusal(acceptLog + " " + next)

	// The log of hints is missing as well. Each log needs a flag of its own.
	hintLogs, _ := filepath.Glob(filepath.Join(n.dir, "hints", "*.log")) // the pattern is valid
	if err := os.Remove(slices.Max(hintLogs)); err != nil {
		t.Fatal(err)
	}
	both := []string{acceptLog, next, acceptLog, "hints/" + filepath.Base(slices.Max(hintLogs))}
	n.startWith(acceptLog, next)
	n.awaitRefusal(strings.Join(both, " "))
	n.startWith(both...)
	n.awaitHealed()

	// Only a crash leaves events in a live log. Those after the damage must stay.
	n.writeKV(http.MethodPut, "last", "value of last")
	events, c := newJournal(), connect(t, 1, n)
	for i := range 20 {
		if _, err := events.append(t.Context(), c, fmt.Sprint("stream-", i%4), fmt.Sprint(i), "one"); err != nil {
			t.Fatal(err)
		}
	}
	n.kill()
	n.startAsAdvised(n.damageLogRecords("value of last", ""))
	n.awaitHealed()
	events.check(t, c, "after three accepted logs", "one", events.names()...)
}

func TestValuesThatImitateLogsStopNoStart(t *testing.T) {
	if testing.Short() {
		t.Skip("long: make test-all runs it")
	}
	parallel(t)
	n := startCluster(t, 1, "--memory-budget", "64MiB")[0]
	value := string(imitate.Value(1, 95<<10))
	for i := range 120 { // enough for Pebble to recycle a log
		n.writeKV(http.MethodPut, fmt.Sprint("upload-", i), value)
	}
	n.kill()
	n.start()
	n.awaitReady()
	n.expectKV("upload-119", "one", value)
}
