package main

import (
	"context"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/dunlindb/dunlin/scripts/compare/internal/parallel"
	"github.com/dunlindb/dunlin/scripts/compare/internal/report"
	"github.com/dunlindb/dunlin/scripts/compare/internal/servers"
)

// steadyInterval gives 400 events a second, which write to every range every few seconds.
const steadyInterval = 250 * time.Millisecond

// startSteady prepares two stores of the candidate, and leaves group to count what
// anti-entropy reads in them under writes that never pause. large may be nil.
func (s *session) startSteady(ctx context.Context, group *errgroup.Group, large *side) (err error) {
	stores := [2]*side{nil, large}
	defer func() {
		if err != nil {
			stores[0].discard()
			stores[1].discard()
		}
	}()
	for i, rows := range []int64{s.steadyRows / 10, s.steadyRows} {
		if stores[i] != nil {
			continue
		}
		if stores[i], err = s.newSide(ctx, report.Candidate, loads["scattered"].open); err != nil {
			return err
		}
		fmt.Printf("steady: loading %d rows\n", rows)
		if _, err = stores[i].write(ctx, rows/batchSize); err != nil {
			return err
		}
	}
	// The hashing of the preload is not part of the result, and would disturb the next load.
	err = parallel.Do(ctx, 2, 2, func(ctx context.Context, _ int, i int64) error {
		if stores[i] != large { // which has caught up already
			if _, err := stores[i].catchUpHashing(ctx); err != nil {
				return err
			}
		}
		return stores[i].Restart(ctx)
	})
	if err != nil {
		return err
	}
	for _, d := range stores {
		group.Go(func() error {
			defer d.discard()
			if err := s.runSteady(ctx, d); err != nil {
				return fmt.Errorf("steady: %w", err)
			}
			return nil
		})
	}
	return nil
}

func (s *session) runSteady(ctx context.Context, d *side) error {
	before, err := d.awaitHashing(ctx)
	if err != nil {
		return err
	}
	result := report.Steady{Stored: d.stored}
	began := time.Now()
	batches := int64(s.steadyFor / steadyInterval)
	for i := int64(1); i <= batches; i++ {
		if err := servers.Sleep(ctx, time.Until(began.Add(time.Duration(i)*steadyInterval))); err != nil {
			return err
		}
		if err := d.writeBatch(ctx); err != nil {
			return err
		}
		if i%int64(time.Minute/steadyInterval) != 0 && i != batches {
			continue
		}
		now, err := d.Metrics(ctx)
		if err != nil {
			return err
		}
		result.Seconds, result.Written = time.Since(began).Seconds(), i*batchSize
		result.RowsRead = (now[metricRowsRead] - before[metricRowsRead]) / float64(len(d.Hosts))
		result.Unverified = now[metricUnverified] / float64(len(d.Hosts))
		if err := s.record(func(all *report.Sustained) { all.SetSteady(result) }); err != nil {
			return err
		}
	}
	return nil
}
