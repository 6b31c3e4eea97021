package conc

import (
	"context"
	"sync"
	"time"
)

// LazyContext is context.WithDeadline, put off until somebody waits on it. Most reads only poll
// Err, and so need no timer and no entry in the parent, whose lock a connection's requests share.
type LazyContext struct {
	parent   context.Context
	deadline time.Time

	mu   sync.Mutex      // guards the fields below
	made context.Context // nil until it is needed
	stop context.CancelFunc
}

// WithLazyDeadline returns a context that ends at a deadline, or with its parent. Cancel must follow.
func WithLazyDeadline(parent context.Context, deadline time.Time) *LazyContext {
	if sooner, ok := parent.Deadline(); ok && sooner.Before(deadline) {
		deadline = sooner
	}
	return &LazyContext{parent: parent, deadline: deadline}
}

// cancelled is what a LazyContext becomes that is cancelled before it was needed.
var cancelled = func() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return ctx
}()

// Deadline implements context.Context.
func (c *LazyContext) Deadline() (time.Time, bool) { return c.deadline, true }

// Done implements context.Context.
func (c *LazyContext) Done() <-chan struct{} { return c.force().Done() }

// Value implements context.Context. Derived contexts find their parent through it.
func (c *LazyContext) Value(key any) any {
	if key == (taskKey{}) { // every request asks for this key, which is not worth a timer
		return c.parent.Value(key)
	}
	return c.force().Value(key)
}

// Err implements context.Context. Every error comes from the real context, so it never changes.
func (c *LazyContext) Err() error {
	c.mu.Lock()
	lazy := c.made == nil
	c.mu.Unlock()
	if lazy && c.parent.Err() == nil && time.Until(c.deadline) > 0 {
		return nil
	}
	return c.force().Err()
}

func (c *LazyContext) force() context.Context {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.made == nil {
		c.made, c.stop = context.WithDeadline(c.parent, c.deadline)
	}
	return c.made
}

// Cancel is the context's CancelFunc. The context may lose its parent's values by it.
func (c *LazyContext) Cancel() {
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
