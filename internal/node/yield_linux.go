package node

import (
	"runtime"

	"golang.org/x/sys/unix"
)

// yield lets goroutines and threads run that wait for a core. The system call is raw:
// otherwise the runtime would wake one more thread in this one's place.
func yield() {
	runtime.Gosched()
	unix.RawSyscallNoError(unix.SYS_SCHED_YIELD, 0, 0, 0)
}
