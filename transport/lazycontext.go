package transport

import (
	"context"
	"sync"
	"time"
)

// lazyContext is context.WithDeadline, put off until somebody waits on it. Most reads only poll
// Err, and so need no timer and no entry in the connection's context, whose lock they all share.
type lazyContext struct {
	parent   context.Context // has no deadline
	deadline time.Time

	mu   sync.Mutex      // guards the fields below
	made context.Context // nil until it is needed
	stop context.CancelFunc
}

// cancelled is what a lazyContext becomes that is cancelled before it was needed.
var cancelled = func() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return ctx
}()

// Deadline implements context.Context.
func (c *lazyContext) Deadline() (time.Time, bool) { return c.deadline, true }

// Done implements context.Context.
func (c *lazyContext) Done() <-chan struct{} { return c.force().Done() }

// Value implements context.Context. Derived contexts find their parent through it.
func (c *lazyContext) Value(key any) any { return c.force().Value(key) }

// Err implements context.Context. Every error comes from the real context, so it never changes.
func (c *lazyContext) Err() error {
	c.mu.Lock()
	lazy := c.made == nil
	c.mu.Unlock()
	if lazy && c.parent.Err() == nil && time.Until(c.deadline) > 0 {
		return nil
	}
	return c.force().Err()
}

func (c *lazyContext) force() context.Context {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.made == nil {
		c.made, c.stop = context.WithDeadline(c.parent, c.deadline)
	}
	return c.made
}

// cancel is the context's CancelFunc.
func (c *lazyContext) cancel() {
	c.mu.Lock()
	if c.made == nil {
		c.made = cancelled
	}
	stop := c.stop
	c.mu.Unlock()
	if stop != nil {
		stop()
	}
}
