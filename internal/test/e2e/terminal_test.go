//go:build linux

package e2e

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"
)

// question is a command that runs on a terminal, and waits for a yes or a no.
type question struct {
	t        *testing.T
	cmd      *exec.Cmd
	keyboard *os.File
	screen   buffer
	closed   chan struct{} // the command has ended, and the screen is complete
}

// askedBy starts a command on a terminal, and returns once the command has asked its question.
func askedBy(t *testing.T, args ...string) *question {
	t.Helper()
	keyboard, tty := openTerminal(t)
	q := &question{t: t, cmd: exec.CommandContext(t.Context(), binary, args...), keyboard: keyboard, closed: make(chan struct{})}
	q.cmd.Stdin, q.cmd.Stdout, q.cmd.Stderr = tty, tty, tty
	err := q.cmd.Start()
	_ = tty.Close() // the command has its own descriptors
	if err != nil {
		t.Fatal(err)
	}
	go func() {
		defer close(q.closed)
		_, _ = io.Copy(&q.screen, keyboard) // it ends with an error when the command does
	}()
	t.Cleanup(func() { _ = keyboard.Close() })
	await(t, readyDeadline, fmt.Sprintf("%q to ask", args), func() bool {
		select {
		case <-q.closed:
			t.Fatalf("%q has asked nothing:\n%s", args, &q.screen)
		default:
		}
		return strings.Contains(q.screen.String(), "[y/N]")
	})
	return q
}

// answer types a line, and checks the command's exit code and output.
func (q *question) answer(line string, code int, want string) {
	q.t.Helper()
	if _, err := fmt.Fprintln(q.keyboard, line); err != nil {
		q.t.Fatal(err)
	}
	<-q.closed
	_ = q.cmd.Wait() // the exit code is checked below
	if got := q.cmd.ProcessState.ExitCode(); got != code || !strings.Contains(q.screen.String(), want) {
		q.t.Fatalf("%q, answered %q: exit code %d, want %d and %q:\n%s", q.cmd.Args[1:], line, got, code, want, &q.screen)
	}
}
