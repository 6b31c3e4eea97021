//go:build linux

package e2e

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"runtime"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

func TestEveryThreadOfANodeHasItsTimerSlack(t *testing.T) {
	// Not parallel: the end of a thread kills the nodes that any test has started on it.
	for _, c := range []struct {
		name            string
		inherited, want uintptr // ns
	}{
		{"Linux's default is raised", 50_000, 250_000},
		{"an operator's choice stays", 20_000, 20_000},
	} {
		t.Run(c.name, func(t *testing.T) {
			runtime.LockOSThread() // for good: the thread's slack must not reach other tests
			if err := unix.Prctl(unix.PR_SET_TIMERSLACK, c.inherited, 0, 0, 0); err != nil {
				t.Fatal(err)
			}
			n := startAlone(t)
			threads, err := os.ReadDir(fmt.Sprintf("/proc/%d/task", n.cmd.Process.Pid))
			if err != nil || len(threads) < 2 {
				t.Fatalf("the node has %d threads: %v", len(threads), err)
			}
			for _, thread := range threads {
				slack, err := os.ReadFile("/proc/" + thread.Name() + "/timerslack_ns")
				if errors.Is(err, fs.ErrPermission) {
					t.Skip("reading the timer slack of another process needs root")
				}
				if got := strings.TrimSpace(string(slack)); err != nil || got != fmt.Sprint(c.want) {
					t.Errorf("thread %s has a slack of %s ns, want %d: %v", thread.Name(), got, c.want, err)
				}
			}
		})
	}
}
