package elastic

import (
	"encoding/binary"
	"os"
	"runtime"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// events has eventfd files that no goroutine waits for. The collector closes those that the pool drops.
var events sync.Pool

// awaitIdle returns once a processor has run out of other goroutines, or after about waitMax.
//
// The goroutine parks in Go's network poller, on a file that it has just made readable. The scheduler
// asks the poller only after it has emptied its run queues. That same call also finds the requests
// that have arrived meanwhile, which is the point: they need not wait for the next 10 ms tick.
func awaitIdle() {
	if !parkInPoller() {
		runtime.Gosched()
	}
	if coreIsWanted() {
		// A thread that has only yielded its core keeps its processor, and soon takes the core again.
		time.Sleep(coreRest)
	}
}

// coreRest is how long a Worker leaves the core to other threads. Go's shorter sleeps take as long.
const coreRest = time.Millisecond

// coreIsWanted offers this thread's core to other threads, and reports whether one has taken it.
// Those may be this node's, which return from a sync, or another program's on the same machine.
func coreIsWanted() bool {
	offered := time.Now()
	// The call is raw, or the runtime would wake one more thread in this one's place.
	unix.RawSyscallNoError(unix.SYS_SCHED_YIELD, 0, 0, 0)
	return time.Since(offered) >= idleWait
}

// parkInPoller reports false if the system has no eventfd to give, as at the limit of open files.
func parkInPoller() bool {
	event, ok := events.Get().(*os.File)
	if !ok {
		fd, err := unix.Eventfd(0, unix.EFD_CLOEXEC|unix.EFD_NONBLOCK)
		if err != nil {
			return false
		}
		event = os.NewFile(uintptr(fd), "elastic")
	}
	defer events.Put(event)
	conn, err := event.SyscallConn()
	if err != nil || event.SetReadDeadline(time.Now().Add(waitMax)) != nil {
		return false
	}
	// Read parks the goroutine if the function returns false, and calls the function again when the
	// poller reports the file. Each write is a new edge for the poller, so the counter is never read.
	signaled := false
	_ = conn.Read(func(fd uintptr) (done bool) { // the only error is the deadline
		if signaled {
			return true
		}
		signaled = true
		var one [8]byte
		binary.NativeEndian.PutUint64(one[:], 1)
		_, err := unix.Write(int(fd), one[:])
		return err != nil
	})
	return true
}
