package query

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/dunlindb/dunlin/scripts/compare/internal/loop"
	"github.com/dunlindb/dunlin/scripts/compare/internal/servers"
)

// load fills the needed stores that no earlier run has kept. One group loads at a time, while the
// earlier groups settle.
func (b *bench) load(ctx context.Context) error {
	settling, ctx := errgroup.WithContext(ctx)
	settling.Go(func() error {
		for _, stores := range b.neededStores() {
			if kept(stores, b.reuse) {
				log.Print("using the kept ", stores)
				continue
			}
			log.Print("loading ", stores)
			loads, err := fill(ctx, stores)
			if err != nil {
				return fmt.Errorf("load %s: %w", stores, err)
			}
			for _, l := range loads {
				settling.Go(func() error { return l.finish(ctx) })
			}
		}
		return nil
	})
	return settling.Wait()
}

// loading is a running system that has no receipt yet.
type loading struct {
	store   *store
	system  system
	receipt receipt
	before  time.Duration // its CPU time before the first write
}

// fill starts empty stores, and gives each batch to all of them in turn, so that a change in the
// machine's speed affects them alike. They keep running, unless it fails.
func fill(ctx context.Context, stores []*store) (loads []loading, err error) {
	defer func() {
		if err != nil {
			for _, l := range loads {
				l.system.stop()
			}
		}
	}()
	began := time.Now()
	for _, s := range stores {
		l, err := startEmpty(ctx, s, began)
		if err != nil {
			return loads, err
		}
		loads = append(loads, l)
	}
	data, size, writers := stores[0].data, int64(stores[0].batch), stores[0].writers
	buffers := make([][]byte, writers)
	return loads, loop.Each(ctx, writers, (data.events+size-1)/size, func(ctx context.Context, writer int, batch int64) error {
		first := batch * size
		buffers[writer] = data.appendLines(buffers[writer][:0], first, min(size, data.events-first))
		for i := range loads {
			if err := loads[(i+int(batch))%len(loads)].system.insert(ctx, buffers[writer]); err != nil {
				return err
			}
		}
		return ctx.Err()
	})
}

func startEmpty(ctx context.Context, s *store, began time.Time) (loading, error) {
	r, err := s.newReceipt(began)
	if err != nil {
		return loading{}, err
	}
	if err := errors.Join(os.RemoveAll(s.receiptFile()), os.RemoveAll(s.dir), os.MkdirAll(s.dir, 0o700)); err != nil {
		return loading{}, err
	}
	running, err := s.start(ctx)
	if err != nil {
		return loading{}, err
	}
	return loading{s, running, r, running.cpu()}, nil
}

// finish waits for the background work that follows the last write, stops the system, and writes the receipt.
func (l loading) finish(ctx context.Context) error {
	err := l.settle(ctx)
	l.system.stop()
	if err != nil {
		return fmt.Errorf("wait for the merges of %s: %w", l.store, err)
	}
	log.Printf("%s has settled, after %.1f s of CPU", l.store, l.receipt.IngestCPU.Seconds())
	return l.store.writeReceipt(l.receipt)
}

func (l *loading) settle(ctx context.Context) (err error) {
	if err := servers.Sleep(ctx, l.store.settling); err != nil {
		return err
	}
	if err := awaitIdle(ctx, l.system, 2*time.Second); err != nil {
		return err
	}
	l.receipt.IngestCPU = l.system.cpu() - l.before
	if c, ok := l.system.(clickHouse); ok {
		l.receipt.ZSTDBytes, err = c.zstdBytes()
	}
	return err
}

// awaitIdle waits until a system has no background work, and has used under 5 % of a core for a time.
func awaitIdle(ctx context.Context, s system, span time.Duration) error {
	ctx, cancel := context.WithTimeoutCause(ctx, 30*time.Minute, errors.New("the system was still busy after 30 minutes"))
	defer cancel()
	for {
		before := s.cpu()
		if err := servers.Sleep(ctx, span); err != nil {
			return err
		}
		if s.cpu()-before > span/20 {
			continue
		}
		busy, err := s.busy(ctx)
		if err != nil || !busy {
			return err
		}
	}
}
