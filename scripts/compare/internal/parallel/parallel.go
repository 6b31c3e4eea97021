// Package parallel deals numbered jobs out to goroutines.
package parallel

import (
	"context"
	"sync/atomic"

	"golang.org/x/sync/errgroup"
)

// Do calls do for each number below count, from so many goroutines.
func Do(ctx context.Context, goroutines int, count int64, do func(ctx context.Context, goroutine int, i int64) error) error {
	group, ctx := errgroup.WithContext(ctx)
	var next atomic.Int64
	for goroutine := range goroutines {
		group.Go(func() error {
			for i := next.Add(1) - 1; i < count; i = next.Add(1) - 1 {
				if err := do(ctx, goroutine, i); err != nil {
					return err
				}
			}
			return nil
		})
	}
	return group.Wait()
}
