package fitness

import (
	"time"

	"github.com/dunlindb/dunlin/hlc"
)

// driftShare is by how much a monotonic clock may be slow, as a divisor. NTP corrects at most 0.05 %.
const driftShare = 1000

// limit is the latest time that uptime accounts for. The confirmed time never passes it. It is a pure
// state machine, and is stored, so a restart neither ends a wait nor begins it again.
type limit struct {
	At hlc.Timestamp `json:"at"` // 0: unknown

	// A lag has up to three parts: one that may close, one that is being watched, and the rest. So a
	// leap that follows an outage gets a day of its own.
	Due     time.Duration `json:"due,omitempty"`
	Watched time.Duration `json:"watched,omitempty"`
	Waited  time.Duration `json:"waited,omitempty"` // for how long that part has been watched

	// Ahead is for how long the limit has been ahead of the node's time.
	Ahead time.Duration `json:"ahead,omitempty"`
}

// next is the limit after some uptime. now is the node's time, and floored says that timestamps have a lead.
func (l limit) next(now hlc.Timestamp, elapsed, skew time.Duration, floored bool) limit {
	l.At += micros(elapsed + elapsed/driftShare)
	lag := between(now, l.At)
	switch {
	case lag > 0:
		return l.closing(lag, elapsed)
	case floored: // TTLs follow the limit, and must not step back
		return limit{At: l.At - micros(elapsed/driftShare)}
	case -lag <= skew || l.Ahead >= hlc.Day:
		return limit{At: now}
	}
	// The clocks may be wrong now. Following them would make their correction a leap.
	return limit{At: l.At - micros(elapsed/driftShare), Ahead: l.Ahead + elapsed}
}

func (l limit) closing(lag, elapsed time.Duration) limit {
	l.Ahead = 0
	l.Due = min(l.Due, lag)
	l.Watched = min(l.Watched, lag-l.Due)
	l.Waited += elapsed
	if l.Waited >= hlc.Day {
		l.Due += l.Watched
		l.Watched = 0
	}
	// A small lag that is being watched does not make a larger one wait for two days.
	if unwatched := lag - l.Due - l.Watched; unwatched > l.Watched {
		l.Watched += unwatched
		l.Waited = 0
	}
	closed := min(l.Due, elapsed)
	l.At += micros(closed)
	l.Due -= closed
	return l
}

// endsIn estimates how much uptime a lag needs to close.
func (l limit) endsIn(lag time.Duration) time.Duration {
	const longest = 200 * 365 * hlc.Day // so that the sum is a Duration
	wait := time.Duration(0)
	switch {
	case lag > l.Due+l.Watched+time.Second:
		wait = 2*hlc.Day - l.Waited
	case lag > l.Due+time.Second:
		wait = hlc.Day - l.Waited
	}
	lag = min(lag, longest)
	if lag < hlc.Day/driftShare {
		return min(wait+lag, lag*driftShare)
	}
	return wait + lag
}
