package e2e

import (
	"io"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/client"
)

// answering runs a command on a terminal, at which a person types an answer.
func answering(t *testing.T, answer string, args ...string) (code int, shown string) {
	t.Helper()
	keyboard, tty := openTerminal(t)
	defer keyboard.Close()
	if _, err := keyboard.WriteString(answer + "\n"); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(binary, args...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = tty, tty, tty
	err := cmd.Start()
	_ = tty.Close()
	if err != nil {
		t.Fatal(err)
	}
	out, _ := io.ReadAll(keyboard) // the read fails once the command has ended
	_ = cmd.Wait()                 // the exit code is returned
	return cmd.ProcessState.ExitCode(), string(out)
}

// says runs a command against a node, and checks its exit code and parts of its output.
func (n *node) says(wantCode int, args []string, want ...string) string {
	n.t.Helper()
	target := []string{"--data-dir", n.dir} // its admin.key permits changes
	if args[0] == "cql" {
		target = []string{"--node", n.host}
	}
	code, out := cli(n.t, slices.Concat(args, target)...)
	missing := func(part string) bool { return !strings.Contains(out, part) }
	if code != wantCode || slices.ContainsFunc(want, missing) {
		n.t.Fatalf("%q: exit code %d, want %d and %q:\n%s", args, code, wantCode, want, out)
	}
	return out
}

// TestLeavingOutADatacenter: each way to do it warns, and only a person at a terminal is asked.
func TestLeavingOutADatacenter(t *testing.T) {
	if testing.Short() {
		t.Skip("several topology changes")
	}
	parallel(t)
	nodes := newCluster(t, 2)
	nodes[0].args = append(nodes[0].args, "--replication-factor", "1")
	nodes[1].args = append(nodes[1].args, "--datacenter", "dc2")
	n := startAll(nodes)[0]
	n.says(0, strings.Fields("node invite"), "ADDRESS --datacenter DATACENTER", "datacenter1, dc2")

	const (
		both    = " WITH replication = {'class': 'NetworkTopologyStrategy', 'datacenter1': 1, 'dc2': 1};"
		deleted = "leaves out datacenter datacenter1: its copy of the keyspace (1 replica of each row) will be DELETED"
		single  = "will have only one replica of each row"
		asks    = "in datacenter1? [y/N]"
	)
	keyspaces := []string{"asked", "unasked", "scripted", "altered"}
	for _, name := range keyspaces {
		n.says(0, []string{"cql", "-e", "CREATE KEYSPACE " + name + both})
	}
	settle := func() { n.says(0, strings.Fields("layout status --watch")) }
	// inFirst reports whether the keyspace has replicas in datacenter1, once no change is in progress.
	inFirst := func(keyspace string) bool {
		settle()
		return strings.Contains(n.says(0, []string{"cql", "-e", "DESCRIBE KEYSPACE " + keyspace}), "datacenter1")
	}
	onTerminal := func(answer, line string) (int, string) {
		return answering(t, answer, append(strings.Fields("keyspace replication "+line), "--data-dir", n.dir)...)
	}
	settle()
	for _, name := range keyspaces {
		n.runCQL("CREATE TABLE " + name + ".t (k text PRIMARY KEY)\nINSERT INTO " + name + ".t (k) VALUES ('kept')")
	}

	n.says(0, strings.Fields("keyspace replication asked dc2=1 --dry-run"), deleted, single)
	if code, shown := onTerminal("n", "asked dc2=1"); code != 1 || !strings.Contains(shown, deleted) || !strings.Contains(shown, asks) {
		t.Fatalf("after a no, the exit code is %d:\n%s", code, shown)
	}
	for _, line := range []string{"asked dc2=1 --dry-run", "asked datacenter1=1,dc2=1"} {
		if code, shown := onTerminal("n", line); code != 0 || strings.Contains(shown, "[y/N]") {
			t.Fatalf("%s deletes nothing, but the exit code is %d:\n%s", line, code, shown)
		}
	}
	if !inFirst("asked") {
		t.Fatal("a dry run, or a no, has changed the replication")
	}

	if code, shown := onTerminal("y", "asked dc2=1"); code != 0 || !strings.Contains(shown, asks) {
		t.Fatalf("after a yes, the exit code is %d:\n%s", code, shown)
	}
	if code, shown := onTerminal("n", "unasked dc2=1 --yes"); code != 0 || !strings.Contains(shown, deleted) {
		t.Fatalf("with --yes, the exit code is %d:\n%s", code, shown)
	}
	n.says(0, strings.Fields("keyspace replication scripted dc2=1"), deleted)
	n.says(0, []string{"cql", "-e", "ALTER KEYSPACE altered WITH replication = {'class': 'NetworkTopologyStrategy', 'dc2': 1}"}, deleted, single)
	for _, name := range keyspaces {
		if inFirst(name) {
			t.Errorf("keyspace %s still has replicas in datacenter1", name)
		}
		operator{n}.finds("SELECT k FROM "+name+".t", "kept")
	}
}

// TestDoctorNotesZonesAndSettings: the cluster is healthy, but a zone has two of three replicas, and one
// node was started with other settings.
func TestDoctorNotesZonesAndSettings(t *testing.T) {
	if testing.Short() {
		t.Skip("the doctor's own tests cover the findings")
	}
	parallel(t)
	other := map[string]string{
		"antientropy.purge_lag": "7m", "clock.max_skew": "6s", "events.max_future": "2d", "hints.enabled": "false",
		"limits.event_bytes": "4MiB", "limits.key_bytes": "2KiB", "limits.value_bytes": "3MiB",
		"metrics.max_tables": "9", "metrics.public": "true", "storage.durability": "periodic", "tables.undo_window": "3h",
	}
	nodes := newCluster(t, 3)
	for i, zone := range []string{"a", "a", "b"} {
		nodes[i].args = append(nodes[i].args, "--zone", zone)
	}
	want := []string{"The loss of zone a would end quorums", "no quorum for 1024 of 1024 ranges of keyspace dunlin", "No problems found"}
	for key, value := range other {
		nodes[2].args = append(nodes[2].args, "--"+strings.NewReplacer(".", "-", "_", "-").Replace(key)+"="+value)
		want = append(want, key+" is ", " "+value+" on node ")
	}
	nodes[2].args = append(nodes[2].args, "--memory-budget", "170MiB") // which may differ
	n := startAll(nodes)[0]

	n.says(0, strings.Fields("doctor --wait 2m"), want...)
	var d client.Diagnosis
	cliJSON(t, &d, "doctor", "--node", n.host)
	at := slices.IndexFunc(d.Findings, func(f client.Finding) bool { return f.Check == "mixed-settings" })
	if at < 0 || len(strings.Split(d.Findings[at].Summary, ", ")) != len(other) {
		t.Errorf("want a finding with %d settings: %+v", len(other), d.Findings)
	}

	n.says(0, strings.Fields("node invite"), "--listen-host ADDRESS --zone ZONE\n", "The cluster has: a, b.")
	n.says(1, strings.Fields("node invite --ttl 31d"), "cannot be valid for 31d: give 10s to 30d")
	n.says(1, strings.Fields("table set dunlin.events --retention 3d"), "a retention of 3d is shorter than the table's window of 7d", "--events-window")
}
