package bounds

import (
	"cmp"
	"context"
	"net"
	"time"
)

// NewStrict makes a bound for holders that take again and again, as connections with many requests
// do. None gets more than the size, even alone, and no user more than seven eighths.
// Who waits does so as long as its context lasts.
func NewStrict(what string, size int64) *Bound {
	b := New(what, size, 0)
	b.strict = true
	return b
}

// Try takes n for a holder if that needs no waiting.
func (b *Bound) Try(h *Holder, n int64) bool {
	if b.takeFast(h, n) {
		h.took(b)
		return true
	}
	b.mu.Lock()
	b.closeShards()
	fits := b.fits(h, n)
	if fits {
		b.grant(h, n)
	}
	b.mu.Unlock()
	if fits {
		h.took(b)
	}
	return fits
}

// TakeBy is Take that waits until a deadline at most; zero is none. What is free is taken even after
// the deadline. The error is always a *FullError.
func (b *Bound) TakeBy(ctx context.Context, h *Holder, n int64, deadline time.Time) error {
	if b.Try(h, n) {
		return nil
	}
	if !deadline.IsZero() {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, deadline)
		defer cancel()
	}
	if b.Take(ctx, h, n) != nil {
		return b.full()
	}
	return nil
}

// NewLease makes a holder for work that never waits for a client, and so is never evicted. The empty
// tenant stands for many anonymous clients, and may have all of a strict bound.
func NewLease(tenant string) *Holder { return &Holder{party: tenant, work: 1} }

// Admit is for a connection of Listen that has logged in once for all its requests; user is empty
// if none was needed. place has its place, and waits for the client. traffic is for what its
// requests take, and the node is at work for it; Close must follow. If either is ended, so is the connection.
func Admit(c net.Conn, user string) (place, traffic *Holder) {
	place = c.(*conn).holder
	party := cmp.Or(user, place.address)
	place.asked.Store(true)
	place.place.move(place, party)
	traffic = &Holder{address: place.address, party: party, stop: place.stop, work: 1, since: time.Now()}
	traffic.asked.Store(true)
	return place, traffic
}
