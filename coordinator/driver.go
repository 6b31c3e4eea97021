package coordinator

import (
	"context"
	"errors"
	"iter"
	"time"

	"github.com/dunlindb/dunlin/coordinator/internal/fanout"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/internal/process/watchdog"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// driver does the I/O of a fanout.Machine, with requests of type Q and responses of type A. It owns
// the goroutines, the hedge timer, and what is learned about the replicas' latencies.
//
// A driver belongs to one goroutine. Each request runs on another until it returns or ctx ends,
// even one to this node itself, so that a read can hedge when the local disk hangs. The exceptions
// are inline.go and fanoutSpec.startCall.
type driver[Q, A any] struct {
	execution
	fanoutSpec[Q, A]
	ctx     context.Context
	level   quorum.Level
	machine fanout.Machine

	calls    []*call[Q, A]  // by the ID of their request
	room     [3]*call[Q, A] // the memory of calls, while they are few
	first    call[Q, A]     // the memory of calls[0]
	finished chan *call[Q, A]
	timer    *time.Timer // runs from the last request; nil before the first, and in a broadcast
	delay    time.Duration
	stale    staleCatalog
	watched  watchdog.Call // the first call, if that is inline; without a Standby it is not
}

// fanoutSpec says how a driver asks.
type fanoutSpec[Q, A any] struct {
	fanout.Config
	// build makes a request, on the driver's goroutine. send calls a node with it, on another.
	build func(fanout.Request) Q
	send  func(ctx context.Context, to ring.NodeID, request *Q) (A, error)
	// startCall, unless it is nil, replaces send for other nodes, and needs no goroutine. See Env.StartRead.
	startCall func(to ring.NodeID, request *Q, deadline time.Time, done func(A, error)) (abandon func())
	// many marks the requests of ReadMany, which have a hedge delay of their own.
	many bool
	// hedgeDelay is for requests whose work varies so much that their latencies say nothing about
	// replicas. 0: the delay is the recent p99 of the operation on the table.
	hedgeDelay time.Duration
	// ownLimit says that replicas limit these requests apart from others. One that refuses them as
	// overloaded is not avoided for it: that would send all reads to farther replicas.
	ownLimit bool
	// endOnStale ends the attempt once one replica has a newer catalog, without waiting for staleCheck.
	endOnStale bool
	// latest is told the state of the replicas before each wait, and at the end. It may be nil.
	latest *latestRound
}

// call is one request and its outcome.
type call[Q, A any] struct {
	fanout.Request
	to      ring.NodeID
	request Q
	sent    time.Time
	abandon func() // of a call that fanoutSpec.startCall has sent
	done    bool   // the driver has received it, and may read the fields below

	response A
	err      error
	latency  time.Duration
}

// newDriver chooses the replicas, and sends nothing yet. The caller must call stop. ctx must have a
// deadline; requests that are in flight at stop go on until it ends.
func newDriver[Q, A any](ctx context.Context, e execution, t target, spec fanoutSpec[Q, A]) (*driver[Q, A], error) {
	d := new(driver[Q, A])
	if err := d.init(ctx, e, &t, spec); err != nil {
		return nil, err
	}
	return d, nil
}

// init is newDriver for a zero driver.
func (d *driver[Q, A]) init(ctx context.Context, e execution, t *target, spec fanoutSpec[Q, A]) error {
	sets, err := e.replicaSets(t)
	if err != nil {
		return err
	}
	d.execution, d.fanoutSpec, d.ctx = e, spec, ctx
	d.level = t.level
	d.machine.Init(spec.Config, sets)
	d.calls = d.room[:0]
	d.delay = spec.hedgeDelay
	if d.delay == 0 {
		d.delay = e.c.latencies.Hedge(d.operation())
	}
	return nil
}

func (d *driver[Q, A]) operation() operation {
	return operation{Table: d.table.ID, Op: d.op, Many: d.many}
}

// wait returns when every replica set has its quorum, or the error of next. If inspect is not nil it
// sees each response, and may reject it.
func (d *driver[Q, A]) wait(inspect func(*call[Q, A])) error {
	for !d.machine.Done() {
		c, err := d.next()
		if err != nil {
			return err
		}
		if inspect != nil {
			inspect(c)
		}
	}
	return nil
}

// next sends what is needed, and returns the next response. The error says why the quorum
// cannot be reached, or not in time, or that the attempt is to be repeated by a newer catalog.
func (d *driver[Q, A]) next() (*call[Q, A], error) {
	for timedOut := false; ; {
		if err := d.machine.Err(timedOut, d.op == opWrite, d.table.ID); err != nil {
			return nil, d.stale.wrap(quorum.WithReceipt(err, d.receipt(d.machine.Slowest())))
		}
		requests := d.machine.Plan()
		if d.beginInline(requests) {
			c, err := d.runInline(requests[0])
			if err != nil || d.receive(c) {
				return c, err
			}
			timedOut = d.ctx.Err() != nil
			continue
		}
		d.dispatch(requests)
		d.publish()
		var hedge <-chan time.Time
		if d.timer != nil {
			hedge = d.timer.C
		}
		select {
		case c := <-d.finished:
			if d.receive(c) {
				return c, nil
			}
			timedOut = d.ctx.Err() != nil || d.endOnStale && d.stale.version > 0
		case <-d.staleCheck():
			timedOut = d.c.caughtUp(d.view, d.stale)
		case <-hedge:
			d.machine.Hedge()
		case <-d.ctx.Done():
			timedOut = true
		}
	}
}

// staleInterval is how long the other replicas get after a stale refusal, and between two checks.
const staleInterval = 50 * time.Millisecond

// staleCheck fires when it is time to look for the newer catalog that a replica has asked for. After
// that refusal the quorum may depend on a replica that has just died, and waiting until the deadline
// would leave no time for the retry.
func (d *driver[Q, A]) staleCheck() <-chan time.Time {
	if d.stale.version == 0 {
		return nil
	}
	return time.After(staleInterval)
}

// dispatch sends requests, and gives them the hedge delay.
func (d *driver[Q, A]) dispatch(requests []fanout.Request) {
	if len(requests) == 0 {
		return
	}
	switch {
	case d.Broadcast: // there is nobody else to ask
	case d.timer == nil:
		d.timer = time.NewTimer(d.delay)
	default:
		d.timer.Reset(d.delay)
	}
	if d.finished == nil {
		d.finished = make(chan *call[Q, A], len(requests))
	}
	now := time.Now()
	for _, r := range requests {
		if r.Reason != fanout.Needed {
			d.c.metrics.hedges.WithLabelValues(opNames[d.op], string(r.Reason)).Inc()
		}
		c := d.newCall(r, now)
		if d.startCall != nil && c.to != d.c.env.Self {
			d.startRemote(c)
			continue
		}
		d.c.admission.BeginTask()
		d.c.workers.Go(func() { d.run(c) })
	}
}

// startRemote sends a call whose outcome comes straight from the connection's receiver, which must not block.
func (d *driver[Q, A]) startRemote(c *call[Q, A]) {
	deadline, _ := d.ctx.Deadline()
	c.abandon = d.startCall(c.to, &c.request, deadline, func(response A, err error) {
		c.response, c.err, c.latency = response, err, time.Since(c.sent)
		if !d.tryFinish(c) {
			go d.finish(c) // it ends with ctx
		}
	})
}

func (d *driver[Q, A]) newCall(r fanout.Request, now time.Time) *call[Q, A] {
	c := &d.first
	if len(d.calls) > 0 {
		c = new(call[Q, A])
	}
	c.Request, c.to, c.request, c.sent = r, d.nodeID(r.Node), d.build(r), now
	d.calls = append(d.calls, c)
	return c
}

func (d *driver[Q, A]) nodeID(member uint16) ring.NodeID { return d.view.Ring.Member(member).ID }

// execute makes a call, and waits for its outcome.
func (d *driver[Q, A]) execute(c *call[Q, A]) {
	c.err = d.c.env.Panics.Do(panics.Coordinator, func() (err error) {
		c.response, err = d.send(d.ctx, c.to, &c.request)
		return err
	})
	c.latency = time.Since(c.sent)
}

// run executes a call, on a goroutine of its own.
func (d *driver[Q, A]) run(c *call[Q, A]) {
	defer d.c.admission.EndTask()
	d.execute(c)
	if !d.tryFinish(c) {
		d.finish(c)
	}
}

// tryFinish is finish without a wait. There is almost always room, and it is much cheaper.
func (d *driver[Q, A]) tryFinish(c *call[Q, A]) bool {
	select {
	case d.finished <- c:
		return true
	default:
		return false
	}
}

// finish passes a call that has ended to the driver's goroutine.
func (d *driver[Q, A]) finish(c *call[Q, A]) {
	select {
	case d.finished <- c:
	case <-d.ctx.Done(): // the driver has stopped, with more calls in flight than it first sent
	}
}

// receive tells the machine how a call has ended, and reports whether it has a response that counts.
func (d *driver[Q, A]) receive(c *call[Q, A]) bool {
	if c.err != nil && d.ctx.Err() != nil {
		return false // the deadline is no fault of the replica, which counts as still in flight
	}
	c.done = true
	now := c.sent.Add(c.latency)
	if c.err != nil {
		v := verdictOf(c.err)
		if !d.ownLimit || v.Code != wire.Overloaded {
			d.c.latencies.Refused(c.to, now)
		}
		d.reject(c, v)
		return false
	}
	switch inline := d.finished == nil; {
	case inline && c.latency > d.delay: // a hedge would have won, so a slow disk must not raise the delay
		d.c.latencies.Lost(c.to, d.operation(), c.latency, d.delay, now)
	case d.hedgeDelay == 0 && !d.Broadcast:
		d.c.latencies.Observe(c.to, d.operation(), c.latency, now)
	}
	return d.machine.Ack(c.ID)
}

// reject counts a call as failed, even if it has a response: one that is a refusal, or makes no sense.
func (d *driver[Q, A]) reject(c *call[Q, A], v wire.Verdict) {
	c.err = v.Err()
	d.stale.note(c.to, v)
	v.Detail = describe(c.to, v)
	d.machine.Fail(c.ID, token.AllRanges(), v)
}

// rejectUnreadable counts a response as failed for the ranges that its replica could not read.
func (d *driver[Q, A]) rejectUnreadable(c *call[Q, A], ranges token.Set, detail string) {
	if ranges.Empty() {
		return
	}
	v := wire.Verdict{Code: wire.Quarantined, Detail: detail}
	v.Detail = describe(c.to, v)
	d.machine.Fail(c.ID, ranges, v)
}

// responses are the calls that have succeeded so far, in the order in which they were sent.
func (d *driver[Q, A]) responses() iter.Seq[*call[Q, A]] {
	return func(yield func(*call[Q, A]) bool) {
		for _, c := range d.calls {
			if c.done && c.err == nil && !yield(c) {
				return
			}
		}
	}
}

// stop lets later requests prefer other replicas to those that this one has waited for in vain.
func (d *driver[Q, A]) stop() {
	d.publish()
	d.trace()
	if d.timer == nil {
		return
	}
	d.timer.Stop()
	for _, c := range d.calls {
		if c.done {
			continue
		}
		if c.abandon != nil {
			c.abandon()
		}
		now := time.Now()
		if waited := now.Sub(c.sent); d.hedgeDelay == 0 {
			d.c.latencies.Lost(c.to, d.operation(), waited, d.delay, now)
		} else if waited >= d.delay {
			d.c.latencies.Refused(c.to, now)
		}
	}
}

// verdictOf returns the verdict behind an error of Peers, which may be nil.
func verdictOf(err error) wire.Verdict {
	e, isVerdict := errors.AsType[*wire.Error](err)
	switch {
	case err == nil:
		return wire.Verdict{}
	case isVerdict:
		return e.Verdict
	case errors.Is(err, context.DeadlineExceeded):
		return wire.Verdict{Code: wire.Timeout}
	}
	return wire.VerdictFor(wire.Failed, err)
}
