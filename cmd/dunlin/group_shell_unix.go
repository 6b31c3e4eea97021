//go:build unix

package main

import (
	"context"
	"os/exec"
	"syscall"
)

// shellCommand runs in a session of its own. So Ctrl-C lets it finish, and the end of ctx also kills
// the processes that it has started.
func shellCommand(ctx context.Context, command string) *exec.Cmd {
	child := exec.CommandContext(ctx, "sh", "-c", command)
	child.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	child.Cancel = func() error { return syscall.Kill(-child.Process.Pid, syscall.SIGKILL) }
	return child
}
