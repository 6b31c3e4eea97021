package client

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/dunlindb/dunlin/client/groupsync"
	"github.com/dunlindb/dunlin/client/internal/batching"
	"github.com/dunlindb/dunlin/internal/process/conc"
)

var (
	errRevoked    = errors.New("the part was reassigned, or its cursor was moved")
	errLeaseEnded = errors.New("the lease has ended before it could be renewed")
)

// partReader tails one part under one token, and passes its events to the handler.
type partReader struct {
	w       *worker
	options TailOptions

	// owned ends when the part is lost, which interrupts the handler.
	owned context.Context
	abort context.CancelCauseFunc
	// wanted ends before that in an orderly handover: the reader then stops at a watermark.
	wanted context.Context
	finish context.CancelFunc
	// synced is signalled after each sync that has renewed the part.
	synced chan struct{}

	// Only the reader's goroutine uses these.
	permits int64 // of w.turns, which the reader holds
	midway  bool  // the handler has had events that no watermark covers yet
	sizer   *batching.Sizer
	passed  passed
	delay   time.Duration // that the handler has asked for at its last call; 0: none

	mu sync.Mutex // guards the fields below
	// commit is what the next sync sends. With Release, the reader has ended and the cursor is final.
	// Its Stall, DeadLetters and Trial are replaced, never changed.
	commit groupsync.Commit
	// Each commitNow has a number. These are the last that was made, sent, and confirmed by a response.
	made, sent, confirmed int

	grant      groupsync.Grant // of the last response
	running    *attempt        // nil: the handler is not running
	validUntil time.Time
	expiry     *time.Timer
}

// passed says how the reader has got past the last batch, until the next watermark commits that.
type passed struct {
	handled   bool   // by the handler
	letter    string // or by the dead letter with this key
	recovered string // the key of the held event, if the handler has taken that event
	urgent    bool   // the commit should not wait for the next regular sync
}

func newPartReader(wanted, working context.Context, w *worker, group *groupsync.Response, grant groupsync.Grant) *partReader {
	r := &partReader{
		w:       w,
		options: TailOptions{Prefix: group.Prefix, Type: group.Type, Level: group.Level, Part: fmt.Sprintf("%d/%d", grant.Part, group.Of)},
		commit:  groupsync.Commit{Part: grant.Part, Token: grant.Token, After: grant.After, Stall: grant.Stall, DeadLetters: grant.DeadLetters},
		synced:  make(chan struct{}, 1),
		sizer:   batching.NewSizer(batching.Policy{Size: w.options.BatchSize, Timeout: w.options.BatchTimeout, Attempts: w.options.Attempts}),
	}
	if grant.Crash != nil {
		r.sizer.Crashed(grant.Crash.Events)
	}
	r.owned, r.abort = context.WithCancelCause(working)
	r.wanted, r.finish = context.WithCancel(wanted)
	context.AfterFunc(r.owned, r.finish)
	r.expiry = time.AfterFunc(fromSeconds(group.ValidSeconds), func() { r.abort(errLeaseEnded) })
	return r
}

func (r *partReader) renew(grant groupsync.Grant, validUntil time.Time) {
	if grant.GiveUp {
		r.finish()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.validUntil = validUntil
	r.expiry.Reset(time.Until(validUntil))
	r.grant = grant
}

func (r *partReader) granted() groupsync.Grant {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.grant
}

// owns looks at the clock, because after a pause of the process the reader may run before the timer.
func (r *partReader) owns() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !time.Now().Before(r.validUntil) {
		r.abort(errLeaseEnded)
	}
	return r.owned.Err() == nil
}

func (r *partReader) progress() groupsync.Commit {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.commit
}

// advance changes the cursor and the dead letters together: see step 3 in consume_deadletter.go.
func (r *partReader) advance(after string) {
	last := r.passed
	r.passed = passed{}
	r.mu.Lock()
	defer r.mu.Unlock()
	if after != r.commit.After {
		r.commit.Stall = nil
	}
	r.commit.After = after
	switch {
	case last.letter != "":
		r.commit.DeadLetters = r.commit.DeadLetters.Appended(last.letter)
	case last.handled:
		r.commit.DeadLetters = r.commit.DeadLetters.Handled()
	}
	if last.recovered != "" {
		r.commit.Recovered = last.recovered
	}
	if last.urgent {
		conc.Signal(r.w.wake)
	}
}

func (r *partReader) report(err error) { r.w.report(fmt.Errorf("part %s: %w", r.options.Part, err)) }

// run retries every failure of a tail. If the user has lost access, the next sync ends the worker.
func (r *partReader) run() {
	defer r.end()
	for failures := 0; r.wanted.Err() == nil && r.owns(); failures++ {
		before := r.progress().After
		step := r.sizer.Size()
		err := r.tail(step)
		if err != nil {
			r.report(err)
		}
		if r.progress().After != before {
			failures = 0
		}
		if err == nil && r.sizer.Size() != step {
			failures = 0
			continue
		}
		_ = r.w.c.pause(r.wanted, failures, retryAfter(err)) // the loop's condition sees the error
	}
	if cause := context.Cause(r.owned); cause == errRevoked || cause == errLeaseEnded {
		r.report(cause)
	}
}

func (r *partReader) end() {
	r.abort(nil)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.expiry.Stop()
	r.commit.Release = true
	conc.Signal(r.w.wake)
}

// tail reads from one node, until that fails or the reader needs another step. It drops the events
// after the last watermark: the next tail has them again.
func (r *partReader) tail(step int) error {
	options := r.options
	options.After = r.progress().After
	g := newGatherer(r.w, step)
	ctx, disconnect := context.WithCancel(r.owned)
	var reading sync.WaitGroup
	defer reading.Wait()
	defer disconnect()
	reading.Go(func() { g.read(ctx, options) })

	r.midway = false
	err := r.follow(g)
	r.releaseTurn()
	if r.midway && errors.Is(context.Cause(r.owned), errStopTimeout) {
		r.w.interrupted.Store(true)
	}
	return err
}

// follow delivers the pieces of one connection.
func (r *partReader) follow(g *gatherer) error {
	for r.wanted.Err() == nil && r.sizer.Size() == g.step {
		select {
		case <-r.wanted.Done():
			return nil
		case p, open := <-g.ready:
			if !open {
				return g.err
			}
			if !r.take(p) {
				return nil
			}
		}
	}
	return nil
}

// take delivers a piece and moves the cursor past it. It reports whether the connection can go on.
func (r *partReader) take(p piece) bool {
	if len(p.events) > 0 && !r.deliver(p.events) {
		return false
	}
	r.advance(p.after)
	r.midway = false
	r.releaseTurn()
	return true
}

// takeTurn waits for a permit of Parallel, and gives up at a handover. The reader keeps the turn
// up to its next watermark, so that a stop need not wait for the batches of other parts.
func (r *partReader) takeTurn() bool { return r.permits > 0 || r.acquire(1) }

// takeAllTurns waits until no other handler of the worker runs.
func (r *partReader) takeAllTurns() bool {
	r.releaseTurn() // two readers that each kept a permit would wait for each other
	return r.acquire(r.w.permits)
}

func (r *partReader) acquire(permits int64) bool {
	if r.w.turns.Acquire(r.wanted, permits) != nil {
		return false
	}
	r.permits = permits
	return true
}

func (r *partReader) releaseTurn() {
	r.w.turns.Release(r.permits)
	r.permits = 0
}
