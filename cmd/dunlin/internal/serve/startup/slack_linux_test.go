package startup

import (
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"sync"
	"testing"

	"golang.org/x/sys/unix"
)

// asCommand is the variable by which the tests use their own binary as dunlin. Its value is the command.
const asCommand = "STARTUP_TEST_COMMAND"

func TestMain(m *testing.M) {
	command := os.Getenv(asCommand)
	if command == "" {
		os.Exit(m.Run())
	}
	if command == "serve" {
		Finish()
	}
	fmt.Print(slacksOfThreads())
}

// slacksOfThreads returns the distinct timer slacks of so many threads that the runtime needs new ones too.
func slacksOfThreads() map[int]bool {
	const threads = 16
	slacks, found := map[int]bool{}, make(chan int)
	var all sync.WaitGroup
	all.Add(threads)
	for range threads {
		go func() {
			runtime.LockOSThread()
			all.Done()
			all.Wait()
			slack, _ := unix.PrctlRetInt(unix.PR_GET_TIMERSLACK, 0, 0, 0, 0)
			found <- slack
		}()
	}
	for range threads {
		slacks[<-found] = true
	}
	return slacks
}

func TestOnlyANodeRaisesItsTimerSlack(t *testing.T) {
	runtime.LockOSThread() // for good: the thread's slack must not reach other tests
	for _, c := range []struct {
		arguments, command string
		inherited, want    int // ns
	}{
		{"serve --bootstrap", "serve", 50_000, 250_000},
		{"--config a.yaml --zone=a serve", "serve", 50_000, 250_000},
		{"serve", "serve", 20_000, 20_000},
		{"event tail serve --exec cat", "event", 50_000, 50_000},
		{"--node serve status", "status", 50_000, 50_000},
		{"", "help", 50_000, 50_000},
	} {
		if err := unix.Prctl(unix.PR_SET_TIMERSLACK, uintptr(c.inherited), 0, 0, 0); err != nil {
			t.Fatal(err)
		}
		program := exec.CommandContext(t.Context(), os.Args[0], strings.Fields(c.arguments)...)
		program.Env = append(os.Environ(), asCommand+"="+c.command)
		out, err := program.Output()
		if want := fmt.Sprint(map[int]bool{c.want: true}); err != nil || string(out) != want {
			t.Errorf("dunlin %s, with a slack of %d: the threads have %s, want %s: %v", c.arguments, c.inherited, out, want, err)
		}
	}
}
