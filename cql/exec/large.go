package exec

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/dunlindb/dunlin/bounds"
)

// size is how much memory a request may take. The greater it is, the fewer places there are.
// A request only waits for a greater one than it has, so none waits for another in a circle.
type size uint8

const (
	small  size = iota // needs no place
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

// places are those of one size.
type places struct {
	what   string
	all    chan struct{}
	byUser sync.Map // its *allowance
}

func newPlaces(budget int64) [huge + 1]*places {
	times := max(budget/(256<<20), 1)
	return [...]*places{
		medium: {what: "statements with large pages", all: make(chan struct{}, 48*times)},
		large:  {what: "large statements", all: make(chan struct{}, 8*times)},
		huge:   {what: "very large statements", all: make(chan struct{}, 2*times)},
	}
}

// user is who shares places. An open cluster has two: its patient callers, and the zero value for the rest.
type user struct {
	name    string
	patient bool
}

func (s *Session) user() user { return user{s.Caller.Name, s.Patient && s.Caller.Name == ""} }

// allowance counts the places of a user. It may wait for half of all, and have a quarter more if nobody
// waits for them. The rest is left to others, since places may be kept for long.
type allowance struct{ own, spare chan struct{} }

func (p *places) of(u user) *allowance {
	own, spare := cap(p.all)/2, cap(p.all)/4
	if u == (user{}) { // it may be many
		own, spare = cap(p.all), 0
	}
	a, _ := p.byUser.LoadOrStore(u, &allowance{make(chan struct{}, own), make(chan struct{}, spare)})
	return a.(*allowance)
}

// take takes a place, and returns the part of the user's allowance in which it counts.
func (p *places) take(ctx context.Context, u user) (counted chan struct{}, err error) {
	a := p.of(u)
	if len(a.own) == cap(a.own) && try(a.spare) {
		if try(p.all) {
			return a.spare, nil
		}
		<-a.spare
	}
	if !enter(ctx, a.own) {
		return nil, &bounds.FullError{What: p.what + " per user", Size: int64(cap(a.own) + len(a.spare))}
	}
	if !enter(ctx, p.all) {
		<-a.own
		return nil, &bounds.FullError{What: p.what, Size: int64(cap(p.all))}
	}
	return a.own, nil
}

// try takes a place that is free.
func try(places chan<- struct{}) bool {
	select {
	case places <- struct{}{}:
		return true
	default:
		return false
	}
}

// enter waits for a place. One that is free is taken also if ctx has ended.
func enter(ctx context.Context, places chan<- struct{}) bool {
	if try(places) {
		return true
	}
	select {
	case places <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}

// grow takes a place of a size, unless the call has one as great. It leaves time to use the place.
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
	ctx, cancel := context.WithTimeout(c.ctx, wait)
	defer cancel()
	counted, err := c.places[to].take(ctx, c.session.user())
	if err != nil {
		return err
	}
	c.shrink()
	c.size, c.counted = to, counted
	return nil
}

func (c *call) shrink() {
	if p := c.places[c.size]; p != nil {
		<-p.all
		<-c.counted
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
