package catalog

import (
	"context"
	"iter"
	"sync"
	"time"

	"github.com/dunlindb/dunlin/ring"
)

// control makes a control call to a member, at the address where it was met last.
func control(ctx context.Context, caller Caller, m ring.Member, kind string, body []byte) ([]byte, error) {
	return caller.Control(ctx, caller.Where(m), kind, body)
}

// reply is how a question to a member has ended.
type reply[T any] struct {
	from   ring.Member
	answer T
	err    error
}

// askAll asks members at once, and yields their replies as they come. When the loop ends, the
// questions that are still open are cancelled and waited for.
func askAll[T any](ctx context.Context, members []ring.Member, ask func(context.Context, ring.Member) (T, error)) iter.Seq[reply[T]] {
	return func(yield func(reply[T]) bool) {
		ctx, cancel := context.WithCancel(ctx)
		replies := make(chan reply[T], len(members))
		var wg sync.WaitGroup
		defer wg.Wait()
		defer cancel()
		for _, m := range members {
			wg.Go(func() {
				answer, err := ask(ctx, m)
				replies <- reply[T]{m, answer, err}
			})
		}
		for range members {
			if !yield(<-replies) {
				return
			}
		}
	}
}

// withDefaultTimeout gives a context a deadline unless it has one.
func withDefaultTimeout(ctx context.Context, limit time.Duration) (context.Context, context.CancelFunc) {
	if _, ok := ctx.Deadline(); ok {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, limit)
}
