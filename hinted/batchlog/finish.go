package batchlog

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/conc"
	"github.com/dunlindb/dunlin/storage"
)

// Grace is how long after its deadline a batch is left to its coordinator, and how often Step is
// to be called. Nothing depends on it but work: a batch may be written twice.
const Grace = time.Second

const (
	pauseMax = 8 * time.Second // between two tries at a batch
	atOnce   = 32              // batches that are being finished
)

// Step finishes the batches that are due. It always reports idle: those that fail are
// due again later.
func (l *Log) Step(ctx context.Context) (idle bool, err error) {
	var failure error
	for due := l.due(time.Now()); len(due) > 0 && ctx.Err() == nil; {
		errs := make([]error, together(due, l.cfg.BufferBytes))
		var running sync.WaitGroup
		for i, b := range due[:len(errs)] {
			running.Go(func() { errs[i] = l.try(ctx, b) })
		}
		running.Wait()
		due, failure = due[len(errs):], cmp.Or(failure, cmp.Or(errs...))
	}
	if failure != nil && ctx.Err() == nil {
		l.env.Logger.Warn("cannot replay logged batches yet", "held", l.Held(), "error", failure)
	}
	return true, nil
}

// due lists the batches to be finished, those first that have waited longest.
func (l *Log) due(now time.Time) (due []*batch) {
	l.mu.Lock()
	for _, b := range l.held {
		if b.state == stored && !b.due.After(now) {
			due = append(due, b)
		}
	}
	l.mu.Unlock()
	slices.SortFunc(due, func(a, b *batch) int { return cmp.Or(a.due.Compare(b.due), cmp.Compare(a.id, b.id)) })
	return due
}

// together counts the first batches that fit so many bytes, but at least one.
func together(batches []*batch, room int) (n int) {
	for ; n < min(len(batches), atOnce); n++ {
		if room -= batches[n].bytes; room < 0 {
			break
		}
	}
	return max(n, 1)
}

// try finishes a batch. The error is why it stays.
func (l *Log) try(ctx context.Context, b *batch) error {
	err := l.finish(ctx, b)
	switch {
	case err == nil:
		l.end(b.name, finished)
	case hopeless(err):
		l.env.Logger.Error("cannot replay a logged batch here; leaving it to the other batchlog replica", "born", b.born.Time(), "error", err)
		l.end(b.name, givenUp)
	default:
		l.metrics.failures.Inc()
		b.due = time.Now().Add(conc.Backoff(Grace, pauseMax, b.failures))
		b.failures++
		return err
	}
	return nil
}

func (l *Log) finish(ctx context.Context, b *batch) error {
	value, err := l.get(b.key())
	if err != nil || value == nil { // it was forgotten just now
		return err
	}
	g, err := wire.DecodeGroup(value)
	if err != nil {
		return err
	}
	return l.env.Finish(ctx, &g)
}

// hopeless reports whether a batch would fail for ever, and keep all deletions from being purged.
func hopeless(err error) bool {
	if refused, ok := errors.AsType[*wire.Error](err); ok {
		return refused.Verdict.Code == wire.Fenced
	}
	return errors.Is(err, storage.ErrCorrupt) || errors.Is(err, wire.ErrPayload) || errors.Is(err, record.ErrCorrupt)
}
