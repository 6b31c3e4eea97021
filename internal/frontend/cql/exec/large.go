package exec

import (
	"context"
	"fmt"
	"time"

	"github.com/dunlindb/dunlin/internal/model/bulk"
	"github.com/dunlindb/dunlin/internal/process/bounds"
)

// size is how much memory a request may take. Each size has a limiter, with fewer permits the greater it is.
//
// One limiter of bytes would not do. A page learns its size while it is filled, so many half-filled
// pages could hold all the bytes, and each wait for more. Here a request only waits for a greater size
// than it has, and the greatest waits for none.
type size uint8

const (
	small  size = iota // needs no permit
	medium             // a page of some thousand rows
	large              // a full page, a long text, many mutations
	huge               // a result without pages, or values that multiply
)

const (
	largeText   = 16 << 10
	largeBytes  = 256 << 10
	largeValues = 1 << 20 // that are computed at a time when a page cannot end early
	hugeValues  = 8 << 20
)

// sizeOf is the size of a request that has so many bytes of values.
func sizeOf(bytes int) size {
	switch {
	case bytes > hugeValues:
		return huge
	case bytes > largeValues:
		return large
	case bytes > largeBytes:
		return medium
	}
	return small
}

// limiters share the memory of running statements among tenants.
type limiters struct {
	bySize        [huge + 1]*bounds.Bound // nil for small
	bulkReads     *bounds.Bound           // bytes of bulk rows that replicas are being asked for
	bulkReadBytes int64                   // the size of bulkReads
}

func newLimiters(budget int64) limiters {
	times := max(budget/(256<<20), 1)
	l := limiters{bulkReadBytes: max(budget/10, bulk.Threshold)}
	l.bySize[medium] = bounds.NewStrict("statements with large pages", 48*times)
	l.bySize[large] = bounds.NewStrict("large statements", 8*times)
	l.bySize[huge] = bounds.NewStrict("very large statements", 2*times)
	l.bulkReads = bounds.NewStrict("bytes of large rows being read", l.bulkReadBytes)
	return l
}

// Limiters returns the executor's limiters, for the frontend's metrics.
func (e *Executor) Limiters() []*bounds.Bound {
	return append([]*bounds.Bound{e.limiters.bulkReads}, e.limiters.bySize[medium:]...)
}

// tenant is whose share of the limiters a session uses. An open cluster has two: the clients with a
// long timeout, who may keep their permits for minutes, and the rest.
func (s *Session) tenant() string {
	if s.Caller.Name == "" && s.Patient {
		return "patient clients" // no user has a space in its name
	}
	return s.Caller.Name
}

// grow takes a permit of a size, unless the call has one as great. It leaves time to use the permit.
func (c *call) grow(to size) error {
	wait := time.Until(c.session.Deadline()) / 4 * 3
	if c.kind != kindSelect { // a write's own time may be running
		wait = min(wait, c.timeout()/2)
	}
	return c.growWithin(to, wait)
}

func (c *call) growWithin(to size, wait time.Duration) error {
	if to <= c.size {
		return nil
	}
	if c.noWait {
		return permitError(to)
	}
	if c.lease == nil {
		c.lease = bounds.NewLease(c.session.tenant())
	}
	if err := c.limiters.bySize[to].TakeBy(c.ctx, c.lease, 1, time.Now().Add(wait)); err != nil {
		return err
	}
	c.shrink()
	c.size = to
	return nil
}

// permitError is the size that a call needs, but must not wait for now.
type permitError size

func (permitError) Error() string { return "cql: the statement needs a larger permit" }

// shrink releases the call's permit.
func (c *call) shrink() {
	if c.size > small {
		c.limiters.bySize[c.size].Give(c.lease, 1)
	}
}

// compute lets a plan go on that takes so many bytes: a short text can ask for hours of work.
func (c *call) compute(bytes int, deadline time.Time) error {
	switch {
	case time.Now().After(deadline):
		return fmt.Errorf("the statement's values were not computed in time: simplify the statement: %w", context.DeadlineExceeded)
	case bytes > largeValues && sizeOf(bytes) > c.size:
		return c.grow(sizeOf(bytes))
	}
	return c.ctx.Err()
}
