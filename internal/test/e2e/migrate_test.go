//go:build linux

package e2e

import (
	"encoding/json"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
)

var (
	migrateFrom  = flag.String("migrate-from", "", "the binary of a release, for TestMigrateFromRelease")
	writeFixture = flag.String("write-fixture", "", "a file in which TestMigrateFromRelease keeps the release's directories, as .tar.gz")
)

const servedFile = "served.json"

// TestMigrateFromRelease backs up directories that a release's binary has written, restores them
// into a new cluster, and compares that with what the release serves.
func TestMigrateFromRelease(t *testing.T) {
	if *migrateFrom == "" {
		t.Skip("scripts/compat/freeze.sh runs it")
	}
	root := fillOldCluster(t, *migrateFrom, newClusterAt(t, fixtureHosts(t)))
	if *writeFixture != "" && !t.Failed() {
		tar := exec.Command("tar", "-czf", *writeFixture, "-C", root, "--owner=0", "--group=0", "--exclude=admin.*", ".")
		if out, err := tar.CombinedOutput(); err != nil {
			t.Fatalf("tar: %v\n%s", err, out)
		}
	}
	migrate(t, root)
}

// TestMigrateFromThisVersion is the same with today's directories.
func TestMigrateFromThisVersion(t *testing.T) {
	if testing.Short() {
		t.Skip("it starts five nodes")
	}
	t.Parallel()
	migrate(t, fillOldCluster(t, binary, newCluster(t, 4)))
}

// TestMigrateFixtures migrates the directories that TestMigrateFromRelease has kept of each release.
func TestMigrateFixtures(t *testing.T) {
	t.Parallel()
	fixtures, _ := filepath.Glob("../../backup/datadir/testdata/*.tar.gz")
	if len(fixtures) == 0 {
		t.Fatal("there are no fixtures")
	}
	for _, fixture := range fixtures {
		t.Run(filepath.Base(fixture), func(t *testing.T) {
			migrate(t, unpackFixture(t, fixture))
		})
	}
}

func unpackFixture(t *testing.T, fixture string) (root string) {
	root = t.TempDir()
	if out, err := exec.Command("tar", "-xzf", fixture, "-C", root).CombinedOutput(); err != nil {
		t.Fatalf("tar: %v\n%s", err, out)
	}
	return root
}

// fillOldCluster returns a directory with copies of a crashed cluster's directories, and with what it serves from them.
func fillOldCluster(t *testing.T, program string, nodes []*node) (root string) {
	help, err := exec.Command(program, "serve", "--help").Output()
	c := &oldCluster{
		releaseCluster: &releaseCluster{t: t, release: program, nodes: nodes},
		hasCQL:         strings.Contains(string(help), "--listen-cql-port"),
	}
	c.must(err)
	if !strings.Contains(string(help), "--join-token") { // it refuses variables that it does not know
		t.Setenv("DUNLIN_JOIN_TOKEN", "")
		c.must(os.Unsetenv("DUNLIN_JOIN_TOKEN"))
	}
	c.fill()
	root = c.snapshot()
	all := c.serve()
	c.checkScenario(all)

	code, out := cli(t, "backup", "create", t.TempDir(), "--from-data-dir", c.nodes[0].dir)
	if code == 0 || !strings.Contains(out, "a node is running in "+c.nodes[0].dir) {
		t.Errorf("the directory of a running node: exit code %d\n%s", code, out)
	}
	for _, n := range c.nodes {
		n.kill()
	}
	text, err := json.Marshal(all)
	c.must(err)
	c.must(os.WriteFile(filepath.Join(root, servedFile), text, 0o600))
	return root
}

// migrate backs up the directories under root, and restores them into a new node.
func migrate(t *testing.T, root string) {
	c := &oldCluster{releaseCluster: &releaseCluster{t: t}}
	want := c.readServed(root)
	dirs, err := filepath.Glob(filepath.Join(root, "n?"))
	c.must(err)

	location := t.TempDir()
	before := modificationTimes(t, root)
	succeed(t, append([]string{"backup", "create", location, "--from-data-dir"}, dirs...)...)
	if after := modificationTimes(t, root); !reflect.DeepEqual(before, after) {
		t.Errorf("the directories have changed:\nbefore %v\n after %v", before, after)
	}
	succeed(t, "backup", "verify", "--read", location)

	n := startCluster(t, 1)[0]
	restore := []string{"restore", location, "--yes", "--data-dir", n.dir}
	if c.hasCQL {
		restore = append(restore, "--users", "--replication", "1")
	}
	succeed(t, restore...)
	c.checkServed(n, want)
}

func (c *oldCluster) readServed(root string) (want served) {
	text, err := os.ReadFile(filepath.Join(root, servedFile))
	c.must(err)
	c.must(json.Unmarshal(text, &want))
	_, c.hasCQL = want["SELECT JSON k FROM single.hinted"]
	return want
}

// checkServed wants a node to respond as the old cluster did.
func (c *oldCluster) checkServed(n *node, want served) {
	for question, response := range want {
		if got := c.ask(n, question); got.String() != response.String() {
			c.t.Errorf("%s:\n got %s\nwant %s", question, got, response)
		}
	}
	c.checkLease(n, want["/v1/kv/b/leased"])
	if users := succeed(c.t, "user", "list", "--data-dir", n.dir); c.hasCQL && !strings.Contains(users, "tugs") {
		c.t.Errorf("the user tugs is missing:\n%s", users)
	}
}

func (r response) String() string {
	return fmt.Sprintf("%d %q at %s, ETag %s: %q", r.Status, r.ContentType, r.Timestamp, r.ETag, r.Body)
}

// checkLease wants a value to expire when it would have in the old cluster.
func (c *oldCluster) checkLease(n *node, old response) {
	written, err := strconv.ParseInt(old.Timestamp, 10, 64)
	c.must(err)
	rows, err := c.query(n, n.login, wire.One, "SELECT JSON ttl(value) AS remaining FROM dunlin.kv WHERE bucket = 'b' AND key = 'leased'")
	c.must(err)
	var row struct{ Remaining time.Duration }
	c.must(json.Unmarshal([]byte(strings.Join(rows, "")), &row))
	got, want := time.Now().Add(row.Remaining*time.Second), time.UnixMicro(written).Add(longTTL)
	if got.Sub(want).Abs() > 5*time.Second {
		c.t.Errorf("the value with a TTL expires at %s, want %s", got, want)
	}
}

func succeed(t *testing.T, args ...string) string {
	t.Helper()
	code, out := cli(t, args...)
	if code != 0 {
		t.Fatalf("%q: exit code %d\n%s", args, code, out)
	}
	return out
}

func modificationTimes(t *testing.T, root string) map[string]time.Time {
	times := map[string]time.Time{}
	err := filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := entry.Info()
		if err == nil {
			times[path] = info.ModTime()
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return times
}
