package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/client/groupsync"
	"github.com/dunlindb/dunlin/client/internal/batching"
	"github.com/dunlindb/dunlin/internal/process/conc"
)

const (
	handlerPauseMin = 250 * time.Millisecond
	handlerPauseMax = 30 * time.Second
	// handlerDelayMax limits a handler's own delay, which may come from a downstream that is wrong.
	handlerDelayMax = time.Hour
	// rereadAfter is how long a batch is retried from memory. An event that was deleted meanwhile must
	// not hold up its part for ever, nor come back as a dead letter.
	rereadAfter = 30 * time.Second

	// A handler is reported at the first sync after slowAfter, and then every slowEvery.
	slowAfter = 20 * time.Second
	slowEvery = time.Minute
	// commitAfter is the length of a batch that is committed at once. A crash before the next regular
	// sync would repeat all of its work.
	commitAfter = 5 * time.Second
)

var errBatchTimeout = errors.New("the batch has exceeded its timeout")

// attempt is one call of the handler.
type attempt struct {
	events   []Event
	began    time.Time
	reportAt time.Time // when the call is next reported as slow
}

func newAttempt(events []Event) *attempt {
	return &attempt{events: events, began: time.Now(), reportAt: time.Now().Add(slowAfter)}
}

func (a *attempt) String() string {
	first := &a.events[0]
	if len(a.events) == 1 {
		return fmt.Sprintf("event %s of stream %q", first.ID, first.Stream)
	}
	return fmt.Sprintf("the batch of %d events that begins with %s of stream %q", len(a.events), first.ID, first.Stream)
}

// deliver offers events to the handler until they are handled or dead-lettered. It returns false if
// the connection must end: the part is handed over, or the batch must be read again.
//
// A smaller batch is read again, and not cut from the events, so that it too ends at a cursor.
func (r *partReader) deliver(events []Event) bool {
	if !r.takeTurn() || r.wanted.Err() != nil {
		return false
	}
	r.midway = true
	read := time.Now()
	for r.owns() && len(events) <= r.sizer.Size() {
		if r.offer(events) {
			return true
		}
		pause := cmp.Or(r.delay, conc.Backoff(handlerPauseMin, handlerPauseMax, r.sizer.Retries()))
		if conc.Sleep(r.wanted, pause) != nil || time.Since(read) >= rereadAfter || !r.takeTurn() {
			return false
		}
	}
	return false
}

// offer calls the handler at most once, and reports whether the part may go past the events.
func (r *partReader) offer(events []Event) bool {
	r.delay = 0
	crashes := r.crashesOn(events)
	if r.sizer.Lethal(crashes) && r.passLethalEvent(newAttempt(events), crashes) {
		return true
	}
	// A suspect runs alone, so that it is not blamed for a crash by another part's event.
	if crashes > 0 && !r.takeAllTurns() {
		return false
	}
	if !r.beginTrial(events) {
		return false
	}
	a := newAttempt(events)
	if crashes > 0 {
		r.report(fmt.Errorf("%s is tried alone, because a worker has died while handling it", a))
	}
	timedOut, err := r.call(a)
	r.endTrial()
	if err != nil {
		return r.passFailure(a, err, timedOut)
	}
	took := time.Since(a.began)
	r.sizer.Succeeded(len(events), took)
	r.passed = passed{handled: true, recovered: r.heldAmong(events), urgent: took >= commitAfter}
	return true
}

func wishOf(err error) batching.Wish {
	switch {
	case errors.Is(err, ErrRetryLater):
		return batching.Later
	case errors.Is(err, ErrPark):
		return batching.Park
	}
	return batching.NoWish
}

// passFailure decides what follows a failed attempt, and reports whether the part may go past its event.
func (r *partReader) passFailure(a *attempt, err error, timedOut bool) bool {
	r.releaseTurn() // a bad event must not hold up the other parts
	if r.owned.Err() != nil || r.wanted.Err() != nil {
		// The stop or the handover may have caused the failure, so the events are not to blame.
		r.report(fmt.Errorf("%s has failed, and will come again: %w", a, err))
		return false
	}
	next := "will come again"
	wish := wishOf(err)
	switch r.sizer.Failed(len(a.events), a.events[0].ID+a.events[0].Stream, timedOut, wish) {
	case batching.Retry:
	case batching.Halve:
		next = fmt.Sprintf("will come again in batches of %d", r.sizer.Size())
	case batching.Split:
		next = "will be split to find the bad event"
	case batching.BadEvent:
		return r.passBadEvent(a, err, r.sizer.Failures())
	}
	reason := groupsync.StallFailing
	if wish == batching.Later {
		reason = groupsync.StallRetryLater
	}
	if asked, ok := errors.AsType[*retryAfterError](err); ok {
		r.delay = min(max(asked.delay, handlerPauseMin), handlerDelayMax)
		next += fmt.Sprintf(" after %s", r.delay)
	}
	r.stall(a, reason, next, err)
	return false
}

func (r *partReader) call(a *attempt) (timedOut bool, err error) {
	ctx := r.owned
	if limit := r.w.options.BatchTimeout; limit > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, limit, fmt.Errorf("%w of %s", errBatchTimeout, limit))
		defer cancel()
	}
	r.setRunning(a)
	defer r.setRunning(nil)
	commit := r.progress()
	// The handler may sort or filter its slice, which retries, reports and dead letters must not see.
	batch := Batch{Events: slices.Clone(a.events), Part: commit.Part, Token: commit.Token, Attempt: 1}
	if commit.Stall != nil {
		batch.Attempt += commit.Stall.Attempts
	}
	err = r.w.handle(ctx, batch)
	return errors.Is(context.Cause(ctx), errBatchTimeout), err
}

func (r *partReader) setRunning(a *attempt) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.running = a
}

// stall logs a failed attempt with what follows it, and keeps it for the next sync.
func (r *partReader) stall(a *attempt, reason, next string, err error) {
	attempts := r.noteStall(a, reason, err)
	r.report(fmt.Errorf("%s has failed (attempt %d), and %s: %w", a, attempts, next, err))
}

// noteStall continues the stall that the part has had since its cursor last moved, also under another owner.
func (r *partReader) noteStall(a *attempt, reason string, err error) (attempts int) {
	s := a.describe(reason)
	s.Error = cutError(err)
	r.mu.Lock()
	defer r.mu.Unlock()
	if earlier := r.commit.Stall; earlier != nil {
		s.Since = earlier.Since
		s.Attempts += earlier.Attempts
	}
	r.commit.Stall = s
	return s.Attempts
}

// describe is the stall that begins with this attempt.
func (a *attempt) describe(reason string) *groupsync.Stall {
	first := &a.events[0]
	return &groupsync.Stall{Reason: reason, Since: a.began.UTC(), Attempts: 1, Stream: first.Stream, ID: first.ID, Events: len(a.events)}
}

// slowCall returns the report of a handler that has been running for long; nil if none is due.
func (r *partReader) slowCall() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	a := r.running
	if a == nil || time.Now().Before(a.reportAt) {
		return nil
	}
	a.reportAt = time.Now().Add(slowEvery)
	if r.commit.Stall == nil {
		r.commit.Stall = a.describe(groupsync.StallRunning)
		r.commit.Stall.Attempts = 0 // none has failed yet
	}
	return fmt.Errorf("the handler has been running for %s on %s", time.Since(a.began).Round(time.Second), a)
}
