package soak

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/input/units"
	"github.com/dunlindb/dunlin/internal/process/conc"
)

const (
	groupParts = 4
	// groupLease is the shortest that nodes allow. After a kill, the next start waits for it.
	groupLease       = 15
	groupStopTimeout = 3 * time.Second
	watermarkPause   = 10 * time.Second
	// skewMargin is twice the default of clock.max_skew: no node's clock is further ahead of another's.
	skewMargin = 10 * time.Second
)

func (r *run) createGroup(ctx context.Context) error {
	cfg := client.GroupConfig{Prefix: r.plan.prefix(), Parts: groupParts, Level: groupLevel.String(), LeaseSeconds: groupLease}
	cfg.From = "now" // the prefix is new, and a tail from the start would read the whole cluster
	return r.patiently(ctx, func() error {
		g, _, err := r.client.CreateGroup(ctx, r.plan.name(), cfg)
		if err != nil {
			return fmt.Errorf("create the consumer group: %w", err)
		}
		r.ledger.Watermark = g.Complete
		return nil
	})
}

// rewindGroup repeats the deliveries that a killed command may have committed, but not saved.
// Without that, those events would count as skipped.
func (r *run) rewindGroup(ctx context.Context) error {
	if !r.ledger.Consuming {
		return nil
	}
	r.cfg.Log.Printf("The previous command was killed. Deliveries may wait %d s for its lease.", groupLease)
	r.handover = time.Now().Add(groupLease * time.Second)
	return r.patiently(ctx, func() error {
		_, err := r.client.SeekGroup(ctx, r.plan.name(), client.GroupSeek{To: client.FormatTime(r.ledger.Watermark)})
		return err
	})
}

// consume is the group's worker. Client.Consume gives up if its first request fails, so it is repeated.
func (r *run) consume(ctx context.Context) error {
	options := client.ConsumeOptions{
		Worker:      "soak",
		StopTimeout: groupStopTimeout,
		OnError:     func(err error) { r.countError(deliveries, err) },
	}
	err := retry(ctx, forever, func() error { return r.client.Consume(ctx, r.plan.name(), options, r.receive) })
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return fmt.Errorf("%s: %w", deliveries.name, err)
}

func (r *run) receive(_ context.Context, batch client.Batch) error {
	now := time.Now()
	numbers := make([]int64, 0, len(batch.Events))
	for i := range batch.Events {
		n, d := r.plan.identify(&batch.Events[i])
		if d != intact {
			r.foundEvent(checkGroup, d, &batch.Events[i])
		}
		if d != unexpected {
			numbers = append(numbers, n)
		}
	}
	underLoad := !r.origin.IsZero()
	r.announce(func(l *ledger) string {
		for _, n := range numbers {
			stream, position := r.plan.locate(n)
			if !l.Delivered[stream].add(position) {
				l.Redelivered++
			} else if underLoad {
				l.Services[deliveries.name].Latency.Add(now.Sub(r.due(n)))
			}
		}
		if !underLoad {
			return ""
		}
		return l.served(deliveries, time.Now())
	})
	return nil
}

// readGroup also notes the committed watermark. The worker commits only events that receive has
// recorded, so each later checkpoint has all deliveries up to that watermark.
func (r *run) readGroup(ctx context.Context, patience time.Duration) (g client.Group, err error) {
	err = retry(ctx, patience, func() (err error) {
		g, err = r.client.Group(ctx, r.plan.name())
		return err
	})
	if err == nil && !g.Complete.IsZero() {
		r.update(func(l *ledger) { l.Watermark = g.Complete })
	}
	return g, err
}

func (r *run) followWatermark(ctx context.Context) error {
	return every(ctx, watermarkPause, func() error {
		_, err := r.readGroup(ctx, forever)
		return err
	})
}

// drainGroup receives the deliveries that the load has left.
func (r *run) drainGroup(ctx context.Context) error {
	if r.ledger.undelivered() == 0 {
		return nil
	}
	if err := r.rewindGroup(ctx); err != nil {
		return err
	}
	r.ledger.Consuming = true
	if err := r.save(); err != nil {
		return err
	}
	err := alongside(ctx, r.awaitDeliveries, r.consume, r.progress(func(l *ledger) string {
		return fmt.Sprintf("checking the group: behind by %d", l.undelivered())
	}))
	r.ledger.Consuming = false
	return errors.Join(err, r.save())
}

// awaitDeliveries returns when no delivery is to come: all events have arrived, or the group's
// watermark has passed the last acknowledgement. Only then is an absent event skipped, and not late.
func (r *run) awaitDeliveries(ctx context.Context) error {
	var end time.Time // by the cluster's clock
	var watermark time.Time
	var waiting int64
	moved := time.Now()
	for view(r, (*ledger).undelivered) > 0 {
		g, err := r.readGroup(ctx, r.cfg.Patience)
		if err != nil {
			return err
		}
		if end.IsZero() && !g.Complete.IsZero() {
			end = g.Complete.Add(time.Duration(g.LagSeconds*float64(time.Second)) + skewMargin)
		}
		if g.Complete.After(end) {
			return r.refresh(ctx, r.cfg.Patience)
		}
		// In a backlog, events arrive while the watermark stands still.
		if left := view(r, (*ledger).undelivered); left != waiting || g.Complete.After(watermark) {
			waiting, watermark, moved = left, g.Complete, time.Now()
		}
		if time.Since(moved) > r.cfg.Patience+groupLease*time.Second {
			return fmt.Errorf(`no progress within --patience %s: see "dunlin group show %s"`, units.FormatDuration(r.cfg.Patience), r.plan.name())
		}
		if err := conc.Sleep(ctx, time.Second); err != nil {
			return err
		}
	}
	return nil
}
