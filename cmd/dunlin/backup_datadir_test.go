package main

import (
	"os"
	"os/exec"
	"strings"
	"testing"
)

func TestBackupFromDataDirs(t *testing.T) {
	fixture, err := os.Open("../../internal/backup/datadir/testdata/0.1.tar.gz") // here, so that Go's test cache sees the file
	if err != nil {
		t.Fatal(err)
	}
	defer fixture.Close()
	t.Chdir(t.TempDir())
	tar := exec.Command("tar", "-xzf", "-")
	tar.Stdin = fixture
	if out, err := tar.CombinedOutput(); err != nil {
		t.Fatalf("tar: %v\n%s", err, out)
	}
	for _, c := range []struct {
		args string
		code int
		want string
	}{
		{"all --from-data-dir n1 n2 n3 n4", 0, "2 tables"},
		{"all --from-data-dir n1 --from-data-dir=n2 n3 -o json n4", 0, `"level": "each_quorum"`},
		{"one --from-data-dir n1 n2 n3 n4 --table dunlin.kv", 0, "1 table"},
		{"--from-data-dir n1 --from-data-dir n2 --from-data-dir n3 three", 0, "no directory is given for"},
		{"two --from-data-dir n1 n2", 1, "--level one"},
		{"two --from-data-dir n1 n2 --level one", 0, "read at level one"},
		{"--from-data-dir n1 n2 n3 n4 last", 2, "location before"},
		{"--from-data-dir n1", 2, "location before"},
		{"--from-data-dir n1 n2", 2, "written into the data directory"},
		{"n1/backups --from-data-dir n1 n2 n3", 2, "written into the data directory"},
		{"x --from-data-dir --table dunlin.kv", 2, "give a data directory"},
		{"x --from-data-dir n1 --every 1h", 2, "--every is for a running cluster"},
		{"x --allow-deleted-rows", 2, "needs --from-data-dir"},
	} {
		var out strings.Builder
		code := run(t.Context(), strings.Fields("backup create "+c.args), &out, &out)
		if code != c.code || !strings.Contains(out.String(), c.want) {
			t.Errorf("%s: exit code %d, want %d and %q:\n%s", c.args, code, c.code, c.want, &out)
		}
	}
}
