package hlc

import (
	"slices"
	"time"
)

// Day is how far behind its clock a node goes that has nobody to ask, and for how long it
// watches a clock that it knows nothing of.
const Day = 24 * time.Hour

// Confirmed is a time that this node's clock and at least one peer's have both passed.
// What a clock deletes for good goes by it: one clock that is wrong deletes nothing.
//
// Without a peer it is a day behind the clock, and gains a second at most for each second
// that the node runs, whatever the clock shows and however often the node starts. So a
// clock may be wrong for a day before that costs anything.
type Confirmed struct {
	At time.Time
	// Watched is for how long the node has run with nobody to ask since it first saw its
	// clock, or since the clock was set by over a day. Below Day nothing is confirmed.
	Watched time.Duration
}

// Next is what is confirmed after a time, given what the clock shows and how far the
// clocks of peers are ahead of it.
func (c Confirmed) Next(now time.Time, elapsed time.Duration, peers []time.Duration) Confirmed {
	if len(peers) > 0 {
		return Confirmed{At: now.Add(min(0, slices.Max(peers))), Watched: Day}
	}
	target := now.Add(-Day)
	off := target.Sub(c.At)
	switch {
	case c.Watched >= Day:
		return Confirmed{At: c.At.Add(max(0, min(off, 2*elapsed))), Watched: Day}
	case off.Abs() > Day:
		return Confirmed{At: target}
	}
	return Confirmed{At: target, Watched: c.Watched + elapsed}
}

// Confirm makes a time the confirmed one, if it is.
func (c *Clock) Confirm(to Confirmed) {
	if to.Watched >= Day {
		c.confirmed.Store(int64(FromTime(to.At)))
	}
}

// Confirmed is the latest confirmed time that this node's clock has passed too; the zero
// timestamp if there is none yet.
func (c *Clock) Confirmed() Timestamp {
	return max(0, min(Timestamp(c.confirmed.Load()), FromTime(c.physical())))
}
