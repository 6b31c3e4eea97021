//go:build linux

package tidy

import (
	"bytes"
	"context"
	"encoding/json"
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

// fakeTools replace all that .ci/run starts. The clock is a file, so that no test depends on the
// speed of the machine: a fake step passes time with "takes MINUTES".
var fakeTools = map[string]string{
	".ci/need":  "",
	".ci/lint":  "",
	"bin/go":    "",
	"bin/git":   `echo "$COMMITS"`,
	"bin/date":  `cat clock`,
	"bin/sleep": `exec /bin/sleep 0.01`,
	"bin/takes": `echo $(($(cat clock) + 60 * $1)) >clock.next && mv clock.next clock`,
	"bin/make":  `echo "$*" >>made; . ./steps`,
}

// ciRun is a copy of .ci/run among fake tools.
type ciRun struct {
	t   *testing.T
	dir string
	cmd *exec.Cmd
	out bytes.Buffer
}

// fakeSuites has suites of each schedule.
const fakeSuites = `# a comment
first   commit    make test; make lint
second  commit    make race

chaos   rotation  make chaos; make sim
disks   rotation  make disks ARGS='-a -b'
spark   rotation  make spark
soak    nightly   make soak`

// startCI starts a run of fakeSuites. steps has the branches of a shell's case statement on the arguments of make.
func startCI(t *testing.T, steps string, env ...string) *ciRun {
	t.Helper()
	return startCIWith(t, fakeSuites, ".ci/run", steps, env...)
}

func startCIWith(t *testing.T, suites, command, steps string, env ...string) *ciRun {
	t.Helper()
	if _, err := exec.LookPath("ps"); err != nil {
		t.Skip("needs ps, which .ci/run installs")
	}
	r := &ciRun{t: t, dir: t.TempDir()}
	r.write(".ci/run", readText(t, "../../../.ci/run"))
	r.write(".ci/suites", suites)
	r.write("clock", "1000\n")
	r.write("steps", "case $* in\n"+steps+"\nesac\n")
	for name, body := range fakeTools {
		r.write(name, "#!/bin/sh\n"+body+"\n")
	}
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	t.Cleanup(cancel)
	r.cmd = exec.CommandContext(ctx, "bash", strings.Fields(command)...)
	r.cmd.Dir = r.dir
	r.cmd.Env = append([]string{"PATH=" + r.dir + "/bin:" + os.Getenv("PATH"), "COMMITS=0"}, env...)
	r.cmd.Stdout, r.cmd.Stderr = &r.out, &r.out
	r.cmd.WaitDelay = time.Second // a process that has survived holds the output open
	if err := r.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	return r
}

func (r *ciRun) write(name, text string) {
	path := filepath.Join(r.dir, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		r.t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o755); err != nil {
		r.t.Fatal(err)
	}
}

func (r *ciRun) lines(name string) []string {
	text, _ := os.ReadFile(filepath.Join(r.dir, name)) // a missing file has no lines
	return strings.FieldsFunc(string(text), func(c rune) bool { return c == '\n' })
}

// finish wants an exit code, and lines in the summary. It returns the arguments of each call of make.
func (r *ciRun) finish(code int, summary ...string) (made []string) {
	r.t.Helper()
	_ = r.cmd.Wait() // the exit code says more
	if got := r.cmd.ProcessState.ExitCode(); got != code {
		r.t.Fatalf("exit code %d, want %d:\n%s", got, code, &r.out)
	}
	_, printed, _ := strings.Cut(r.out.String(), "== summary")
	for _, pattern := range summary {
		if !regexp.MustCompile("(?m)^" + pattern + "$").MatchString(printed) {
			r.t.Errorf("the summary has no line %q:\n%s", pattern, printed)
		}
	}
	return r.lines("made")
}

// requireEnded wants as many processes in the file "pids", and none of them alive.
func (r *ciRun) requireEnded(count int) {
	r.t.Helper()
	pids := r.lines("pids")
	if len(pids) != count {
		r.t.Errorf("the step has started the processes %q, want %d", pids, count)
	}
	for i, pid := range pids {
		if isAlive(pid) {
			r.t.Errorf("process %d of the step is still alive", i+1)
		}
	}
}

func isAlive(pid string) bool {
	stat, err := os.ReadFile("/proc/" + pid + "/stat")
	return err == nil && !bytes.Contains(stat, []byte(") Z "))
}

func requireMade(t *testing.T, got []string, want ...string) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("make ran\n%q, want\n%q", got, want)
	}
}

// targetsOf returns the arguments of make in the real suites that have one of some schedules.
func targetsOf(t *testing.T, schedules ...string) (targets []string) {
	for _, s := range readSuites(t) {
		if slices.Contains(schedules, s.schedule) {
			targets = append(targets, s.makeArguments()...)
		}
	}
	return targets
}

func TestCIRunsTheRaceDetectorAndTheSimulatorOnAnyMachine(t *testing.T) {
	suites := readText(t, suitesPath)
	made := startCIWith(t, suites, ".ci/run", "*) takes 100 ;;").finish(0)
	requireMade(t, made, targetsOf(t, "commit")...)
	for _, step := range []string{"test FRESH=1", "race-core", "sim SEEDS=4"} {
		if !slices.Contains(made, step) {
			t.Errorf("a slow machine has passed without make %s", step)
		}
		startCIWith(t, suites, ".ci/run", "'"+step+"') takes 100; exit 2 ;;").finish(1, "FAILED .* make "+step)
	}
}

// The workflows run .ci/run with each name of the matrix in TURN.
func TestCIMatrixRunsEveryStepOnce(t *testing.T) {
	suites := readText(t, suitesPath)
	list := startCIWith(t, suites, ".ci/run --matrix", "")
	requireMade(t, list.finish(0))
	var names, made []string
	if err := json.Unmarshal(list.out.Bytes(), &names); err != nil {
		t.Fatalf("%v: %s", err, &list.out)
	}
	if want := submatches(t, `(?m)^([^#\s]+)`, suites); !slices.Equal(names, want) {
		t.Fatalf("the matrix has\n%q, want\n%q", names, want)
	}
	if testing.Short() {
		return // a run of each suite takes seconds, even with fake tools
	}
	for _, name := range names {
		made = append(made, startCIWith(t, suites, ".ci/run", "", "TURN="+name).finish(0)...)
	}
	requireMade(t, made, targetsOf(t, "commit", "rotation", "nightly")...)
}

// A pull request runs .ci/run with each of these names in TURN.
func TestCIListsTheRequiredSuites(t *testing.T) {
	suites := readText(t, suitesPath)
	list := startCIWith(t, suites, ".ci/run --required", "")
	requireMade(t, list.finish(0))
	var names []string
	if err := json.Unmarshal(list.out.Bytes(), &names); err != nil {
		t.Fatalf("%v: %s", err, &list.out)
	}
	if want := submatches(t, `(?m)^([^#\s]+) +commit `, suites); !slices.Equal(names, want) {
		t.Errorf("the required suites are\n%q, want\n%q", names, want)
	}
}

func TestCIRefusesABadList(t *testing.T) {
	for _, suites := range []string{
		"",
		"chaos rotation make chaos",
		fakeSuites + "\nsoak nightly make again",
		fakeSuites + "\nnone nightly make more",
		fakeSuites + "\nmore weekly make more",
		fakeSuites + "\nmore nightly",
		fakeSuites + "\n3 nightly make more",
		fakeSuites + "\nmore nightly make more\r\n",
		fakeSuites + "\nmore nightly # make more",
		fakeSuites + "\nmore nightly make more; # make most",
		fakeSuites + "\nmore nightly ;",
	} {
		startCIWith(t, suites, ".ci/run --matrix", "").finish(2)
	}
}

func TestCIRotatesByTheNumberOfCommits(t *testing.T) {
	requireMade(t, startCI(t, "", "COMMITS=4").finish(0), "test", "lint", "race", "disks ARGS=-a -b", "spark", "chaos", "sim")
}

func TestCITurnHasNoLimit(t *testing.T) {
	for turn, want := range map[string][]string{
		"chaos": {"chaos", "sim"},
		"6":     {"soak"},
		"none":  {"test", "lint", "race"},
		"all":   {"test", "lint", "race", "chaos", "sim", "disks ARGS=-a -b", "spark", "soak"},
	} {
		made := startCI(t, "*) takes 100 ;;", "TURN="+turn).finish(0, "passed +6000 s  make "+want[len(want)-1])
		requireMade(t, made, want...)
	}
	for _, turn := range []string{"0", "7", "chao", "@"} {
		requireMade(t, startCI(t, "", "TURN="+turn).finish(2))
	}
}

func TestCIStartsNoRotatingSuiteAfter20Minutes(t *testing.T) {
	r := startCI(t, "test) takes 19 ;; chaos) takes 1 ;;")
	made := r.finish(0, "passed +1140 s  make test", "left out +turn 4, disks: .*", "left out +turn 5, spark: make spark")
	requireMade(t, made, "test", "lint", "race", "chaos", "sim") // a suite that has started runs its further steps
}

func TestCIFailsWithAStep(t *testing.T) {
	startCI(t, "lint) exit 2 ;;").finish(1, "FAILED .* make lint", "left out +turn 2, second: make race")
	startCI(t, "sim) exit 2 ;;", "TURN=chaos").finish(1, "FAILED .* make sim")
	startCIWith(t, "piped commit make lint | cat", ".ci/run", "lint) exit 2 ;;").finish(1, "FAILED .* make lint . cat")
	made := startCI(t, "chaos) takes 69; exit 2 ;;").finish(1, "FAILED +4140 s  make chaos")
	requireMade(t, made, "test", "lint", "race", "chaos")
}

// stubbornTree starts four processes: a child, an orphan, one in a session of its own, and one that
// also ignores SIGTERM, and so loses its parent first.
const stubbornTree = `
	/bin/sleep 300 & echo $! >>pids
	(/bin/sleep 300 & echo $! >>pids)
	setsid /bin/sleep 300 & echo $! >>pids
	trap '' TERM; setsid /bin/sleep 300 & echo $! >>pids; trap - TERM
`

func TestCIEndsASuiteAtTheDeadline(t *testing.T) {
	// The bystander shares the session and the process group with the script.
	bystander := exec.CommandContext(t.Context(), "/bin/sleep", "300")
	if err := bystander.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = bystander.Wait() }) // the context kills it
	r := startCI(t, "chaos*)"+stubbornTree+"takes 70; wait ;;")
	made := r.finish(0, "not finished +4200 s  make chaos", "left out +make sim", "left out +turn 4, disks: .*")
	requireMade(t, made, "test", "lint", "race", "chaos")
	r.requireEnded(4)
	if !isAlive(fmt.Sprint(bystander.Process.Pid)) {
		t.Error("a process outside the suite was ended")
	}
}

func TestCIEndsASuiteWhenItIsStopped(t *testing.T) {
	r := startCI(t, "race)"+stubbornTree+"echo >ready yes; wait ;;")
	for deadline := time.Now().Add(time.Minute); len(r.lines("ready")) == 0 && time.Now().Before(deadline); {
		<-time.After(10 * time.Millisecond)
	}
	if err := r.cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	r.finish(143)
	r.requireEnded(4)
}

func TestCISuitesStartClean(t *testing.T) {
	// The second suite fails if a process of the first is left, or if SIGINT does not end a shell.
	r := startCI(t, `lint) /bin/sleep 300 & echo $! >>pids ;;
		race) ! grep -qs ') [^Z] ' "/proc/$(cat pids)/stat" && ! sh -c 'kill -INT $$' && takes 60 ;;`)
	r.finish(0, "passed .* make race")
	r.requireEnded(1)
}
