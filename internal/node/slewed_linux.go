package node

import (
	"time"

	"golang.org/x/sys/unix"
)

// slewed is how far NTP has moved the monotonic clock ahead of the machine's oscillator.
func slewed() time.Duration {
	// In this order, a delay between the two calls can only understate the uptime.
	var raw, monotonic unix.Timespec
	if unix.ClockGettime(unix.CLOCK_MONOTONIC_RAW, &raw) != nil || unix.ClockGettime(unix.CLOCK_MONOTONIC, &monotonic) != nil {
		return 0
	}
	return time.Duration(monotonic.Nano() - raw.Nano())
}
