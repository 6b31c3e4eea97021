package e2e

import (
	"bytes"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/frontend/admin"
)

// cliJSON runs a command with -o json, whose standard output must be one object.
func cliJSON(t *testing.T, into any, args ...string) (code int) {
	t.Helper()
	cmd := exec.Command(binary, append(args, "-o", "json")...)
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, _ := cmd.Output() // the exit code is returned
	if err := json.Unmarshal(out, into); err != nil {
		t.Fatalf("%q: %v: %s%s", args, err, out, &stderr)
	}
	return cmd.ProcessState.ExitCode()
}

// applyFix runs, as printed, the dunlin command that the doctor suggests with some prefix.
func applyFix(t *testing.T, asked *node, check, prefix string, args ...string) {
	t.Helper()
	var d client.Diagnosis
	if code := cliJSON(t, &d, append([]string{"doctor", "--node", asked.host}, args...)...); code != 1 {
		t.Fatalf("exit code %d, want 1: %+v", code, d)
	}
	for _, f := range d.Findings {
		for _, fix := range f.Fixes {
			if f.Check != check || !strings.HasPrefix(fix.Command, prefix) {
				continue
			}
			cmd := exec.Command("sh", "-c", fix.Command)
			cmd.Env = append(os.Environ(), "PATH="+filepath.Dir(binary))
			if out, err := cmd.CombinedOutput(); err != nil {
				t.Fatalf("%s: %v: %s", fix.Command, err, out)
			}
			return
		}
	}
	t.Fatalf("no finding %s suggests %q: %+v", check, prefix, d.Findings)
}

func TestDoctor(t *testing.T) {
	if testing.Short() {
		t.Skip("the simulator covers the diagnosis")
	}
	parallel(t)
	nodes := startCluster(t, 3)
	asked, lost := nodes[0], nodes[2]
	expect := func(wantCode int, want string, args ...string) {
		t.Helper()
		if !slices.Contains(args, "--node") {
			args = append(args, "--node", asked.host)
		}
		code, out := cli(t, append([]string{"doctor"}, args...)...)
		if code != wantCode || !strings.Contains(out, want) {
			t.Fatalf("doctor %q: exit code %d, want %d and %q:\n%s", args, code, wantCode, want, out)
		}
	}
	expect(0, "No problems found on 3 nodes.", "--wait", "30s")
	expect(0, "It is safe to stop", "--safe-to-stop", "self")
	expect(1, "Waiting does not help", "--safe-to-stop", "self,"+lost.host, "--wait", "1h")
	expect(1, "never been backed up", "--backup-max-age", "1d")
	expect(2, "no member is called", "--safe-to-stop", "nobody")
	expect(2, "--safe-to-stop is empty", "--safe-to-stop", "")

	lost.kill()
	expect(1, "It is NOT safe to stop", "--safe-to-stop", "self")
	expect(1, "does not respond", "--node", lost.host)
	expect(1, "cannot be checked", "--node", lost.host, "--safe-to-stop", "self")
	if code, out := cli(t, "kv", "put", "b", "k", "v", "--node", asked.host); code != 0 {
		t.Fatal(out)
	}
	await(t, healDeadline, "status to show the hint", func() bool {
		var s admin.Status
		cliJSON(t, &s, "status", "--node", nodes[1].host)
		held, pending, reported := int64(0), int64(0), 0
		for _, m := range s.Members {
			if m.Alive && m.Version != "" && m.Disk.FreeBytes > 0 {
				reported++
				held += m.HintsHeld.Hints
			} else {
				pending += m.HintsPending.Hints
			}
		}
		return reported == 2 && held == 1 && pending == 1
	})
	applyFix(t, asked, "node-down", "dunlin node replace")
	applyFix(t, asked, "node-down", "dunlin layout abort")

	lost.start()
	expect(0, "It is safe to stop", "--safe-to-stop", "self", "--wait", "1m")
	expect(0, "No problems found", "--wait", "1m")
}
