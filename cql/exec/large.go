package exec

import (
	"context"
	"fmt"
	"time"

	"github.com/dunlindb/dunlin/bounds"
)

// Few requests at once may have long texts, large pages or many mutations.
const (
	largePlaces = 8
	userPlaces  = 6 // of those for one user, since a place may be kept for Env.LongTimeout
	largeText   = 16 << 10
	largeBytes  = 256 << 10
	largeValues = 1 << 20 // that are computed at a time when a page cannot end early
)

// grow takes one of the large places, unless the call has one.
func (c *call) grow() error {
	if c.grown {
		return nil
	}
	ctx, cancel := context.WithTimeout(c.ctx, c.env.Timeout/2)
	defer cancel()
	own := c.ownPlaces()
	select {
	case own <- struct{}{}:
	case <-ctx.Done():
		return &bounds.FullError{What: "large statements of one user", Size: int64(cap(own))}
	}
	select {
	case c.large <- struct{}{}:
		c.grown = true
		return nil
	case <-ctx.Done():
		<-own
		return &bounds.FullError{What: "large statements", Size: largePlaces}
	}
}

func (c *call) shrink() {
	if c.grown {
		<-c.large
		<-c.ownPlaces()
	}
}

// ownPlaces are those of the caller. In an open cluster all callers are one.
func (c *call) ownPlaces() chan struct{} {
	user, most := c.session.Caller.Name, userPlaces
	if user == "" {
		most = largePlaces
	}
	own, _ := c.largeOf.LoadOrStore(user, make(chan struct{}, most))
	return own.(chan struct{})
}

// compute lets a plan go on that takes so many bytes: a short text can ask for hours of work.
func (c *call) compute(bytes int, deadline time.Time) error {
	switch {
	case time.Now().After(deadline):
		return fmt.Errorf("the statement's values were not computed in time: make it simpler: %w", context.DeadlineExceeded)
	case bytes > largeValues && !c.grown:
		return c.grow()
	}
	return c.ctx.Err()
}
