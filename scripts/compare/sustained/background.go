package main

import (
	"context"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/dunlindb/dunlin/scripts/compare/internal/servers"
)

// A binary that lacks one of these metrics has no such work, and it reads as 0.
const (
	metricCompactions = "dunlin_storage_pebble_compactions_running"
	metricSealPending = "dunlin_storage_seal_pending_bytes"
	metricDirtyLeaves = "dunlin_antientropy_dirty_leaves"
	metricRowsRead    = "dunlin_antientropy_read_rows_total"
	metricUnverified  = "dunlin_antientropy_oldest_unverified_seconds"
)

const backgroundLimit = 15 * time.Minute

// awaitCompactions waits until no compaction or merge is running or due. It ends each turn: a
// store that falls behind compacts less, and would seem cheaper than one that keeps up.
func (d *side) awaitCompactions(ctx context.Context) error {
	ctx, cancel := context.WithTimeoutCause(ctx, backgroundLimit, fmt.Errorf("compactions and merges did not end in %s", backgroundLimit))
	defer cancel()
	// It asks the nodes, and does not wait for their CPU to fall: throttled work may never end, and
	// would be charged for the whole wait. One look could fall between two compactions.
	const interval, looks = 150 * time.Millisecond, 2
	for quiet := 0; quiet < looks; {
		if err := servers.Sleep(ctx, interval); err != nil {
			return err
		}
		metrics, err := d.Metrics(ctx)
		if err != nil {
			return err
		}
		quiet++
		if metrics[metricCompactions]+metrics[metricSealPending] > 0 {
			quiet = 0
			if err := servers.Sleep(ctx, 3*interval); err != nil { // a scrape costs CPU too
				return err
			}
		}
	}
	return d.Check()
}

// awaitMerges also waits for the last merges, which a node begins after ten seconds without writes.
func (d *side) awaitMerges(ctx context.Context) error {
	if err := servers.Sleep(ctx, 13*time.Second); err != nil {
		return err
	}
	return d.awaitCompactions(ctx)
}

// trickle writes a batch now and then until stop is called, which returns how many events that
// were. A cluster that had no writes during the other's turn would do what idle nodes do.
func (d *side) trickle(ctx context.Context) (stop func() (int64, error)) {
	running, cancel := context.WithCancel(ctx)
	before := d.stored
	var group errgroup.Group
	group.Go(func() error {
		for servers.Sleep(running, 2*time.Second) == nil {
			if err := d.writeBatch(ctx); err != nil { // not cancelled by stop: its outcome must be known
				return err
			}
		}
		return nil
	})
	return func() (int64, error) {
		cancel()
		err := group.Wait()
		return d.stored - before, err
	}
}

// catchUpHashing makes anti-entropy do now what its throttle would spread over hours. A start
// with a larger share of CPU also ends the rests of large leaves. It returns the final metrics,
// which count from the restart, as d.used does.
func (d *side) catchUpHashing(ctx context.Context) (map[string]float64, error) {
	if err := d.Restart(ctx, "--antientropy-cpu-percent=100"); err != nil {
		return nil, err
	}
	d.used()
	return d.awaitHashing(ctx)
}

// awaitHashing waits until anti-entropy has stopped reading rows.
func (d *side) awaitHashing(ctx context.Context) (map[string]float64, error) {
	// A dirty leaf is left alone for up to two periods of ten seconds. The gauge of dirty
	// leaves is set once in each, so its first value may date from the node's start.
	const stillIfDirty, gaugePeriod = 30 * time.Second, 11 * time.Second
	ctx, cancel := context.WithTimeoutCause(ctx, backgroundLimit, fmt.Errorf("anti-entropy still reads rows %s after the last write", backgroundLimit))
	defer cancel()
	began := time.Now()
	rowsRead, changed := 0.0, began
	for {
		if err := servers.Sleep(ctx, time.Second); err != nil {
			return nil, err
		}
		metrics, err := d.Metrics(ctx)
		if err != nil {
			return nil, err
		}
		if metrics[metricRowsRead] != rowsRead {
			rowsRead, changed = metrics[metricRowsRead], time.Now()
		}
		clean := metrics[metricDirtyLeaves] == 0 && time.Since(began) > gaugePeriod
		if still := time.Since(changed); still >= stillIfDirty || clean && still >= 2*time.Second {
			return metrics, nil
		}
	}
}
