package sim

import (
	"sync/atomic"
	"time"
)

// Clock is the physical clock of one machine: virtual time, off by a constant,
// a drift, and jumps.
type Clock struct {
	start  time.Time
	drift  float64 // seconds gained per second
	offset atomic.Int64
	slept  atomic.Int64
	slewed atomic.Int64
}

// NewClock makes a clock that is off by an offset now.
func NewClock(offset time.Duration, drift float64) *Clock {
	c := &Clock{start: time.Now(), drift: drift}
	c.offset.Store(int64(offset))
	return c
}

// Now reads the clock.
func (c *Clock) Now() time.Time {
	t := time.Now()
	drifted := time.Duration(float64(t.Sub(c.start)) * c.drift)
	return t.Round(0).Add(time.Duration(c.offset.Load()) + drifted)
}

// Jump moves the clock, as a wrong time server or an operator does.
func (c *Clock) Jump(by time.Duration) { c.offset.Add(int64(by)) }

// Sleep is what a machine notices that was suspended: its clock has gone on, while
// time stood still for its processes.
func (c *Clock) Sleep(by time.Duration) {
	c.slept.Add(int64(by))
	c.Jump(by)
}

// Slept is how long it has slept.
func (c *Clock) Slept() time.Duration { return time.Duration(c.slept.Load()) }

// Slew makes some of the virtual time that has passed a gain of NTP. That time is the monotonic clock
// of all machines, so it is this machine's oscillator that falls behind.
func (c *Clock) Slew(by time.Duration) { c.slewed.Add(int64(by)) }

// Slewed is how far NTP has moved its monotonic clock.
func (c *Clock) Slewed() time.Duration { return time.Duration(c.slewed.Load()) }
