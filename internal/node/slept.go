//go:build linux || darwin

package node

import (
	"time"

	"golang.org/x/sys/unix"
)

// slept is how long this machine has been suspended since it started.
func slept() time.Duration {
	var whole, awake unix.Timespec
	if unix.ClockGettime(clockWhole, &whole) != nil || unix.ClockGettime(clockAwake, &awake) != nil {
		return 0
	}
	return time.Duration(whole.Nano() - awake.Nano())
}
