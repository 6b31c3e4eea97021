package client

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"math"
	"net/http"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/dunlindb/dunlin/client/groupsync"
	"github.com/dunlindb/dunlin/internal/process/conc"
)

// Batch is events of one part of a consumer group, in the tail's order: at least one, and up to
// ConsumeOptions.BatchSize or about 4 MiB.
type Batch struct {
	Events []Event
	Part   int // from 1
	// Token is a fencing token: a later owner of the part has a higher one.
	Token int64
	// Attempt is 1, plus the failures and crashes of any worker since the part's cursor last moved.
	Attempt int
}

// A handler gives a verdict by wrapping one of these errors, as in fmt.Errorf("%w: %w", ErrRetryLater, err).
var (
	// ErrRetryLater says that no event is to blame, as in an outage of the handler's database. The batch
	// comes again, and none of its events becomes a dead letter. It overrules ErrPark.
	ErrRetryLater = errors.New("retry later")
	// ErrPark says that an event of the batch will never succeed. The batch is split at once, and an event
	// that gets this verdict alone becomes a dead letter without more attempts, within DeadLetterLimit.
	ErrPark = errors.New("park the event")
)

// RetryAfter returns the verdict ErrRetryLater with a delay, such as that of a downstream's Retry-After.
// The worker waits for the delay, from 0.25 s to an hour, in place of its back-off. If the part passes to
// another worker meanwhile, that worker does not wait. cause may be nil.
func RetryAfter(delay time.Duration, cause error) error {
	return &retryAfterError{delay: delay, cause: cause}
}

type retryAfterError struct {
	delay time.Duration
	cause error
}

func (e *retryAfterError) Error() string {
	if e.cause == nil {
		return fmt.Sprintf("retry after %s", e.delay)
	}
	return fmt.Sprintf("retry after %s: %v", e.delay, e.cause)
}

func (e *retryAfterError) Is(target error) bool { return target == ErrRetryLater }

func (e *retryAfterError) Unwrap() error { return e.cause }

const (
	leaveTimeout = 10 * time.Second
	// abortTimeout is how long the last commit waits for interrupted handlers.
	abortTimeout = 3 * time.Second
)

var errStopTimeout = errors.New("the stop timeout has interrupted a batch, so some events will be handled again")

// Consume runs a worker of a consumer group. Each part that the worker owns has a goroutine that
// calls handle with one batch after another. A batch is committed after handle has returned nil.
// After an error, handle gets the events again, with back-off, and its part waits. The options say
// how a batch that keeps failing is split, and its bad event set aside. The handler's context ends
// when the worker loses the part, and at BatchTimeout.
//
// When ctx ends, Consume lets the handlers finish, commits, hands the parts over, and returns nil if
// the commit has succeeded. It returns an error if StopTimeout interrupts a batch, its first request
// fails, the group is dropped, or the user loses access. It waits out all other failures. No handler
// runs after it has returned.
func (c *Client) Consume(ctx context.Context, group string, o ConsumeOptions, handle func(context.Context, Batch) error) error {
	if err := o.validate(); err != nil {
		return err
	}
	o.setDefaults()
	host, _ := os.Hostname() // the suffix alone identifies the worker
	w := &worker{
		c: c, group: group, handle: handle, options: o,
		id:          cmp.Or(o.Worker, host) + "/" + rand.Text()[:10],
		syncTimeout: c.cfg.Timeout,
		parts:       map[int]*partReader{},
		wake:        make(chan struct{}, 1),
	}
	w.permits = int64(cmp.Or(o.Parallel, math.MaxInt32))
	w.turns = semaphore.NewWeighted(w.permits)
	// Handlers and syncs outlive ctx: a batch that was broken off would be handled twice.
	working, abort := context.WithCancelCause(context.WithoutCancel(ctx))
	defer w.running.Wait()
	defer abort(nil)
	w.running.Go(func() {
		_ = conc.SleepOrWake(working, conc.Forever, ctx.Done()) // both sleeps fail only after an abort
		conc.Signal(w.wake)
		_ = conc.Sleep(working, o.StopTimeout)
		abort(errStopTimeout)
	})
	if o.DeadLetter != "" {
		w.running.Go(func() { w.checkDeadLetterRight(working) })
	}
	if err := w.run(ctx, working); err != nil {
		return err
	}
	w.awaitReaders(ctx)
	err := w.leave(ctx)
	if w.reading() || w.interrupted.Load() {
		return errors.Join(fmt.Errorf("client: %w", errStopTimeout), err)
	}
	return err
}

var errOldCluster = errors.New("client: the cluster is older than 0.7, or has not finished its upgrade: upgrade all nodes before the clients")

// worker is one call of Consume.
type worker struct {
	c         *Client
	group, id string
	handle    func(context.Context, Batch) error
	options   ConsumeOptions
	wake      chan struct{} // a reader has ended or has an urgent commit, or the worker is to stop
	running   sync.WaitGroup

	turns   *semaphore.Weighted // a handler takes one permit, or all permits if it must run alone
	permits int64               // of turns

	interrupted atomic.Bool // StopTimeout has ended a reader between a batch and its watermark

	// Only the goroutine of Consume uses these.
	seq          int64
	syncTimeout  time.Duration // of one attempt
	parts        map[int]*partReader
	validSeconds float64  // of the last response; 0 before the first
	warnings     []string // of the last response

	reporting sync.Mutex // serializes the calls of OnError
}

func (w *worker) report(err error) {
	if w.options.OnError == nil {
		return
	}
	w.reporting.Lock()
	defer w.reporting.Unlock()
	w.options.OnError(err)
}

// run syncs until wanted has ended and all readers have finished, or until working ends.
func (w *worker) run(wanted, working context.Context) error {
	for working.Err() == nil && (wanted.Err() == nil || w.reading()) {
		w.reportSlowCalls()
		commits := w.commits()
		response, sent, err := w.sync(working, groupsync.Request{Parts: commits, Stopping: wanted.Err() != nil})
		pause := w.c.cfg.PauseMax
		switch {
		case err == nil:
			validUntil := sent.Add(fromSeconds(response.ValidSeconds))
			w.validSeconds = response.ValidSeconds
			w.reportWarnings(response.Warnings)
			w.reconcile(commits, &response, validUntil)
			w.startReaders(wanted, working, &response, validUntil)
			// A node that hangs must leave time to renew the lease at another.
			w.syncTimeout = min(w.c.cfg.Timeout, fromSeconds(response.ValidSeconds)/3)
			pause = time.Until(sent.Add(fromSeconds(response.SyncSeconds)))
		case w.seq == 1, rejected(err):
			return err
		default:
			w.report(fmt.Errorf("cannot commit or renew the lease: %w", err))
		}
		if wanted.Err() == nil || w.reading() {
			_ = conc.SleepOrWake(working, pause, w.wake) // the loop's condition sees the error
		}
	}
	return nil
}

func (w *worker) reportSlowCalls() {
	for _, r := range w.parts {
		if err := r.slowCall(); err != nil {
			r.report(err)
		}
	}
}

// reportWarnings reports each warning once for as long as it holds.
func (w *worker) reportWarnings(warnings []string) {
	for _, warning := range warnings {
		if !slices.Contains(w.warnings, warning) {
			w.report(errors.New(warning))
		}
	}
	w.warnings = warnings
}

func fromSeconds(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }

func (w *worker) reading() bool {
	for _, r := range w.parts {
		if !r.progress().Release {
			return true
		}
	}
	return false
}

func (w *worker) commits() (all []groupsync.Commit) {
	for _, r := range w.parts {
		all = append(all, r.nextCommit())
	}
	return all
}

// sync also returns when the last attempt was sent.
func (w *worker) sync(ctx context.Context, body groupsync.Request) (response groupsync.Response, sent time.Time, err error) {
	w.seq++
	body.Worker = w.id
	body.Seq = w.seq
	body.ValidSeconds = w.validSeconds
	// The first request has only what every release accepts, so that an older cluster gets as far as errOldCluster.
	if o := &w.options; w.validSeconds > 0 {
		body.DeadLetter = &o.DeadLetter
		if o.DeadLetter != "" {
			body.Budget = &groupsync.Budget{Letters: o.DeadLetterLimit, PeriodSeconds: int(math.Ceil(o.DeadLetterPeriod.Seconds()))}
		}
	}
	r := &request{method: http.MethodPost, path: "/sync"}
	r.limit = func(ctx context.Context) (context.Context, context.CancelFunc) {
		sent = time.Now()
		return context.WithTimeout(ctx, w.syncTimeout)
	}
	response, err = parsed[groupsync.Response](w.c.doGroup(ctx, r, w.group, body))
	if err == nil && response.ValidSeconds <= 0 {
		err = errForeignSuccess
	} else if err == nil && !response.CountsDeadLetters {
		err = errOldCluster
	}
	return response, sent, err
}

// reconcile applies a response to the readers whose commits were sent. A reader that has lost its
// part stays in w.parts until it has ended, so that two handlers never run for one part.
func (w *worker) reconcile(sent []groupsync.Commit, response *groupsync.Response, validUntil time.Time) {
	for _, commit := range sent {
		r := w.parts[commit.Part]
		i := slices.IndexFunc(response.Parts, func(g groupsync.Grant) bool { return g.Part == commit.Part && g.Token == commit.Token })
		switch {
		case commit.Release:
			delete(w.parts, commit.Part)
		case i < 0:
			r.abort(errRevoked)
		default:
			r.renew(response.Parts[i], validUntil)
			r.confirm(&commit)
		}
	}
}

// startReaders starts a reader for each granted part that has none.
func (w *worker) startReaders(wanted, working context.Context, response *groupsync.Response, validUntil time.Time) {
	for _, grant := range response.Parts {
		if w.parts[grant.Part] != nil || wanted.Err() != nil {
			continue
		}
		r := newPartReader(wanted, working, w, response, grant)
		r.renew(grant, validUntil)
		w.parts[grant.Part] = r
		w.running.Go(r.run)
	}
}

// awaitReaders gives the handlers that StopTimeout has interrupted some time to return.
func (w *worker) awaitReaders(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abortTimeout)
	defer cancel()
	for w.reading() && ctx.Err() == nil {
		_ = conc.SleepOrWake(ctx, conc.Forever, w.wake) // the loop's condition sees the error
	}
}

// leave makes the last commit. A part whose handler still runs is kept until the lease ends.
func (w *worker) leave(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), leaveTimeout)
	defer cancel()
	ended := !w.reading() // before the cursors are read, so that they are final
	if _, _, err := w.sync(ctx, groupsync.Request{Parts: w.commits(), Stopping: true, Leave: ended}); err != nil {
		return fmt.Errorf("client: the last commit has failed, so some events may be handled again: %w", err)
	}
	return nil
}
