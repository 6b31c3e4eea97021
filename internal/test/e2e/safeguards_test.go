//go:build linux

package e2e

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/test/loopback"
)

// The tests of safeguards run a command, and then look at the data (docs/reference/safeguards.md).

// startUpgraded starts a cluster, and waits until it has all features.
func startUpgraded(t *testing.T, count int, extra ...string) []*node {
	t.Helper()
	nodes := startCluster(t, count, extra...)
	for _, n := range nodes {
		await(t, readyDeadline, "the feature level", func() bool {
			s, _ := statusOf(n)
			return s.FeatureLevel > 0 && s.FeatureLevel == s.SupportedFeatureLevel
		})
	}
	return nodes
}

// asAdmin completes an administrative command line.
func (o operator) asAdmin(line string) []string {
	return append(strings.Fields(line), "--node", o.n.host, "--data-dir", o.n.dir)
}

func (o operator) does(code int, want, line string) string {
	o.n.t.Helper()
	return o.expect(code, want, o.asAdmin(line)...)
}

func (o operator) isAsked(line string) *question {
	o.n.t.Helper()
	return askedBy(o.n.t, o.asAdmin(line)...)
}

// finds checks the values of a text column, in any order.
func (o operator) finds(query string, want ...string) {
	o.n.t.Helper()
	got := o.n.selectAll(query)
	slices.Sort(got)
	if !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		o.n.t.Fatalf("%s: got %q, want %q", query, got, want)
	}
}

// send returns the status of an HTTP request, which may have a JSON body and the node's admin key.
func (o operator) send(method, url, body string) int {
	t := o.n.t
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	if strings.HasPrefix(url, o.n.admin()) {
		request.Header.Set("Authorization", "Bearer "+strings.TrimSpace(contents(filepath.Join(o.n.dir, client.KeyFile))))
		request.Header.Set("Content-Type", "application/json")
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	return response.StatusCode
}

func insertEvent(stream, kind string) string {
	return fmt.Sprintf("INSERT INTO dunlin.events (stream, id, type, data) VALUES ('%s', now(), '%s', '1')\n", stream, kind)
}

// TestSafeguardsOfOneNode shares a node between the safeguards that need no other.
func TestSafeguardsOfOneNode(t *testing.T) {
	parallel(t)
	n := startUpgraded(t, 1)[0]
	for _, safeguard := range []struct {
		name string
		test func(*testing.T, operator)
	}{
		{"retention", retentionWaitsForConsent},
		{"forget", forgetDeletesWhatItLists},
		{"columns", droppedColumnsStayGone},
		{"deletes", deletesReachOnlyTheirStream},
		{"restore", restoreWaitsForConsent},
		{"prune", pruneKeepsWhatItSays},
		{"permissions", deletingNeedsPermission}, // last, because it turns authentication on
	} {
		t.Run(safeguard.name, func(t *testing.T) {
			shared := *n
			shared.t = t
			shared.runCQL("TRUNCATE dunlin.events")
			safeguard.test(t, operator{&shared})
		})
	}
}

// retentionWaitsForConsent reads the catalog, because a single node deletes a day later. The simulator
// shows that no other state makes retention delete.
func retentionWaitsForConsent(t *testing.T, o operator) {
	stored := func(period time.Duration, rules ...string) {
		t.Helper()
		var list client.StreamRetention
		if err := json.Unmarshal([]byte(o.does(0, "", "stream retention list -o json")), &list); err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, r := range list.Rules {
			got = append(got, r.Streams)
		}
		if list.TableRetentionSeconds != int64(period.Seconds()) || !slices.Equal(got, rules) {
			t.Fatalf("the catalog has %+v, want %s and %q", list, period, rules)
		}
	}
	o.does(0, "permanently deletes", "table set dunlin.events --retention 30d --dry-run --yes")
	o.does(2, "180d", "table set dunlin.events --retention 6m")
	o.isAsked("table set dunlin.events --retention 30d").answer("", 1, "not confirmed")
	o.does(0, "permanently deletes", "stream retention set debug/* 3d --dry-run --yes")
	o.does(1, "confirm with --yes", "stream retention set * 3d")
	o.isAsked("stream retention set debug/* 3d").answer("n", 1, "not confirmed")
	stored(0)

	o.does(0, "", "stream retention set debug/pay/* none")
	o.isAsked("stream retention set debug/* 3d").answer("y", 0, "set to 3d")
	o.does(0, "permanently deletes", "stream retention drop debug/pay/* --dry-run")
	o.isAsked("stream retention drop debug/pay/*").answer("n", 1, "not confirmed")
	o.isAsked("table set dunlin.events --retention 30d").answer("yes", 0, "changed")
	stored(30*24*time.Hour, "debug/*", "debug/pay/*")
}

func forgetDeletesWhatItLists(_ *testing.T, o operator) {
	o.n.runCQL(`CREATE TABLE dunlin.notes (k text PRIMARY KEY)
INSERT INTO dunlin.notes (k) VALUES ('first')
TRUNCATE dunlin.notes
INSERT INTO dunlin.notes (k) VALUES ('second')`)
	o.does(0, "dunlin.notes", "table forget dunlin.notes --dry-run --yes")
	o.isAsked("table forget dunlin.notes").answer("n", 1, "not confirmed")
	o.does(1, "", "table forget dunlin.") // "$KEYSPACE.$TABLE" with an unset variable
	open := o.isAsked("table forget dunlin.notes")
	o.n.runCQL("TRUNCATE dunlin.notes\nINSERT INTO dunlin.notes (k) VALUES ('online')")
	open.answer("y", 1, "after the list was shown")
	o.does(0, "", "table undrop dunlin.notes --as dunlin.second")
	o.does(0, "", "table undrop dunlin.notes --as dunlin.first")
	o.finds("SELECT k FROM dunlin.first", "first")
	o.finds("SELECT k FROM dunlin.second", "second")

	o.n.runCQL("DROP TABLE dunlin.first\nDROP TABLE dunlin.second")
	o.isAsked("table forget dunlin.first").answer("y", 0, "is forgotten")
	o.does(1, "no table dunlin.first is kept", "table undrop dunlin.first")
	o.does(0, "", "table undrop dunlin.second")
	o.n.runCQL("TRUNCATE dunlin.kv")
	o.does(0, "is forgotten", "table forget dunlin")
	o.finds("SELECT k FROM dunlin.second", "second")
	o.finds("SELECT k FROM dunlin.notes", "online")
}

func droppedColumnsStayGone(_ *testing.T, o operator) {
	o.n.runCQL(`CREATE TABLE dunlin.people (k text PRIMARY KEY, secret text)
INSERT INTO dunlin.people (k, secret) VALUES ('ada', 'old')
ALTER TABLE dunlin.people DROP secret
ALTER TABLE dunlin.people ADD secret text`)
	o.finds("SELECT k, secret FROM dunlin.people", "ada", "")
}

// deletesReachOnlyTheirStream: a delete expands no star, the erasure of a prefix waits for consent,
// and dropping a group deletes no event.
func deletesReachOnlyTheirStream(t *testing.T, o operator) {
	const events = "SELECT stream FROM dunlin.events"
	o.n.runCQL(insertEvent("a/1", "t") + insertEvent("a/2", "t") + insertEvent("a/*", "t"))
	for path, want := range map[string]int{"a%2F%2A": http.StatusOK, "a%2F1?before=": http.StatusBadRequest, "a%2F1?dry_run=true": http.StatusBadRequest} {
		if got := o.send(http.MethodDelete, o.n.url()+"/v1/streams/"+path, ""); got != want {
			t.Errorf("DELETE %s: status %d, want %d", path, got, want)
		}
	}
	o.expect(0, "a/2", "stream", "erase", "--prefix", "a/", "--dry-run", "--node", o.n.host)
	o.expect(2, "needs --yes", "stream", "erase", "--prefix", "a/", "--node", o.n.host)
	askedBy(t, "stream", "erase", "--prefix", "a/", "--node", o.n.host).answer("n", 1, "not confirmed")
	o.expect(0, "", "group", "create", "g", "a/*", "--from", "start", "--node", o.n.host)
	o.expect(0, "--from", "group", "drop", "g", "--node", o.n.host)
	o.finds(events, "a/1", "a/2")

	o.expect(0, "", "kv", "put", "b", "k", "kept", "--node", o.n.host)
	o.expect(2, "is empty", "kv", "delete", "b", "k", "--if-match=", "--node", o.n.host)
	o.expect(0, "kept", "kv", "get", "b", "k", "--node", o.n.host)
	o.expect(0, "", "kv", "delete", "b", "k", "--node", o.n.host)
	o.finds("SELECT key FROM dunlin.kv")
}

func restoreWaitsForConsent(_ *testing.T, o operator) {
	const types = "SELECT type FROM dunlin.events"
	o.n.runCQL(insertEvent("s", "saved"))
	restore := "restore " + o.n.backUp() + " --table dunlin.events --replace"
	o.n.runCQL(insertEvent("s", "later"))
	o.does(0, "Nothing was changed", restore+" --dry-run --yes")
	o.isAsked(restore).answer("n", 1, "not confirmed")
	o.finds(types, "saved", "later")
	o.isAsked(restore).answer("y", 0, "Restored 1 table")
	o.finds(types, "saved")
}

// filesIn returns the contents of all files below a directory.
func filesIn(t *testing.T, dir string) map[string]string {
	t.Helper()
	files := map[string]string{}
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			files[path] = contents(path)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

// pruneKeepsWhatItSays, and a full backup with a prune removes a deleted stream from the location.
func pruneKeepsWhatItSays(t *testing.T, o operator) {
	location, user := filepath.Join(t.TempDir(), "backups"), locationUser{t: t, node: o.n}
	exports := func(id, want string) {
		t.Helper()
		out := outputOf(t, "", "backup", "export", location, "--backup", id, "--table", "dunlin.events")
		if !strings.Contains(out, want) {
			t.Fatalf("the backup %s lacks %q:\n%s", id, want, out)
		}
	}
	o.n.runCQL(insertEvent("private", "t") + insertEvent("public", "t"))
	first := user.backUp(location)
	o.send(http.MethodDelete, o.n.url()+"/v1/streams/private", "")
	user.backUp(location, "--table", "dunlin.kv")

	before := filesIn(t, location)
	o.expect(0, "Removed 0", "backup", "prune", location, "--keep", "0") // the newest backup lacks the events
	full := user.backUp(location, "--full")
	o.expect(0, "Removed 0", "backup", "prune", location, "--keep", "1h")
	o.expect(0, "Would remove 2", "backup", "prune", location, "--keep", "0", "--dry-run")
	after := filesIn(t, location)
	maps.DeleteFunc(after, func(path, _ string) bool { return strings.Contains(path, full) })
	if !maps.Equal(before, after) {
		t.Fatal("the files of the earlier backups have changed")
	}
	exports(first, "private")

	o.expect(0, "Removed 2", "backup", "prune", location, "--keep", "0")
	for path := range filesIn(t, location) {
		if strings.Contains(path, first) {
			t.Errorf("%s is left", path)
		}
	}
	exports(full, "public")
	if out := outputOf(t, "", "backup", "export", location, "--table", "dunlin.events"); strings.Contains(out, "private") {
		t.Errorf("the full backup has the deleted stream:\n%s", out)
	}
}

// deletingNeedsPermission tries each way to delete with every permission that does not allow it.
func deletingNeedsPermission(t *testing.T, o operator) {
	if testing.Short() {
		t.Skip("it runs many commands")
	}
	o.n.runCQL(insertEvent("a/1", "kept") + `CREATE TABLE dunlin.kept (k text PRIMARY KEY, v text)
INSERT INTO dunlin.kept (k, v) VALUES ('k', 'kept')
CREATE TABLE dunlin.dropped (k text PRIMARY KEY)
INSERT INTO dunlin.dropped (k) VALUES ('kept')
DROP TABLE dunlin.dropped`)
	o.expect(0, "", "kv", "put", "b", "k", "kept", "--node", o.n.host)
	secrets := map[string]string{
		"reader":    addUser(t, o.n, "reader", "--read", "keyspace:*"),
		"appender":  addUser(t, o.n, "appender", "--append", "a/*", "--read", "a/*"),
		"neighbour": addUser(t, o.n, "neighbour", "--write", "b/*", "--read", "keyspace:*"),
		"writer":    addUser(t, o.n, "writer", "--write", "keyspace:*", "--read", "keyspace:*"),
	}
	ca := protect(t, []*node{o.n})
	as := func(user string, args ...string) (int, string) {
		login := []string{"DUNLIN_CA=" + ca, "DUNLIN_NODE=" + o.n.host, "DUNLIN_USER=" + user, "DUNLIN_PASSWORD=" + secrets[user]}
		return cliWith(t, login, args...)
	}
	cql := func(statement string) []string { return []string{"cql", "-e", statement} }
	needWrite := [][]string{
		{"stream", "erase", "a/1"}, {"stream", "erase", "--prefix", "a/", "--yes"}, {"kv", "delete", "b", "k"},
		cql("DELETE FROM dunlin.events WHERE stream = 'a/1'"), cql("TRUNCATE dunlin.events"), cql("TRUNCATE dunlin.kept"),
		cql("BEGIN BATCH DELETE FROM dunlin.kept WHERE k = 'k' APPLY BATCH"), cql("DELETE FROM dunlin.kept WHERE k = 'k' IF EXISTS"),
	}
	needMore := [][]string{
		cql("DROP TABLE dunlin.kept"), cql("ALTER TABLE dunlin.kept DROP v"), cql("ALTER TABLE dunlin.events WITH windows = {'retention': '7d'}"),
		{"table", "forget", "dunlin.dropped", "--yes"}, {"table", "set", "dunlin.events", "--retention", "7d"}, {"stream", "retention", "set", "a/*", "1d"},
	}
	for user := range secrets {
		refused := needMore
		if user != "writer" {
			refused = needWrite
		}
		for _, args := range refused {
			if code, out := as(user, args...); code != 1 || !strings.Contains(out, user) {
				t.Errorf("%s runs %q: exit code %d: %s", user, args, code, out)
			}
		}
	}
	o.does(0, "", "table undrop dunlin.dropped")
	for _, args := range [][]string{{"event", "read", "a/1"}, {"kv", "get", "b", "k"}, cql("SELECT v FROM dunlin.kept"), cql("SELECT k FROM dunlin.dropped")} {
		if code, out := as("reader", args...); code != 0 || !strings.Contains(out, "kept") {
			t.Errorf("%q: exit code %d: %s", args, code, out)
		}
	}
}

// TestWipeStaysInItsDirectory: the name of the directory is no pattern, and only nodes' files go.
func TestWipeStaysInItsDirectory(t *testing.T) {
	parallel(t)
	root := t.TempDir()
	stays := map[string]bool{"dev[1]/n2/rows": false, "dev[1]/n2.left/rows": false, "dev[1]/notes/rows": true, "dev1/n2/rows": true}
	for path := range stays {
		if err := os.MkdirAll(filepath.Join(root, path), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	dev := &node{t: t, host: loopback.Host(t)}
	dev.args = []string{"dev", "--nodes", "1", "--wipe", "--base", dev.host, "--dir", filepath.Join(root, "dev[1]")}
	dev.start()
	defer dev.stopCleanly() // a kill would leave its node running
	dev.awaitReady()
	for path, want := range stays {
		if _, err := os.Stat(filepath.Join(root, path)); (err == nil) != want {
			t.Errorf("%s is left: %v, want %v", path, err == nil, want)
		}
	}
}
