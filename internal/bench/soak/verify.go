package soak

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
)

// checkers is the number of concurrent requests of a check or a cleanup.
const checkers = 8

// verify is the final check. The error says why the check is incomplete; defects are no errors.
//
// The ledger is not saved after the group has been drained. So the file keeps the findings of the
// load, which cannot be repeated, while each final check judges the stored data afresh.
func (r *run) verify(ctx context.Context) error {
	if err := r.findAcknowledged(ctx, r.promises.finalLevel); err != nil {
		return fmt.Errorf("read the newest events: %w", err)
	}
	r.cfg.Log.Printf("Checking %d events at r=%s.", r.ledger.acknowledged(), r.promises.finalLevel)
	// A group that is stuck or gone must not keep a loss of stored data from being found.
	groupErr := r.verifyGroup(ctx)
	storedErr := r.verifyStoredData(ctx)
	return errors.Join(groupErr, storedErr, r.verifyDisks(ctx))
}

func (r *run) verifyGroup(ctx context.Context) error {
	if err := r.drainGroup(ctx); err != nil {
		return fmt.Errorf("check the group: %w", err)
	}
	for stream := range r.plan.streams() {
		r.judgeStream(checkGroup, stream, &r.ledger.Delivered[stream])
	}
	r.completed = append(r.completed, checkGroup)
	return nil
}

func (r *run) verifyStoredData(ctx context.Context) error {
	for _, check := range []struct {
		name   string
		verify func(context.Context, *atomic.Int64) error
	}{{checkEvents, r.verifyEvents}, {checkKeys, r.verifyKeys}, {checkCounts, r.verifyCounts}, {checkConditions, r.verifyCounter}} {
		if _, err := r.withProgress(ctx, "checking "+check.name, check.verify); err != nil {
			return fmt.Errorf("check the %s: %w", check.name, err)
		}
		r.completed = append(r.completed, check.name)
	}
	if r.ledger.Checks[checkEvents].Checked == 0 {
		return errors.New("no event could be checked: none was acknowledged, or all have expired")
	}
	return nil
}

// withProgress logs, and finally returns, how many items some work has done.
func (r *run) withProgress(ctx context.Context, title string, work func(context.Context, *atomic.Int64) error) (int64, error) {
	var done atomic.Int64
	err := alongside(ctx,
		func(ctx context.Context) error { return work(ctx, &done) },
		r.progress(func(*ledger) string { return fmt.Sprintf("%s: %d done", title, done.Load()) }),
	)
	return done.Load(), err
}
