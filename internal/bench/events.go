package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
)

// stored is an event that can be read by its id.
type stored struct {
	stream int
	id     string
}

// findEvents collects ids to read from all streams, before the measurement begins.
func (r *run) findEvents(ctx context.Context) error {
	var (
		wg   sync.WaitGroup
		next atomic.Int64
		mu   sync.Mutex // guards r.events, err
		err  error
	)
	for range min(r.cfg.Clients, r.cfg.Streams) {
		wg.Go(func() {
			for n := int(next.Add(1)) - 1; n < r.cfg.Streams; n = int(next.Add(1)) - 1 {
				ids, failed := r.target.IDs(ctx, streamName(n))
				mu.Lock()
				for _, id := range ids {
					r.events = append(r.events, stored{n, id})
				}
				err = cmp.Or(err, failed)
				mu.Unlock()
				if failed != nil {
					return
				}
			}
		})
	}
	wg.Wait()
	switch {
	case err != nil:
		return fmt.Errorf("bench: find events to read: %w", err)
	case len(r.events) == 0:
		return errors.New(`bench: there are no events to read: run "dunlin bench write" first, with the same --streams`)
	}
	return nil
}
