package replica

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/internal/replica/order"
	"github.com/dunlindb/dunlin/storage"
)

const (
	// FutureEvery is how often FutureWatch.Step is to be called. While nothing lies in the future, it reads nothing.
	FutureEvery = time.Second

	// The pause after a survey is a multiple of its duration, and at least the minimum.
	surveyPauseMin    = 10 * time.Second
	surveyPauseFactor = 50
)

// FutureFindings is what a store holds with timestamps in the future.
type FutureFindings = order.Findings

// FutureWatch surveys the store for as long as it may hold timestamps in the future. That keeps them from
// slowing the writes of other partitions, and tells the doctor where they are.
type FutureWatch struct {
	r        *Replica
	findings atomic.Pointer[FutureFindings] // of the last survey

	// These belong to Step.
	survey       *order.Survey // nil unless one is in progress
	began, until time.Time     // of that survey, and of the pause after the last one
}

// Findings returns what lies in the future, as far as the last survey has seen.
func (w *FutureWatch) Findings() FutureFindings {
	f := w.findings.Load()
	if f == nil || int64(f.Newest) <= order.FutureBegins(w.r.env.Clock) {
		return FutureFindings{}
	}
	return *f
}

// Step does a part of a survey, if one is due; it is a job.
func (w *FutureWatch) Step(ctx context.Context) (idle bool, err error) {
	r := w.r
	view := r.View()
	if view == nil {
		return true, nil
	}
	if w.survey == nil {
		err := w.beginIfDue(ctx)
		return w.survey == nil, err
	}
	isAppendOnly := func(table uint32) bool { return view.Table(table) != nil && view.Table(table).AppendOnly }
	var done bool
	panics.Recoverable(func() { done, err = w.survey.Scan(ctx, r.engine, isAppendOnly) })
	if err != nil {
		return true, fmt.Errorf("replica: look for timestamps in the future: %w", err)
	}
	if !done {
		return false, nil
	}
	return true, w.finish(ctx)
}

func (w *FutureWatch) beginIfDue(ctx context.Context) error {
	clock := w.r.env.Clock
	var shared int64
	var partitions int
	for i := range w.r.committers {
		bound, n := w.r.committers[i].bounds.Outlook()
		shared = max(shared, bound)
		partitions += n
	}
	whole := shared > order.FutureBegins(clock)
	if (!whole && partitions == 0) || time.Now().Before(w.until) {
		return nil
	}
	survey := order.NewSurvey(clock, whole)
	err := w.changeBounds(ctx, func(_ int, bounds *order.Bounds, _ *storage.Batch) { survey.Begin(bounds) })
	if err == nil {
		w.survey, w.began = survey, time.Now()
	}
	return err
}

func (w *FutureWatch) finish(ctx context.Context) error {
	survey := w.survey
	w.survey = nil // a committer must not finish it twice
	w.until = time.Now().Add(max(surveyPauseMin, surveyPauseFactor*time.Since(w.began)))
	w.findings.Store(new(survey.Findings()))
	return w.changeBounds(ctx, func(committer int, bounds *order.Bounds, b *storage.Batch) {
		survey.Finish(bounds, b, w.r.engine, committer)
	})
}

// changeBounds changes and stores the bounds of each committer in turn, between two of its batches.
func (w *FutureWatch) changeBounds(ctx context.Context, change func(committer int, bounds *order.Bounds, b *storage.Batch)) error {
	r := w.r
	for i := range r.committers {
		c := &r.committers[i]
		err := r.engine.Rewrite(ctx, i, func(b *storage.Batch) error {
			change(i, c.bounds, b)
			c.storeBound(b, r.views.committers[i].view)
			return nil
		})
		if err != nil {
			c.bounds.Lose()
			return fmt.Errorf("replica: store the bounds of timestamps: %w", err)
		}
	}
	return nil
}
