//go:build unix

package batchsink

import (
	"os/exec"
	"syscall"
)

func plainShellArgs(script string) []string { return []string{"sh", "-e", "-c", script} }

// runProcess returns the result of Wait, or why the command could not start.
//
// The command has a session and a process group of its own. So Ctrl-C lets it finish, and the end
// of its context also kills the processes that it has started.
func runProcess(child *exec.Cmd) (exit, err error) {
	child.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	child.Cancel = func() error { return syscall.Kill(-child.Process.Pid, syscall.SIGKILL) }
	return runTiedToWorker(child)
}
