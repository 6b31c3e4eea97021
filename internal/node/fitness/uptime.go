package fitness

import "time"

// uptime measures how long the node has run, by a clock that no time server can hasten. The monotonic
// clock will not do: NTP slews it together with the wall clock, and chrony does so by up to 8.3 %.
// It does not count a suspension, whose length the kernel may have taken from a wrong date.
//
// It is not safe for concurrent use.
type uptime struct {
	slewed func() time.Duration
	began  time.Time
	base   time.Duration // of slewed, at that moment
	last   time.Duration
}

// newUptime begins at 0. slewed is Env.Slewed.
func newUptime(slewed func() time.Duration) uptime {
	if slewed == nil {
		slewed = func() time.Duration { return 0 }
	}
	return uptime{slewed: slewed, base: slewed(), began: time.Now()}
}

// now never falls, although the clocks are not read at the same moment.
func (u *uptime) now() time.Duration {
	u.last = max(u.last, time.Since(u.began)-(u.slewed()-u.base))
	return u.last
}
