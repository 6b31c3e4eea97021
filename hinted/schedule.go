package hinted

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/process/conc"
	"github.com/dunlindb/dunlin/ring"
)

// schedule starts replays, and drops what is too old, until ctx ends; then it waits
// for the replays. While nothing is kept it has no timer.
func (h *Handoff) schedule(ctx context.Context) {
	defer h.replays.Wait()
	for ctx.Err() == nil {
		pause := h.tick(ctx, time.Now())
		_ = conc.SleepOrWake(ctx, cmp.Or(pause, conc.Forever), h.wake)
	}
}

// tick starts the replays that are due, and returns when to look again; 0: when
// woken.
func (h *Handoff) tick(ctx context.Context, now time.Time) time.Duration {
	if err := h.evict(); err != nil {
		h.env.Logger.Error("cannot evict hints", "error", err)
	}
	view := h.env.View()
	waiting, pause := h.waiting(now)
	if view != nil {
		if err := h.forgetTables(view); err != nil {
			h.env.Logger.Error("cannot delete hints for dropped tables", "error", err)
		}
		for _, q := range waiting {
			if err := h.consider(ctx, now, view, q); err != nil {
				h.env.Logger.Error("cannot delete hints for a node that has left", "target", q.id.target, "error", err)
			}
		}
		h.mu.Lock()
		h.prune(func(id ring.NodeID) bool { _, ok := view.Ring.Index(id); return ok })
		h.mu.Unlock()
	}
	h.tell(now)
	return pause
}

// waiting lists the queues that have hints and are not replayed, and says when to
// look again.
func (h *Handoff) waiting(now time.Time) (queues []*queue, pause time.Duration) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, q := range h.order {
		if len(q.segments) == 0 {
			continue
		}
		if pause == 0 {
			pause = h.cfg.Poll
		}
		if !q.running && q.head() != nil {
			queues = append(queues, q)
			if until := q.notBefore.Sub(now); until > 0 {
				pause = min(pause, until)
			}
		}
	}
	if len(h.losses.log) > 0 && pause == 0 {
		pause = lossEvery
	}
	return queues, pause
}

// consider starts a queue's replay if its target is there and no pause is in the way.
func (h *Handoff) consider(ctx context.Context, now time.Time, view *schema.View, q *queue) error {
	_, member := view.Ring.Index(q.id.target)
	if !member && q.id.class == Plain {
		return h.abandon(q)
	}
	alive := h.reachable(view, q.id)
	h.mu.Lock()
	if alive && !q.alive { // it is back: what stopped an earlier replay is over
		q.notBefore, q.failures = time.Time{}, 0
	}
	q.alive = alive
	start := alive && !now.Before(q.notBefore)
	q.running = start
	h.mu.Unlock()
	if start {
		r := &replay{h: h, q: q, chunk: newChunk(), limit: h.cfg.ReplayBytes}
		h.replays.Go(func() { r.run(ctx) })
	}
	return nil
}

// began notes that a replay begins.
func (r *replay) began() {
	h, q := r.h, r.q
	h.mu.Lock()
	hints, bytes := q.hints, q.bytes
	q.progress.begin(time.Now())
	h.mu.Unlock()
	h.env.Logger.Info("hint replay started", "target", q.id.target, "class", q.id.class.String(), "hints", hints, "bytes", bytes)
}

// ended notes why a replay stopped, and when the next may begin.
func (r *replay) ended(start time.Time, err error) {
	h, q := r.h, r.q
	now := time.Now()
	h.mu.Lock()
	q.running = false
	q.progress.end()
	again := len(q.segments) > 0
	switch {
	case err == nil || errors.Is(err, errAway):
		q.notBefore, q.failures = time.Time{}, 0
		q.alive = err == nil
	default:
		q.notBefore = now.Add(conc.Backoff(h.cfg.BackoffMin, h.cfg.BackoffMax, q.failures))
		q.failures++
		again = false
		q.progress.err = err
	}
	left := q.hints
	h.mu.Unlock()
	if again && err == nil {
		h.Wake()
	}
	args := []any{"target", q.id.target, "class", q.id.class.String(), "hints", r.sent.hints, "rows", r.sent.rows,
		"bytes", r.sent.bytes, "took", now.Sub(start), "left", left}
	if err != nil {
		args = append(args, "stopped_by", err)
	}
	h.env.Logger.Info("hint replay ended", args...)
}

// progressed notes what a chunk has done.
func (r *replay) progressed(done tally) {
	h, q := r.h, r.q
	h.mu.Lock()
	defer h.mu.Unlock()
	q.failures = 0
	q.progress.add(done, time.Now())
}
