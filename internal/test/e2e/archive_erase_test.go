package e2e

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"
)

// filesWith decompresses every file of a location, and returns those with a text.
func filesWith(t *testing.T, dir, text string) (names []string) {
	t.Helper()
	unzip, _ := zstd.NewReader(nil)
	defer unzip.Close()
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		data, err := os.ReadFile(path)
		if err == nil && !strings.HasSuffix(path, ".json") {
			data, err = unzip.DecodeAll(data, nil)
		}
		if bytes.Contains(data, []byte(text)) {
			names = append(names, path)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return names
}

// TestErasureFromAnArchive has the text escaped, with a TTL, in an extract, in a backup and in an unfinished one.
func TestErasureFromAnArchive(t *testing.T) {
	parallel(t)
	u := locationUser{t: t, node: startCluster(t, 1, "--events-window", "1d")[0]}
	dir := t.TempDir()
	const secret, query = "example.com", `{stream=~"shop/.+"} |= "ada@example.com"`
	fill := func() {
		u.loadMonth(time.Now())
		u.expect(0, "", "event", "load", "-f", writeFile(t, `{"stream":"shop/1","data":{"to":"ada\u0040example.com"}}`))
		u.expect(0, "", "cql", "-e", `INSERT INTO dunlin.events (stream, id, data) VALUES ('shop/2', now(), '"ada@example.com"') USING TTL 86400`, "--node", u.node.host)
	}
	fill()
	u.backUp(dir)
	u.expect(0, "", "cql", "-e", "TRUNCATE dunlin.events", "--node", u.node.host)
	fill()
	u.backUp(dir)
	u.expect(0, "Archived the events", "backup", "prune", dir, "--keep", "0", "--keep-events", "365d")
	unfinished := u.backUp(dir, "--full")
	if err := os.Remove(filepath.Join(dir, unfinished, "manifest.json")); err != nil {
		t.Fatal(err)
	}

	erase := func(code int, text string, flags ...string) {
		t.Helper()
		got, out := cli(t, append([]string{"event", "erase", "--archive", dir, query}, flags...)...)
		if got != code || !strings.Contains(out, text) || strings.Contains(out, secret) {
			t.Fatalf("%q: exit code %d, want %d and %q, and no secret:\n%s", flags, got, code, text, out)
		}
	}
	erase(0, "Found 4 events in 2 streams", "--dry-run")
	erase(2, "--wait is for an erasure in a cluster", "--wait", "--yes")
	erase(1, unfinished+" has not finished", "--yes")
	if len(filesWith(t, dir, secret)) != 3 {
		t.Fatalf("before the erasure, the secret is in %v", filesWith(t, dir, secret))
	}
	erase(0, "Erased 4 events", "--yes", "--abandon-unfinished")
	if left := filesWith(t, dir, secret); len(left) > 0 {
		t.Errorf("the secret is still in %v", left)
	}
	erase(0, "Erased 0 events", "--yes")
	u.expect(0, "Exported 120 events", "backup", "export", dir, "--since", "31d")
	u.expect(0, "", "restore", dir, "--replace", "--yes")
	if got := u.events(); len(got) != 60 || strings.Contains(strings.Join(got, ""), secret) {
		t.Errorf("the restore has brought %d events", len(got))
	}
}
