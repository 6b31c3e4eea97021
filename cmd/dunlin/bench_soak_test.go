package main

import (
	"io"
	"os"
	"strings"
	"testing"
)

// TestBenchCommandLines: each line is refused before any request, by the command that it must reach.
func TestBenchCommandLines(t *testing.T) {
	t.Chdir(t.TempDir())
	for line, want := range map[string]string{
		"bench write --clients 0":                  "bench: clients is 0",
		"bench --clients 0 get":                    "bench: clients is 0",
		"bench --share-requests mixed --clients 0": "bench: clients is 0",
		"bench":                                  "write|read|get|mixed",
		"bench write --w QUORUM":                 "use any, one, two, three, quorum",
		"bench read --r most":                    "--r: ",
		"bench --rate 0 soak":                    "--rate is 0",
		"bench soak --duration 1.5s":             "whole seconds",
		"bench soak --r any":                     "only for writes",
		"bench soak --w most":                    "not a consistency level",
		"bench soak --check --cleanup":           "either",
		"bench soak --cleanup":                   "soak.ledger does not exist",
		"bench soak --check --http http://[::1]": "both --http and --admin",
	} {
		var log strings.Builder
		if code := run(t.Context(), strings.Fields(line), io.Discard, &log); code != 2 || !strings.Contains(log.String(), want) {
			t.Errorf("%s: exit code %d, want 2 and %q: %s", line, code, want, &log)
		}
	}
}

func TestSoakLeavesOtherFilesAlone(t *testing.T) {
	t.Chdir(t.TempDir())
	files := map[string]string{"notes": "text", "notes.lock": "", "yarn.lock": "text"}
	for name, content := range files {
		if err := os.WriteFile(name, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for ledger, want := range map[string]string{"notes": "not a ledger", "yarn": "does not exist", ".": "not a regular file"} {
		var log strings.Builder
		code := run(t.Context(), []string{"bench", "soak", "--cleanup", "--ledger", ledger}, io.Discard, &log)
		if code != 2 || !strings.Contains(log.String(), want) {
			t.Errorf("%s: exit code %d, want 2 and %q: %s", ledger, code, want, &log)
		}
	}
	for name, want := range files {
		if got, err := os.ReadFile(name); err != nil || string(got) != want {
			t.Errorf("%s has %q: %v", name, got, err)
		}
	}
}
