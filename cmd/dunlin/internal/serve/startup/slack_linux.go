//go:build !cgo

package startup

import (
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// usualSlack is Linux's default. Any other slack is the operator's choice.
	usualSlack = 50 * time.Microsecond

	// raisedSlack is how late a timed wait may end. The monitor also takes the processor from a goroutine that
	// waits for the disk, so a greater slack would leave fewer reads in flight.
	raisedSlack = 250 * time.Microsecond
)

// Finish is for the start of a node. It raises the timer slack of all threads, and returns 0: there is no C heap.
func Finish() (heaps int) {
	slack, _ := unix.PrctlRetInt(unix.PR_GET_TIMERSLACK, 0, 0, 0, 0)
	if time.Duration(slack) == usualSlack {
		// If a sandbox refuses, the node only needs more CPU.
		_, _, _ = syscall.AllThreadsSyscall(unix.SYS_PRCTL, unix.PR_SET_TIMERSLACK, uintptr(raisedSlack), 0)
	}
	return 0
}
