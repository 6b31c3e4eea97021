//go:build linux

package e2e

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/test/loopback"
)

const (
	movePage = "docs/move-from-cassandra.md"

	recipeCassandra = "127.0.91.109"
	recipeDunlin    = "127.0.91.101"
)

// TestRecipes runs the commands of two pages as they are printed: a keyspace moves from a real
// Cassandra into Dunlin, and from there into Parquet.
func TestRecipes(t *testing.T) {
	loopback.Reserve(t, recipeDunlin) // it stands for the other nodes and Cassandra too
	sh := newRecipeShell(t)
	sh.serve(t, "bash $SCRIPTS/cassandra/node.sh $OLD cassandra")
	sh.serve(t, "bin/dunlin dev --sample --base $NEW >run.out")
	sh.expect(t, "until grep -qs Ctrl-C run.out && (: </dev/tcp/$OLD/9042) 2>/dev/null; do sleep 1; done", 0, "")
	// Cassandra creates its first user after it has opened the port.
	sh.expect(t, "until cqlsh $OLD -u cassandra -p cassandra -e 'LIST ROLES'; do sleep 1; done", 0, "…\n")
	sh.expect(t, "python3 $SCRIPTS/dsbulk/fill.py $OLD", 0, "")

	settings := regexp.MustCompile("(?s)```hocon\n(.*?)```").FindStringSubmatch(contents("../../../" + movePage))
	if settings == nil {
		t.Fatal("the page has no move.conf")
	}
	sh.expect(t, "cat >move.conf <<'END'\n"+settings[1]+"END", 0, "")
	sh.follow(t, movePage, func(command string) {
		if strings.HasPrefix(command, "cqlsh") {
			sh.expect(t, `sed -i "s/'datacenter1': '1'/'datacenter1': '3'/" schema.cql`, 0, "")
		}
	})

	t.Run("DuckDB", sh.exportToParquet)
	t.Run("changes are noticed", sh.compareAfterChanges)
	t.Run("what is not carried", sh.copyCorners)
}

func (sh recipeShell) exportToParquet(t *testing.T) {
	const data = `{"n":9223372036854775807,"text":"Zoë \"港\"\n"}`
	sh.expect(t, `echo '{"time":"2026-03-14T08:00:00.1234567Z","data":`+data+`}' | bin/dunlin event append harbour/odd`, 0, "…\n")
	sh.follow(t, "docs/duckdb.md", func(string) {})
	for _, tc := range []struct{ query, want string }{
		{`SELECT count(DISTINCT id) FROM 'events.parquet'`, "17"},
		{`SELECT typeof(id), typeof(data), time, data FROM 'events.parquet' WHERE stream = 'harbour/odd'`, "UUID|JSON|2026-03-14 08:00:00.1234567|" + data},
		{`SELECT count(*), count(note), count(receipt) FROM 'orders.parquet' WHERE epoch_ms(placed) = (id - 100) * 1000000007::BIGINT`, "3000|2625|2250"},
		{`SELECT length(note), octet_length(receipt) FROM 'orders.parquet' WHERE id = 1`, "0|0"},
		{`SELECT total, hex(receipt), note FROM 'orders.parquet' WHERE id = 3`, `-12345678901234567890.123456789|D31D34|it's "so", \n`},
		{`SELECT weight, to_json(note) FROM 'orders.parquet' WHERE id = 4`, `nan|"two\nlines\r\n"`},
		{`SELECT weight, tags[1], items[note], ship_to.zip FROM 'orders.parquet' WHERE id = 5`, "-inf|Zoë 港 🐦|5|5"},
	} {
		sh.expect(t, fmt.Sprintf("duckdb -list -noheader -c %q", tc.query), 0, tc.want+"\n")
	}
}

func (sh recipeShell) compareAfterChanges(t *testing.T) {
	// fill.py wrote row i at 1700000000000001 + i. Each change adds to those before it.
	for _, tc := range []struct{ change, want string }{
		{"UPDATE visits USING TIMESTAMP 1700000000000001 SET page = 'x' WHERE id = 0", "(0,) page: '/0' in Cassandra, 'x' in Dunlin"},
		{"UPDATE visits USING TIMESTAMP 1700000000000005 SET page = '/3' WHERE id = 3", "(3,) WRITETIME(page): …"},
		{"UPDATE visits USING TIMESTAMP 1700000000000002 AND TTL 90000 SET page = '/1' WHERE id = 1", "(1,) expiry of page: …"},
		{"UPDATE visits SET tags += {'a'} WHERE id = 6", "(6,) WRITETIME(tags): …"},
		{"DELETE FROM visits WHERE id = 9", "a row is missing on one side: … Cassandra has (9,) …"},
	} {
		sh.expect(t, fmt.Sprintf("bin/dunlin cql -k shop -e %q", tc.change), 0, "")
		sh.expect(t, "python3 examples/move/compare.py $OLD $NEW shop visits", 1, "…\n"+tc.want+"\n…\n")
	}
}

func (sh recipeShell) copyCorners(t *testing.T) {
	for _, step := range transcript(movePage) {
		if strings.Contains(step.command, "-t orders") {
			sh.expect(t, strings.ReplaceAll(step.command, "orders", "corners"), 0, step.output)
		}
	}
	sh.expect(t, "python3 examples/move/compare.py $OLD $NEW shop corners", 1, `(1,) expiry of note: [None] in Cassandra, …
(1,) sizes: None in Cassandra, [] in Dunlin
(1,) weight: -0.0 in Cassandra, 0.0 in Dunlin
rows: 1, differences: 3
`)
}

// recipeShell runs commands with the tools and variables that the pages assume.
type recipeShell struct {
	dir string
	env []string
}

func newRecipeShell(t *testing.T) recipeShell {
	t.Helper()
	scripts, err := filepath.Abs(driverScripts)
	if err != nil {
		t.Fatal(err)
	}
	path := []string{scripts + "/dsbulk", fetched(t, "python/bin"), fetched(t, "duckdb/bin"), os.Getenv("PATH")}
	dir := checkout(t)
	return recipeShell{dir: dir, env: []string{
		"PATH=" + strings.Join(path, ":"), "HOME=" + dir, "LANG=C.UTF-8", "SCRIPTS=" + scripts,
		"OLD=" + recipeCassandra, "CASSANDRA_USER=cassandra", "CASSANDRA_PASSWORD=cassandra",
		"NEW=" + recipeDunlin, "DUNLIN_NODE=" + recipeDunlin,
	}}
}

func (sh recipeShell) command(ctx context.Context, text string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "bash", "-o", "pipefail", "-c", text)
	cmd.Dir, cmd.Env = sh.dir, sh.env
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGTERM}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGTERM) }
	cmd.WaitDelay = time.Minute
	return cmd
}

// serve runs a server until the test ends.
func (sh recipeShell) serve(t *testing.T, text string) {
	t.Helper()
	var output strings.Builder
	cmd := sh.command(t.Context(), "exec "+text)
	cmd.Stdout, cmd.Stderr = &output, &output
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		err := cmd.Wait()
		if t.Failed() {
			t.Logf("$ %s\n%v\n%s", text, err, &output)
		}
	})
}

func (sh recipeShell) expect(t *testing.T, text string, status int, want string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	cmd := sh.command(ctx, text)
	output, err := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != status || !shows(want, string(output)) {
		t.Fatalf("$ %s\nerror %v, output:\n%s\nwant exit status %d and:\n%s", text, err, output, status, want)
	}
}

// follow runs a page's commands. It calls edit after each, for what the page leaves to the reader.
func (sh recipeShell) follow(t *testing.T, page string, edit func(command string)) {
	t.Helper()
	steps := transcript(page)
	if len(steps) < 3 {
		t.Fatalf("only %d commands were found in %s", len(steps), page)
	}
	for _, step := range steps {
		sh.expect(t, step.command, 0, step.output)
		edit(step.command)
	}
}
