package create

import "time"

// limiter holds work to a rate. Work may be paid for after it is done, and then delays the next.
type limiter struct {
	bytesPerSecond int64 // 0: there is no limit
	paidAt         time.Time
}

// spend charges some bytes, or refunds them if the number is negative.
func (l *limiter) spend(now time.Time, bytes int) {
	if l.bytesPerSecond == 0 {
		return
	}
	if bytes > 0 && l.paidAt.Before(now) {
		l.paidAt = now
	}
	l.paidAt = l.paidAt.Add(time.Duration(float64(bytes) / float64(l.bytesPerSecond) * float64(time.Second)))
}

// wait is how long it takes until all work is paid for.
func (l *limiter) wait(now time.Time) time.Duration { return max(l.paidAt.Sub(now), 0) }
