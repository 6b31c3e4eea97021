//go:build linux

package e2e

import (
	"bufio"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

var driversDir = flag.String("drivers", "", "where scripts/drivers/get.sh has put Cassandra's drivers; empty: their tests are skipped")

const (
	driverScripts = "../../../scripts/drivers/"
	stepDeadline  = 5 * time.Minute
)

// fetched is the path of something that get.sh has made.
func fetched(t *testing.T, name string) string {
	t.Helper()
	if *driversDir == "" {
		t.Skip("make drivers, make gocql or make spark runs this")
	}
	path, err := filepath.Abs(filepath.Join(*driversDir, name))
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// withDriver is the command that runs a source file with the driver of its language.
func withDriver(t *testing.T, file string) *exec.Cmd {
	t.Helper()
	args := map[string][]string{
		".go":   {"go", "run", "-C", driverScripts + "go"},
		".py":   {fetched(t, "python/bin/python")},
		".js":   {"env", "NODE_PATH=" + fetched(t, "node/node_modules"), "node"},
		".java": {"java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", fetched(t, "java/*")},
	}[filepath.Ext(file)]
	return exec.Command(args[0], append(args[1:], file)...)
}

// prints runs a command, which must succeed and print all that is wanted.
func prints(t *testing.T, cmd *exec.Cmd, wanted ...string) string {
	t.Helper()
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	out, err := cmd.CombinedOutput()
	for _, want := range wanted {
		if err == nil && !strings.Contains(string(out), want) {
			err = fmt.Errorf("it does not print %q", want)
		}
	}
	if err != nil {
		t.Errorf("%s: %v\n%s", cmd, err, out)
	}
	return string(out)
}

// program takes the steps of scripts/drivers/README.md with one driver.
type program struct {
	name    string
	number  int
	steps   io.Writer
	answers *os.File
	used    int // keys
}

type programs []*program

func startPrograms(t *testing.T) (all programs) {
	t.Helper()
	for i, name := range []string{"go/steps", "python/steps.py", "node/steps.js", "java/Steps.java"} {
		cmd := exec.Command(fetched(t, name))
		if filepath.Ext(name) != "" {
			cmd = withDriver(t, driverScripts+name)
		}
		all = append(all, &program{name: filepath.Dir(name), number: i})
		all[i].start(t, cmd)
	}
	return all
}

func (p *program) start(t *testing.T, cmd *exec.Cmd) {
	t.Helper()
	answers, out, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer out.Close()
	log := &buffer{}
	p.answers, cmd.Stdout, cmd.Stderr = answers, out, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if p.steps, err = cmd.StdinPipe(); err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_, _, _ = cmd.Process.Kill(), cmd.Wait(), answers.Close() // its answers were judged, its end is not
		if text := log.String(); t.Failed() {
			t.Logf("the end of the log of %s:\n%s", p.name, text[max(0, len(text)-8000):])
		}
	})
}

// try takes a step, and returns the answer or why there is none.
func (p *program) try(step string) string {
	if err := p.answers.SetReadDeadline(time.Now().Add(stepDeadline)); err != nil {
		return err.Error()
	}
	fmt.Fprintln(p.steps, step)
	answer, err := bufio.NewReader(p.answers).ReadString('\n')
	if err != nil {
		return err.Error()
	}
	return strings.TrimSpace(answer)
}

// must takes a step that has to succeed, with this result.
func (p *program) must(t *testing.T, step string, result ...any) {
	t.Helper()
	if got, want := p.try(step), strings.TrimSpace("ok "+fmt.Sprint(result...)); got != want {
		t.Errorf("%s: %s: %s, want %s", p.name, step, got, want)
	}
}

// refused takes a step that has to fail, with these words.
func (p *program) refused(t *testing.T, step, words string) {
	t.Helper()
	if got := p.try(step); !strings.HasPrefix(got, "error") || !strings.Contains(got, words) {
		t.Errorf("%s: %s: %s, want an error with %q", p.name, step, got, words)
	}
}

// key is the nth of those that this program alone uses.
func (p *program) key(n int) int { return p.number*10_000_000 + n }

// keys is FIRST and END of so many new ones.
func (p *program) keys(count int) string {
	p.used += count
	return fmt.Sprint(p.key(p.used-count), p.key(p.used))
}

// each runs f for all programs at once.
func (all programs) each(f func(*program)) {
	var running sync.WaitGroup
	for _, p := range all {
		running.Go(func() { f(p) })
	}
	running.Wait()
}
