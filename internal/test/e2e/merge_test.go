//go:build linux

package e2e

import (
	"os"
	"os/exec"
	"strings"
	"testing"
)

// follow runs the commands in a refusal as they are printed, in a shell.
func (o operator) follow(refusal string) {
	t := o.n.t
	t.Helper()
	script := `dunlin() { case $1 in table | backup) [ "$2" = export ] || set -- "$@" --data-dir "$DIR";; esac; "$BINARY" "$@"; }` + "\n"
	for line := range strings.Lines(refusal) {
		if strings.HasPrefix(line, "  dunlin ") {
			script += line
		}
	}
	shell := exec.CommandContext(t.Context(), "bash", "-exo", "pipefail", "-c", script)
	shell.Dir = t.TempDir()
	shell.Env = append(os.Environ(), "BINARY="+binary, "DIR="+o.n.dir, "DUNLIN_NODE="+o.n.host)
	if out, err := shell.CombinedOutput(); err != nil || !strings.Contains(string(out), "DROP TABLE") {
		t.Fatalf("%v:\n%s", err, out)
	}
}

// TestMerge: the command merges what it can, and its steps for the other tables work as typed.
func TestMerge(t *testing.T) {
	if testing.Short() {
		t.Skip("it runs many commands")
	}
	parallel(t)
	nodes := startCluster(t, 3)
	a := operator{nodes[0]}
	await(t, readyDeadline, "the feature level", func() bool {
		s, _ := statusOf(nodes[0])
		return s.FeatureLevel > 0 && s.FeatureLevel == s.SupportedFeatureLevel
	})
	add := func(stream string) string {
		return "INSERT INTO dunlin.events (stream, id, data) VALUES ('" + stream + `', now(), '{"n":1}');`
	}
	a.cql(0, add("old")+"TRUNCATE dunlin.events;"+add("new"), `adding "--merge"`)
	a.table(1, "add --merge", "undrop", "dunlin.events")
	a.table(2, "neither --as nor --replace", "undrop", "dunlin.events", "--merge", "--replace")
	a.table(0, "Merged 1 row ", "undrop", "dunlin.events", "--merge")
	a.cql(0, "SELECT count(*) FROM dunlin.events", "count\n2")

	a.cql(0, "TRUNCATE dunlin.events; TRUNCATE dunlin.events;"+add("newest"), "")
	a.table(0, "is forgotten", "forget", "dunlin.events", "--id", "4")
	a.follow(a.table(1, "is no longer kept", "undrop", "dunlin.events", "--merge"))
	a.cql(0, `SELECT count(*) FROM dunlin.events WHERE data = '{"n":1}' ALLOW FILTERING`, "count\n3")

	const create = `CREATE TABLE dunlin."Order" (id int PRIMARY KEY, note text);`
	a.cql(0, create+`INSERT INTO dunlin."Order" (id, note) VALUES (1, 'it''s; & \1'); INSERT INTO dunlin."Order" (id, note) VALUES (2, 'old');`+
		`DROP TABLE dunlin."Order";`+create+`INSERT INTO dunlin."Order" (id, note) VALUES (2, 'new');`, "")
	a.follow(a.table(1, "was dropped", "undrop", "dunlin.Order", "--merge"))
	a.cql(0, `SELECT count(*) FROM dunlin."Order" WHERE note IN ('new', 'it''s; & \1') ALLOW FILTERING`, "count\n2")

	a.cql(0, "CREATE TABLE dunlin.hits (id int PRIMARY KEY, n counter); UPDATE dunlin.hits SET n = n + 1 WHERE id = 1; TRUNCATE dunlin.hits", "")
	a.follow(a.table(1, "it has counters", "undrop", "dunlin.hits", "--merge"))
}
