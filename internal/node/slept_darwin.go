package node

import "golang.org/x/sys/unix"

// The clock that counts on while the machine is suspended, and the one that does not.
const (
	clockWhole = unix.CLOCK_MONOTONIC
	clockAwake = unix.CLOCK_UPTIME_RAW
)
