//go:build !unix

package batchsink

import (
	"os"
	"os/exec"
)

func plainShellArgs(script string) []string { return []string{"cmd", "/C", script} }

func runProcess(child *exec.Cmd) (exit, err error) { return runTiedToWorker(child) }

// These systems have no pipes that never wait. So every input is a file, a relay waits for the end
// of its pipe, and only a write finds a closed output.

func writeNow(*os.File, []byte) int { return 0 }

func readNow(*os.File, []byte) int { return 0 }

func hungUp(*os.File) bool { return false }

func wouldBlock(*os.File) bool { return false }
