package hlc

import "time"

// The floor advances by floorPace tenths of a second each second. So physical time catches up with
// it, and nothing that is measured by timestamps ends early.
const floorPace = 9

// Floor keeps timestamps advancing after the machines' clocks were set back (ADR 95).
type Floor struct {
	// At is the least timestamp from now on.
	At Timestamp
	// Lasted is how much of the floor counts for TTLs: a wrong time that has not lasted must end none.
	Lasted Timestamp
	// Sole keeps accept times off the floor. Only replicas need accept times that never step back.
	Sole bool
}

// runningFloor is a Floor and the moment from which it advances.
type runningFloor struct {
	Floor
	since time.Time
}

// SetFloor replaces the floor. It never lowers Floor.At, except that the zero Floor ends the floor.
func (c *Clock) SetFloor(f Floor) {
	if f.At == 0 {
		c.floor.Store(nil)
		return
	}
	f.At = max(f.At, c.floorNow().At)
	c.floor.Store(&runningFloor{Floor: f, since: time.Now()})
}

// floorNow returns the zero Floor if there is none.
func (c *Clock) floorNow() Floor {
	running := c.floor.Load()
	if running == nil {
		return Floor{}
	}
	age := Timestamp(time.Since(running.since).Microseconds())
	f := running.Floor
	f.At += age * floorPace / 10
	f.Lasted = min(f.At, f.Lasted+age)
	return f
}

// base is the time that timestamps follow: the node's, or the floor.
func (c *Clock) base() Timestamp { return max(FromTime(c.physical()), c.floorNow().At) }

// Lead is how far the floor is ahead of the node's time; 0 if it is not.
func (c *Clock) Lead() time.Duration {
	return time.Duration(max(0, c.floorNow().At-FromTime(c.physical()))) * time.Microsecond
}

// LeadEndsIn is how long a lead lasts while the node's time does not step.
func LeadEndsIn(lead time.Duration) time.Duration {
	const longest = 29 * 365 * Day // ten times that is still a Duration
	return min(lead, longest) * 10 / (10 - floorPace)
}

// Wall reads the node's time, which no floor raises.
func (c *Clock) Wall() time.Time { return c.physical() }

// Physical reads the time by which TTLs end. It is the node's time, or the part of the floor that has
// lasted. The write fence and the GC horizon may have followed that part.
func (c *Clock) Physical() time.Time {
	now := c.physical()
	if lasted := c.floorNow().Lasted; lasted > FromTime(now) {
		return lasted.Time()
	}
	return now
}

// WithoutLead converts a timestamp of about now to the time by which TTLs end.
func (c *Clock) WithoutLead(ts Timestamp) Timestamp {
	f := c.floorNow()
	if f.At == 0 {
		return ts
	}
	return ts - max(0, f.At-max(f.Lasted, FromTime(c.physical())))
}

// Accepting is the accept time of a write that would begin now, without the effect of merged timestamps.
func (c *Clock) Accepting() Timestamp {
	f := c.floorNow()
	if f.Sole {
		f.At = f.Lasted
	}
	return max(FromTime(c.physical()), f.At)
}
