//go:build linux

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/test/loopback"
)

// recoveryPatience allows for restarts and topology changes on a busy machine.
const recoveryPatience = 2 * time.Minute

// operate runs a command with a node's admin key, and returns all that it prints.
func (n *node) operate(args ...string) (code int, out string) {
	n.t.Helper()
	return cli(n.t, append(args, "--data-dir", n.dir)...)
}

// awaitSaying repeats a command until it prints a text, and returns that output.
func (n *node) awaitSaying(text string, args ...string) (out string) {
	n.t.Helper()
	defer func() {
		if !strings.Contains(out, text) {
			n.t.Logf("the last output:\n%s", out)
		}
	}()
	await(n.t, recoveryPatience, fmt.Sprintf("%q to print %q", args, text), func() bool {
		_, out = n.operate(args...)
		return strings.Contains(out, text)
	})
	return out
}

// recoverAlone is the command that makes a node the only survivor.
func (n *node) recoverAlone() []string {
	n.t.Helper()
	var self string
	await(n.t, recoveryPatience, "the status of "+n.host, func() bool {
		s, ok := statusOf(n)
		self = s.Node
		return ok
	})
	return []string{"recover", "--cluster", "dunlin", "--reason", "test", "--survivor", self}
}

func (n *node) stopCleanly() {
	n.t.Helper()
	n.signal(syscall.SIGTERM)
	n.awaitEnd(recoveryPatience)
}

func saysAll(t *testing.T, what, out string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if !strings.Contains(out, text) {
			t.Errorf("%s does not say %q:\n%s", what, text, out)
		}
	}
}

// setRetention gives a cluster the period and the rule that expectSuspended looks for.
func (n *node) setRetention() {
	n.awaitSaying("changed", "table", "set", "dunlin.events", "--retention", "30d")
	n.awaitSaying("retention set to 3d", "stream", "retention", "set", "debug/*", "3d", "--yes")
}

// expectSuspended checks what a node shows of the suspension, and ends it by the commands that were printed.
func (n *node) expectSuspended(printed string) {
	n.t.Helper()
	n.awaitSaying("30d, suspended until it is set again", "status")
	saysAll(n.t, "the list of rules", n.awaitSaying("debug/*", "stream", "retention", "list"), "3d      -       suspended", "30d, and is suspended")
	saysAll(n.t, "the doctor", n.awaitSaying("Retention periods are suspended", "doctor"), "Retention rules are suspended", "--retention 30d")

	commands := regexp.MustCompile(`(?m)^  dunlin (.*)$`).FindAllStringSubmatch(printed, 2)
	if len(commands) != 2 {
		n.t.Fatalf("two commands should set retention again:\n%s", printed)
	}
	for _, command := range commands {
		if code, out := n.operate(append(strings.Fields(strings.ReplaceAll(command[1], "'", "")), "--yes")...); code != 0 {
			n.t.Errorf("dunlin %s: %s", command[1], out)
		}
	}
	for _, args := range [][]string{{"status"}, {"doctor"}, {"stream", "retention", "list"}} {
		if _, out := n.operate(args...); strings.Contains(out, "suspended") {
			n.t.Errorf("retention is set again, but %s says:\n%s", args[0], out)
		}
	}
}

// TestRecoveryReportsItsLoss follows docs/cluster.md from the loss of three of four nodes to the refill.
func TestRecoveryReportsItsLoss(t *testing.T) {
	if testing.Short() {
		t.Skip("long: make test-all runs it")
	}
	parallelFirst(t)
	const rows = 200
	nodes := startCluster(t, 4)
	survivor, lost := nodes[0], nodes[1:]
	survivor.runCQL(`CREATE KEYSPACE shop WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}
		CREATE TABLE shop.orders (id int PRIMARY KEY)`)
	var events strings.Builder
	for i := range rows {
		fmt.Fprintf(&events, `{"stream": "orders/%d", "data": %d}`+"\n", i, i)
		survivor.runCQL(fmt.Sprintf("INSERT INTO shop.orders (id) VALUES (%d)", i))
	}
	outputOf(t, events.String(), "event", "load", "-f", "-", "--node", survivor.host)
	survivor.setRetention()
	export := func() []string {
		return sortedLines(outputOf(t, "", "event", "export", "orders/*", "--node", survivor.host))
	}
	status, _ := statusOf(lost[0])
	for _, n := range lost {
		n.kill()
	}
	survivor.awaitSaying("see dunlin recover", "node", "remove", status.Node)

	command := survivor.recoverAlone()
	plan := survivor.awaitSaying("nothing was changed", command...)
	saysAll(t, "the plan", plan, "(tables events, kv", "(tables orders)", "suspends all retention")
	counted := regexp.MustCompile(`DATA LOSS: (\d+) of 1024 token ranges`).FindStringSubmatch(plan)
	if counted == nil {
		t.Fatalf("the plan counts no lost ranges:\n%s", plan)
	}
	survivor.stopCleanly()
	beforeRecovery := filepath.Join(t.TempDir(), "survivor")
	if err := os.CopyFS(beforeRecovery, os.DirFS(survivor.dir)); err != nil {
		t.Fatal(err)
	}
	survivor.start()
	printed := survivor.awaitSaying("RECOVERED", append(command, "--force")...)
	survivor.awaitSaying("no change", "layout", "status")
	survivor.awaitSaying("dunlin", "keyspace", "replication", "dunlin", "1", "--wait")

	survivor.stopCleanly() // the record of the loss outlasts a restart
	survivor.start()
	survivor.awaitReady()
	finding := "A recovery has lost the data of " + counted[1] + " of 1024 token ranges"
	survivor.awaitSaying(finding, "doctor")
	await(t, recoveryPatience, "the metric of lost ranges", func() bool {
		_, metrics := get(survivor.admin() + "/metrics")
		return strings.Contains(metrics, "\ndunlin_antientropy_lost_ranges_total "+counted[1]+"\n")
	})
	if left, orders := len(export()), len(survivor.selectAll("SELECT id FROM shop.orders")); left >= rows || orders >= rows {
		t.Fatalf("%d events and %d orders are left, so the recovery has lost nothing", left, orders)
	}

	survivor.refill(lost, beforeRecovery)
	if left, orders := len(export()), len(survivor.selectAll("SELECT id FROM shop.orders")); left != rows || orders != rows {
		t.Errorf("after the refill there are %d events and %d orders, want %d of each", left, orders, rows)
	}
	survivor.awaitSaying("The record of "+counted[1]+" lost token ranges is cleared", "recover", "--clear-loss")
	if _, out := survivor.operate("doctor"); strings.Contains(out, finding) {
		t.Errorf("the finding is not cleared:\n%s", out)
	}
	survivor.expectSuspended(printed)
}

// TestRecoveryIsRefused: even with --force, a refused recovery leaves every node its place and its rows.
func TestRecoveryIsRefused(t *testing.T) {
	if testing.Short() {
		t.Skip("long: make test-all runs it")
	}
	parallel(t)
	nodes := startCluster(t, 4)
	o := operator{nodes[0]}
	keys := o.fillKeys("once", 1)
	var survivor []string
	for _, n := range nodes {
		status, _ := statusOf(n)
		survivor = append(survivor, " --survivor "+status.Node)
	}
	const plan, force = "recover --reason test --cluster dunlin", "recover --force --reason test --cluster dunlin"
	o.does(1, "is alive, but would be declared dead", force+survivor[0])

	for _, n := range nodes[2:] {
		n.kill()
	}
	o.awaits("nothing was changed", plan+survivor[0]+survivor[1])
	o.does(2, "repeat it with --force", plan+survivor[0]+survivor[1])
	o.does(2, `not "another"`, "recover --force --reason test --cluster another"+survivor[0]+survivor[1])
	o.does(1, "is not among the survivors", force+survivor[1])
	o.does(1, "all survivors must be running", force+survivor[0]+survivor[2])
	nodes[2].start()
	nodes[2].awaitReady()
	o.does(1, "no recovery is needed", force+survivor[0]+survivor[1]+survivor[2])

	nodes[3].start()
	nodes[3].awaitReady()
	nodes[3].awaitMembers(4)
	if status, _ := statusOf(nodes[3]); len(status.Recoveries) > 0 {
		t.Errorf("the cluster was recovered: %+v", status.Recoveries)
	}
	operator{nodes[3]}.finds("SELECT k FROM once.t", keys...)
}

// refill runs the manual's steps. With three replicas the lost nodes have all events. The orders have
// one replica, and so need the copy of the survivor.
func (n *node) refill(lost []*node, copyOfSurvivor string) {
	t := n.t
	t.Helper()
	create := func(destination string, more ...string) []string {
		args := []string{"backup", "create", destination, "--level", "one", "--from-data-dir"}
		for _, l := range lost {
			args = append(args, l.dir)
		}
		return append(args, more...)
	}
	events, all := filepath.Join(t.TempDir(), "events"), filepath.Join(t.TempDir(), "all")
	outputOf(t, "", create(events, "--table", "dunlin.events")...)
	outputOf(t, outputOf(t, "", "backup", "export", events, "--table", "dunlin.events"), "event", "load", "-f", "-", "--node", n.host)

	if code, out := cli(t, create(all)...); code == 0 || !strings.Contains(out, "ranges of shop.orders cannot be read") {
		t.Errorf("a backup without the survivor's orders ends with %d: %s", code, out)
	}
	outputOf(t, "", create(all, copyOfSurvivor)...)
	if code, out := n.operate("restore", all, "--table", "shop.orders", "--replace", "--yes"); code != 0 {
		t.Fatal(out)
	}
}

func TestNodeRestorePrintsHowToSetRetention(t *testing.T) {
	if testing.Short() {
		t.Skip("long: make test-all runs it")
	}
	parallel(t)
	n := startCluster(t, 1)[0]
	n.setRetention()
	n.stopCleanly()
	printed := outputOf(t, "", "node", "restore", "--name", "dunlin", "--data-dir", n.dir)
	n.start()
	n.awaitReady()
	n.expectSuspended(printed)
}

// TestMovedClusterIsAdvisedToJoin: all nodes restart at new addresses, and so each finds no majority.
func TestMovedClusterIsAdvisedToJoin(t *testing.T) {
	if testing.Short() {
		t.Skip("long: make test-all runs it")
	}
	parallel(t)
	nodes := startCluster(t, 2)
	outputOf(t, `{"stream": "s", "data": "before the move"}`, "event", "load", "-f", "-", "--node", nodes[0].host)
	for _, n := range nodes {
		n.stopCleanly()
	}
	for _, n := range nodes {
		n.host = loopback.Host(t)
		n.args = []string{"serve", "--listen-host", n.host, "--data-dir", n.dir}
		n.start()
	}
	n := nodes[0]
	const advice = "restart this node with --join"
	for name, says := range map[string]func() string{
		"the log":     n.log.String,
		"/readyz":     func() string { _, body := get(n.admin() + "/readyz"); return body },
		"the doctor":  func() string { _, out := n.operate("doctor"); return strings.Join(strings.Fields(out), " ") },
		"the plan":    func() string { _, out := n.operate(n.recoverAlone()...); return out },
		"node remove": func() string { _, out := n.operate("node", "remove", n.otherMember()); return out },
	} {
		var said string
		await(t, recoveryPatience, name+" to advise --join", func() bool {
			said = says()
			return strings.Contains(said, advice)
		})
		if before, _, _ := strings.Cut(said, advice); strings.Contains(before, "dunlin recover") {
			t.Errorf("%s advises a recovery first:\n%s", name, said)
		}
	}

	n.stopCleanly()
	n.args = append(n.args, "--join", nodes[1].host)
	n.start()
	await(t, recoveryPatience, "both replicas to serve the event", func() bool {
		_, body := get(n.url() + "/v1/streams/s/events?r=all")
		return strings.Contains(body, "before the move")
	})
}

// otherMember is the id of a member that is not this node; empty if the node does not respond.
func (n *node) otherMember() string {
	s, _ := statusOf(n)
	for _, m := range s.Members {
		if !m.Self {
			return m.ID
		}
	}
	return ""
}
