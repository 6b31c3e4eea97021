package hlc

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync/atomic"
	"time"

	"github.com/dunlindb/dunlin/internal/process/conc"
)

// Timestamp is a time in microseconds since the Unix epoch.
type Timestamp int64

// FromTime truncates a time to a timestamp.
func FromTime(t time.Time) Timestamp { return Timestamp(t.UnixMicro()) }

// Time returns the timestamp as a time in UTC.
func (ts Timestamp) Time() time.Time { return time.UnixMicro(int64(ts)).UTC() }

// Seconds returns the timestamp in whole Unix seconds, rounded down.
func (ts Timestamp) Seconds() int64 {
	s := int64(ts) / 1e6
	if int64(ts) < 0 && int64(ts)%1e6 != 0 {
		s--
	}
	return s
}

// The reserve is how far ahead of physical time the ceiling is raised. A clock that is made
// anew at once starts that far ahead, so it is half of the maximum skew: what it stamps is
// accepted by peers whose clocks differ by the other half.
const (
	reserveMax = 10 * time.Second
	reserveMin = 250 * time.Millisecond
)

// ErrCeiling means that the clock has reached its persisted ceiling: the disk
// that should raise it is not keeping up. Nothing may be stamped until it has.
var ErrCeiling = errors.New("hlc: the clock has reached its stored ceiling, and is waiting for the disk to store a new one")

// SkewError is a timestamp too far ahead of this node's physical clock.
type SkewError struct {
	Ahead time.Duration // how far ahead it is
	Max   time.Duration // how far it may be
}

// Error says how far ahead the timestamp was.
func (e *SkewError) Error() string {
	return fmt.Sprintf("hlc: timestamp is %s ahead of this node's clock, but at most %s is accepted", e.Ahead, e.Max)
}

// Clock is a hybrid logical clock. Make it with New.
type Clock struct {
	physical  func() time.Time
	maxSkew   time.Duration
	last      atomic.Int64                  // largest timestamp issued or merged
	ceiling   atomic.Int64                  // largest timestamp that may be issued
	needed    chan struct{}                 // one slot: the ceiling was reached
	confirmed atomic.Int64                  // 0: none is
	raised    atomic.Pointer[chan struct{}] // closed, and replaced, when the ceiling rises
	lead      Longest                       // how far peers' physical clocks were ahead of this one lately
	floor     atomic.Pointer[runningFloor]  // nil: timestamps follow physical time
	clamped   atomic.Int64                  // the last limit that Clamp has used
}

// New makes a clock that issues only timestamps above ceiling, the value found
// on disk (0 at the very first start). It issues none until Raise was called.
func New(physical func() time.Time, ceiling Timestamp, maxSkew time.Duration) *Clock {
	c := &Clock{physical: physical, maxSkew: maxSkew, needed: make(chan struct{}, 1)}
	c.last.Store(int64(ceiling))
	c.ceiling.Store(int64(ceiling))
	raised := make(chan struct{})
	c.raised.Store(&raised)
	return c
}

// MaxSkew is how far the clocks of two nodes, or of a node and a client, may differ.
func (c *Clock) MaxSkew() time.Duration { return c.maxSkew }

// Now issues a timestamp above every one issued or merged before. The error is
// ErrCeiling.
func (c *Clock) Now() (Timestamp, error) {
	base := int64(c.base())
	for {
		last := c.last.Load()
		next := max(base, last+1)
		if next > c.ceiling.Load() {
			conc.Signal(c.needed)
			return 0, ErrCeiling
		}
		if c.last.CompareAndSwap(last, next) {
			return Timestamp(next), nil
		}
	}
}

// Stamp is Now for callers that can wait: at the ceiling it asks for a higher one
// and waits until it is raised. When ctx ends first the error is ErrCeiling.
func (c *Clock) Stamp(ctx context.Context) (Timestamp, error) {
	for {
		raised := *c.raised.Load() // before the attempt, so that no Raise is missed
		ts, err := c.Now()
		if err == nil {
			return ts, nil
		}
		select {
		case <-raised:
		case <-ctx.Done():
			return 0, err
		}
	}
}

// Needed receives when a timestamp was wanted above the ceiling: Reserve is due.
func (c *Clock) Needed() <-chan struct{} { return c.needed }

// Begin is Now for what may reach others late, who refuse it then (a fence). It is never
// far ahead of Accepting, not even where this node alone has followed a wrong clock: that would
// never be late.
func (c *Clock) Begin() (Timestamp, error) {
	now, err := c.Now()
	return min(now, c.begun()), err
}

// Begun is Begin for what has to go on without a timestamp of its own.
func (c *Clock) Begun() Timestamp { return min(c.Last(), c.begun()) }

func (c *Clock) begun() Timestamp { return c.Accepting() + Timestamp(c.maxSkew.Microseconds()) }

// Last returns the clock's present value and issues nothing: the largest of
// physical time, the floor, and what was issued or merged. Every frame and answer carries it.
func (c *Clock) Last() Timestamp {
	return max(c.base(), Timestamp(c.last.Load()))
}

// GoBack makes the clock go on from physical time if it is ahead of that. Only who knows
// that it was wrong may call it: what it has stamped hides what it stamps now.
func (c *Clock) GoBack() { c.GoBackTo(0) }

// GoBackTo is GoBack that stops at a timestamp.
func (c *Clock) GoBackTo(least Timestamp) {
	for {
		last, now := c.last.Load(), int64(max(least, c.base()))
		if last <= now || c.last.CompareAndSwap(last, now) {
			return
		}
	}
}

// Observe merges a remote clock's value, so that later timestamps lie above it. One
// further ahead of physical time and the floor than the maximum skew is not merged: *SkewError.
func (c *Clock) Observe(remote Timestamp) error {
	for {
		last := c.last.Load()
		if int64(remote) <= last {
			return nil
		}
		if err := c.check(remote, c.base()); err != nil {
			return err
		}
		if c.last.CompareAndSwap(last, int64(remote)) {
			return nil
		}
	}
}

// CheckClient checks a timestamp that a client brings: *SkewError when it is further
// ahead of this clock than the maximum skew. It never moves the clock. It is measured
// from the clock's value, not from physical time, which may lie behind: a client may
// always bring what this clock has told it, and what it stamps soon after.
func (c *Clock) CheckClient(ts Timestamp) error {
	if int64(ts) <= c.last.Load() { // as most are, so the physical clock need not be read
		return nil
	}
	return c.check(ts, c.Last())
}

func (c *Clock) check(ts, now Timestamp) error {
	if ts <= now {
		return nil
	}
	ahead := uint64(ts) - uint64(now) // microseconds; it cannot overflow
	if ahead <= uint64(c.maxSkew.Microseconds()) {
		return nil
	}
	ahead = min(ahead, math.MaxInt64/uint64(time.Microsecond))
	return &SkewError{Ahead: time.Duration(ahead) * time.Microsecond, Max: c.maxSkew}
}

// ReserveAhead is how far ahead of physical time the ceiling is raised. Reserve
// should be asked several times in such a span.
func (c *Clock) ReserveAhead() time.Duration {
	return min(max(c.maxSkew/2, reserveMin), reserveMax)
}

// Reserve says which ceiling should be persisted, and then raised, and whether
// that is due: less than half of what would then be left is left. A clock that is
// ahead of physical time gets a small reserve only, so that a node that restarts
// again and again does not walk into the future.
func (c *Clock) Reserve() (next Timestamp, due bool) {
	ahead := Timestamp(c.ReserveAhead().Microseconds())
	last := c.Last()
	next = max(c.base()+ahead, last+ahead/8)
	left := Timestamp(c.ceiling.Load()) - last
	return next, left < (next-last)/2
}

// Ceiling is up to when timestamps may be issued. A clock that is made anew begins above it.
func (c *Clock) Ceiling() Timestamp { return Timestamp(c.ceiling.Load()) }

// Raise allows timestamps up to a ceiling that has been persisted. A lower one
// than before changes nothing.
func (c *Clock) Raise(ceiling Timestamp) {
	for {
		old := c.ceiling.Load()
		if int64(ceiling) <= old {
			return
		}
		if c.ceiling.CompareAndSwap(old, int64(ceiling)) {
			break
		}
	}
	fresh := make(chan struct{})
	close(*c.raised.Swap(&fresh))
}
