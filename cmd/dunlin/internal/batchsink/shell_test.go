//go:build linux

package batchsink

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/client"
)

func TestAFailureAnywhereInAScriptFailsTheBatch(t *testing.T) {
	for script, fails := range map[string]bool{
		"cat | cat | cat":                  false,
		"(cat; exit 75) | cat":             true,
		"cat | (cat; exit 75) | cat":       true,
		"(cat; exit 75) | cat; echo done":  true,
		"(cat; exit 75); echo done":        true,
		"n=$( (cat; exit 75) | wc -l); :":  true,
		"{ (cat; exit 75) || true; } | wc": false,
	} {
		_, err := handleOne(t, Config{Script: script, RetryCodes: []int{75}}, batchOf(small))
		if (err != nil) != fails || errors.Is(err, client.ErrRetryLater) != fails {
			t.Errorf("%s: %v", script, err)
		}
	}
}

func TestEchoKeepsTheBackslashesOfAnEvent(t *testing.T) {
	if _, err := exec.LookPath("bash"); err != nil {
		t.Skip("this machine has no bash")
	}
	const line = `{"data":["first\nsecond","C:\\cache\\new","say \\\"hi"]}` + "\n"
	var out strings.Builder
	if _, err := handleOne(t, Config{Script: `while read -r e; do echo "$e"; done`, Stdout: &out}, Batch{Lines: []byte(line)}); err != nil {
		t.Fatal(err)
	}
	if out.String() != line {
		t.Errorf("got %s, want %s", &out, line)
	}
}

func TestAPipelineIsRefusedWithoutPipefail(t *testing.T) {
	dir := t.TempDir()
	const oldShell = "#!/bin/sh\ncase $* in *pipefail*) exit 2 ;; esac\nexec /bin/sh \"$@\"\n"
	if err := os.WriteFile(filepath.Join(dir, "sh"), []byte(oldShell), 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", dir)
	for _, script := range []string{"a | b", "a || b|c"} {
		if _, err := New(Config{Script: script}); !errors.Is(err, errNoPipefail) {
			t.Errorf("%s: %v", script, err)
		}
	}
	for script, fails := range map[string]bool{"false || true": false, "false; true": true} {
		if _, err := handleOne(t, Config{Script: script}, batchOf(0)); (err != nil) != fails {
			t.Errorf("%s: %v", script, err)
		}
	}
}
