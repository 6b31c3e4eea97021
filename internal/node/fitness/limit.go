package fitness

import (
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/process/hlc"
)

const (
	// driftShare is by how much a machine's oscillator may be slow, as a divisor. Quartz is off by under 0.05 %.
	driftShare = 1000
	// gatherTime is for how long a lag's growth counts as one part. It bounds the parts of a lag that grows steadily.
	gatherTime = 10 * time.Minute
	// firstStep is the most of a part that closes after its first day: a long weekend. The step doubles with each
	// further day. So every lag ends, and a wrong year that is corrected a day too late has not deleted all.
	firstStep = 4 * hlc.Day
	// doublingsMax keeps a step a Duration.
	doublingsMax = 14
)

// limit is the latest time that uptime accounts for. The confirmed time never passes it. It is a pure
// state machine, and is stored, so a restart neither ends a wait nor begins it again.
type limit struct {
	At hlc.Timestamp `json:"at"` // 0: unknown

	// Parts add up to the lag, the oldest first. So a leap that follows an outage gets a day of its own.
	// Copies of a limit share the slice, which is never changed.
	Parts []lagPart `json:"parts,omitempty"`

	// Ahead is for how long the limit has been ahead of the node's time.
	Ahead time.Duration `json:"ahead,omitempty"`
}

// lagPart is what one leap or outage has added to a lag.
type lagPart struct {
	Size time.Duration `json:"size"`
	// Age is the uptime that all of the part has lasted. It is negative while the part may grow.
	Age time.Duration `json:"age"`
}

// tick is some uptime, and the node's state at its end.
type tick struct {
	now     hlc.Timestamp // the node's time
	elapsed time.Duration
	// witnessed lets the lag age. Otherwise a minority could make a wrong time last.
	witnessed bool
	floored   bool // timestamps have a lead
}

// next is the limit after a tick.
func (l limit) next(t tick, skew time.Duration) limit {
	drift := micros(t.elapsed / driftShare)
	l.At += micros(t.elapsed) + drift
	lag := between(t.now, l.At)
	switch {
	case lag > 0:
		return l.closing(lag, t)
	case t.floored: // TTLs follow the limit, and must not step back
		return limit{At: l.At - drift}
	case -lag <= skew || l.Ahead >= hlc.Day:
		return limit{At: t.now}
	}
	// The clocks may be wrong now. Following them would make their correction a leap.
	return limit{At: l.At - drift, Ahead: l.Ahead + t.elapsed}
}

// after is the limit after the uptime of a hold, during which no lag ages.
func (l limit) after(held time.Duration) limit {
	if l.At != 0 {
		l.At += micros(held)
	}
	return l
}

// closing ages the parts of a lag, and closes those that have lasted another day. A lag that has shrunk
// loses its newest parts, as when a leap is corrected.
func (l limit) closing(lag time.Duration, t tick) limit {
	next := limit{At: l.At}
	for _, p := range l.Parts {
		p.Size = min(p.Size, lag)
		lag -= p.Size
		days := p.Age / hlc.Day
		if t.witnessed {
			p.Age += t.elapsed
		}
		if p.Age/hlc.Day > days {
			closed := min(p.Size, stepAfter(days))
			p.Size -= closed
			next.At += micros(closed)
		}
		if p.Size > 0 {
			next.Parts = append(next.Parts, p)
		}
	}
	switch last := len(next.Parts) - 1; {
	case lag == 0:
	case last >= 0 && next.Parts[last].Age < 0:
		next.Parts[last].Size += lag
	default:
		next.Parts = append(next.Parts, lagPart{Size: lag, Age: -gatherTime})
	}
	return next
}

// stepAfter is how much of a part closes at the end of a day, if so many whole days came before.
func stepAfter(days time.Duration) time.Duration { return firstStep << min(days, doublingsMax) }

// raisedTo is the limit with at least some time. That ends the oldest parts: a peer has closed them, and they
// must not close a second time.
func (l limit) raisedTo(at hlc.Timestamp) limit {
	if at <= l.At {
		return l
	}
	gain := between(at, l.At)
	l.At, l.Parts = at, slices.Clone(l.Parts)
	for i := range l.Parts {
		closed := min(gain, l.Parts[i].Size)
		l.Parts[i].Size -= closed
		gain -= closed
	}
	return l
}

// lasted is how much of the lag has lasted for a period of uptime.
func (l limit) lasted(period time.Duration) (size time.Duration) {
	for _, p := range l.Parts {
		if p.Age >= period {
			size += p.Size
		}
	}
	return size
}

// endsIn estimates how much uptime a lag needs to close.
func (l limit) endsIn(lag time.Duration) (longest time.Duration) {
	for _, p := range l.closing(lag, tick{}).Parts {
		days := p.Age / hlc.Day
		for ; p.Size > 0; days++ {
			p.Size -= stepAfter(days)
		}
		longest = max(longest, days*hlc.Day-p.Age)
	}
	if lag < hlc.Day/driftShare {
		return min(longest, lag*driftShare)
	}
	return longest
}
