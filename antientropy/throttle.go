package antientropy

import (
	"context"
	"sync"
	"time"
)

// throttle is the one thing that holds this package's work back: each piece says how many
// bytes it has read, sent or stored, whether for this node or for a peer, and waits until that
// is paid for. What is not urgent has a budget of its own.
type throttle struct {
	calm, urgent float64        // bytes a second
	pace         func() float64 // which part of urgent clients allow

	mu   sync.Mutex // guards the fields below
	free [2]time.Time
}

// Costs are in bytes that are read and hashed: of a row, beside its bytes, and of a byte that
// is sent or stored.
const (
	rowCost  = 64
	moveCost = 4
)

// restLook is how often work that is to rest looks whether it may go on.
const restLook = 100 * time.Millisecond

type dueKey struct{}

// dueIn marks work for an answer: it waits at most so long, and owes nothing beyond. An answer
// that missed its caller's deadline would be asked for again, for ever.
func dueIn(ctx context.Context, d time.Duration) context.Context {
	return context.WithValue(ctx, dueKey{}, time.Now().Add(d))
}

// spend charges a piece of work, and returns when the next one may begin.
func (t *throttle) spend(ctx context.Context, urgent bool, bytes int) error {
	rate, which := t.calm, 0
	if urgent {
		rate, which = t.urgent*t.pace(), 1
	}
	for ; rate == 0; rate = t.urgent * t.pace() { // a price for the rest would be owed long after it
		if err := wait(ctx, restLook); err != nil {
			return err
		}
	}
	now := time.Now()
	t.mu.Lock()
	paid := later(t.free[which], now).Add(time.Duration(float64(bytes) / rate * float64(time.Second)))
	if due, ok := ctx.Value(dueKey{}).(time.Time); ok && due.Before(paid) {
		paid = due
	}
	t.free[which] = later(t.free[which], paid)
	t.mu.Unlock()
	owed := paid.Sub(now)
	if owed < time.Millisecond { // a timer would take as long
		return ctx.Err()
	}
	return wait(ctx, owed)
}

// wait waits for some time, or until ctx ends.
func wait(ctx context.Context, d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
