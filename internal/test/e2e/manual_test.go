//go:build linux

package e2e

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

// transcriptStep is a command in a page of the manual, with the output that the page shows.
type transcriptStep struct{ command, output string }

var consoleBlock = regexp.MustCompile("(?ms)^```console\n(.*?)^```")

func transcript(page string) (steps []transcriptStep) {
	for _, block := range consoleBlock.FindAllStringSubmatch(contents("../../../"+page), -1) {
		for line := range strings.Lines(block[1]) {
			last := len(steps) - 1
			command, isCommand := strings.CutPrefix(line, "$ ")
			switch {
			case isCommand:
				steps = append(steps, transcriptStep{command: command})
			case strings.HasSuffix(steps[last].command, "\\\n"):
				steps[last].command += line
			default:
				steps[last].output += line
			}
		}
	}
	return steps
}

// shows reports whether output is what a page shows, in which "…" stands for any text, and alone
// on a line for any number of lines.
func shows(page, output string) bool {
	pattern := "^"
	for line := range strings.Lines(page) {
		if line == "…\n" {
			pattern += `(?:.*\n)*`
			continue
		}
		pattern += strings.ReplaceAll(regexp.QuoteMeta(line), "…", ".*")
	}
	return regexp.MustCompile(pattern + "$").MatchString(output)
}

func TestTranscriptsAreCompared(t *testing.T) {
	for _, tc := range []struct {
		page, output string
		same         bool
	}{
		{"8\n", "8\n", true},
		{"8\n", "18\n", false},
		{"", "a warning\n", false},
		{"…\nid …\n", "one\ntwo\nid 7\n", true},
		{"id …\n", "id 7\nmore\n", false},
	} {
		if shows(tc.page, tc.output) != tc.same {
			t.Errorf("%+v", tc)
		}
	}
}

// TestManual runs the commands of the README and of some pages of the manual as they are printed,
// beside the cluster of "make run". A network namespace keeps the default addresses free.
func TestManual(t *testing.T) {
	if testing.Short() {
		t.Skip("make test-all runs the manual")
	}
	parallelFirst(t)
	if recipe := "\n\t$(BIN) dev --sample\n"; !strings.Contains(contents("../../../Makefile"), recipe) {
		t.Fatalf("make run is not %q any more", recipe)
	}
	for _, page := range []string{
		"README.md", "docs/tutorial.md", "docs/keys.md", "docs/search.md", "docs/loki.md", "docs/backup.md",
		"docs/conditional-writes.md", "docs/share.md", "docs/http-api.md",
	} {
		t.Run(page, func(t *testing.T) {
			steps := slices.DeleteFunc(transcript(page), func(s transcriptStep) bool {
				return s.command == "make run\n" || s.command == "make test\n"
			})
			if len(steps) < 3 {
				t.Fatalf("only %d commands were found", len(steps))
			}
			dir := checkout(t)
			runScript(t, dir, script(steps))
			for i, step := range steps {
				output := contents(fmt.Sprintf("%s/out.%d", dir, i))
				status := contents(fmt.Sprintf("%s/status.%d", dir, i))
				if status != "0\n" || !shows(step.output, output) {
					t.Fatalf("$ %sexit status %q, output:\n%s\nthe page shows:\n%s", step.command, status, output, step.output)
				}
			}
		})
	}
}

// checkout is a directory with what the commands use of a clone after "make build".
func checkout(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	root, err := filepath.Abs("../../..")
	if err != nil {
		t.Fatal(err)
	}
	for name, target := range map[string]string{"bin": filepath.Dir(binary), "cmd": root + "/cmd", "examples": root + "/examples"} {
		if err := os.Symlink(target, filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// script runs all steps in one shell, and keeps the output and exit status of each in files.
func script(steps []transcriptStep) string {
	text := `set -o pipefail
unset DUNLIN_JOIN_TOKEN
bin/dunlin dev --sample >run.out 2>&1 &
until grep -q 'Ctrl-C' run.out; do kill -0 $! || exit 1; sleep 0.2; done
`
	for i, step := range steps {
		text += fmt.Sprintf("{ %s} >out.%d 2>&1; echo $? >status.%d\n", step.command, i, i)
	}
	return text + "kill $(jobs -p) 2>/dev/null; wait\n"
}

func runScript(t *testing.T, dir, text string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, "bash", "-c", text)
	cmd.Dir = dir
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	var failed error
	if err := newNetwork(t, 1).inside(1, func() { failed = cmd.Start() }); err != nil || failed != nil {
		t.Fatal(err, failed)
	}
	if err := cmd.Wait(); err != nil {
		t.Errorf("%v\n%s", err, contents(dir+"/run.out"))
	}
}
