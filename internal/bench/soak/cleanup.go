package soak

import (
	"context"
	"fmt"
	"io"
	"os"
	"sync/atomic"
)

// Removed is the result of a cleanup.
type Removed struct {
	Run     string `json:"run"`
	Streams int64  `json:"streams"`
	Keys    int64  `json:"keys"`
}

// Print writes the result as text.
func (r *Removed) Print(out io.Writer) error {
	_, err := fmt.Fprintf(out, "Deleted run %s: %d streams, %d keys, the group and the ledger.\n", r.Run, r.Streams, r.Keys)
	return err
}

// PlanCleanup returns what Cleanup would delete.
func PlanCleanup(ctx context.Context, cfg Config) (*Removed, error) {
	return withRun(ctx, cfg, cleaning, func(r *run) (*Removed, error) {
		planned := &Removed{Run: r.plan.id(), Streams: r.plan.streams()}
		for _, progress := range r.ledger.Keys {
			planned.Keys += progress.keys()
		}
		return planned, nil
	})
}

// Cleanup deletes a run's data, and then its ledger. Every name comes from the plan and none from a
// listing, so that even a stranger's stream under the run's prefix stays.
func Cleanup(ctx context.Context, cfg Config) (*Removed, error) {
	return withRun(ctx, cfg, cleaning, func(r *run) (*Removed, error) {
		r.ledger.Removing = true // a check after an interrupted cleanup would report a loss
		if err := r.save(); err != nil {
			return nil, err
		}
		removed, err := r.deleteData(ctx)
		if err != nil {
			return nil, fmt.Errorf("some data remains, so repeat --cleanup: %w", err)
		}
		return removed, os.Remove(r.cfg.Ledger)
	})
}

func (r *run) deleteData(ctx context.Context) (removed *Removed, err error) {
	removed = &Removed{Run: r.plan.id()}
	if err := r.dropGroup(ctx); err != nil {
		return nil, err
	}
	if removed.Streams, err = r.withProgress(ctx, "deleting streams", r.deleteStreams); err != nil {
		return nil, err
	}
	removed.Keys, err = r.withProgress(ctx, "deleting keys", r.deleteKeys)
	return removed, err
}

func (r *run) dropGroup(ctx context.Context) error {
	return r.patiently(ctx, func() error {
		_, err := r.client.DropGroup(ctx, r.plan.name())
		if isNotFound(err) {
			return nil
		}
		return err
	})
}

func (r *run) deleteStreams(ctx context.Context, done *atomic.Int64) error {
	return inParallel(ctx, r.plan.streams(), checkers, func(ctx context.Context, stream int64) error {
		defer done.Add(1)
		return r.patiently(ctx, func() error { return r.client.DeleteStream(ctx, r.plan.streamName(stream), r.plan.WriteLevel) })
	})
}

func (r *run) deleteKeys(ctx context.Context, done *atomic.Int64) error {
	if err := r.patiently(ctx, func() error { return r.client.Delete(ctx, r.plan.name(), counterKey, r.plan.WriteLevel) }); err != nil {
		return err
	}
	return r.forEachKey(ctx, done, func(ctx context.Context, k key) error { return r.writeKey(ctx, k, nil) })
}
