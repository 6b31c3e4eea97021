package antientropy

import (
	"context"
	"time"

	"github.com/dunlindb/dunlin/internal/process/conc"
)

// throttle is the one thing that holds this package's work back: each piece says how many
// bytes it has read, sent or stored, whether for this node or for a peer, and waits until that
// is paid for. What is not urgent has a budget of its own.
type throttle struct {
	background, urgent float64        // bytes a second
	pace               func() float64 // which part of urgent clients allow

	backgroundDebt, urgentDebt conc.Rate
}

// Costs are in bytes that are read and hashed: of a row, beside its bytes, and of a byte that
// is sent or stored.
const (
	rowCost  = 64
	moveCost = 4
)

// pausePoll is how often paused work looks whether it may go on.
const pausePoll = 100 * time.Millisecond

type dueKey struct{}

// dueIn marks work for an answer: it waits at most so long, and owes nothing beyond. An answer
// that missed its caller's deadline would be asked for again, for ever.
func dueIn(ctx context.Context, d time.Duration) context.Context {
	return context.WithValue(ctx, dueKey{}, time.Now().Add(d))
}

// spend charges a piece of work, and returns when the next one may begin.
func (t *throttle) spend(ctx context.Context, urgent bool, bytes int) error {
	rate, debt := t.background, &t.backgroundDebt
	if urgent {
		rate, debt = t.urgent*t.pace(), &t.urgentDebt
	}
	for ; rate == 0; rate = t.urgent * t.pace() { // a price for the pause would be owed long after it
		if err := conc.Sleep(ctx, pausePoll); err != nil {
			return err
		}
	}
	limit := conc.Forever
	if due, ok := ctx.Value(dueKey{}).(time.Time); ok {
		limit = time.Until(due)
	}
	owed := debt.SpendWithin(bytes, rate, limit)
	if owed < time.Millisecond { // a timer would take as long
		return ctx.Err()
	}
	return conc.Sleep(ctx, owed)
}
