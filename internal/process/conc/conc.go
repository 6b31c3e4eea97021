// Package conc has the ways in which goroutines wait for time and for each other: a sleep, a
// wake-up signal, a back-off, a byte rate and a deadline without a timer.
//
// The package starts no goroutine, and blocks only on timers and on its callers' channels. So it
// also works in the virtual time of the simulators.
package conc

import (
	"context"
	"math"
	"time"
)

// Forever is the duration of a sleep that only the context or a signal ends.
const Forever time.Duration = math.MaxInt64

// Sleep waits for d. The error is ctx's, if ctx ends first.
func Sleep(ctx context.Context, d time.Duration) error { return SleepOrWake(ctx, d, nil) }

// SleepOrWake is a Sleep that also ends, without an error, when wake receives or is closed.
func SleepOrWake(ctx context.Context, d time.Duration, wake <-chan struct{}) error {
	if d <= 0 {
		return ctx.Err()
	}
	var due <-chan time.Time
	if d != Forever { // virtual time would jump to the timer, in place of reporting a deadlock
		timer := time.NewTimer(d)
		defer timer.Stop()
		due = timer.C
	}
	select {
	case <-due:
	case <-wake:
	case <-ctx.Done():
		return ctx.Err()
	}
	return nil
}

// Signal wakes the receiver of a channel, and never blocks. The channel needs a capacity of 1:
// without that slot, a signal is lost while the receiver is busy. Pending signals merge into one.
func Signal(wake chan<- struct{}) {
	select {
	case wake <- struct{}{}:
	default:
	}
}

// Backoff is the pause before a retry: first, doubled for each earlier retry, and at most limit.
// Callers that must not retry in step add jitter from their own seeded source.
func Backoff(first, limit time.Duration, retries int) time.Duration {
	if first > limit>>retries { // first<<retries could overflow
		return limit
	}
	return first << retries
}
