package transport

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dunlindb/dunlin/internal/peer/transport/slot"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/conc"
)

// caller is who hears how a request ended: a Sink with its tag, or a waiting call.
type caller struct {
	sink wire.Sink
	call *call
	tag  uint32
	// entries is the copy that a group on the local short cut lives in.
	entries *[]byte
}

// call is a query that waits for its answer.
type call struct {
	done    chan struct{} // closed when verdict and answer are set
	then    func()        // unless nil, is called in place of closing done, and must not block
	verdict wire.Verdict
	payload []byte // of an answer item; belongs to the call
}

// outcome is an answered request and who is to hear of it: nobody, if it was
// overdue.
type outcome struct {
	caller
	verdict wire.Verdict
	payload []byte
	kind    wire.Kind
	latency int64 // ns
}

// tell passes the outcome on. It is called without any lock.
func (o caller) tell(v wire.Verdict, payload []byte) {
	switch {
	case o.call != nil:
		o.call.verdict, o.call.payload = v, payload
		if o.call.then != nil {
			o.call.then()
			return
		}
		close(o.call.done)
	case o.sink != nil:
		o.sink.Done(o.tag, v)
	}
}

// The verdicts that are given without asking anybody.
var (
	verdictNotConnected = wire.Verdict{Code: wire.Unreachable, Detail: "not connected"}
	verdictClosing      = wire.Verdict{Code: wire.Unreachable, Detail: "this node is stopping, or the other node is no longer a peer"}
	verdictFull         = wire.Verdict{Code: wire.Overloaded, Detail: "too many requests to this node are in flight"}
	verdictTooLate      = wire.Verdict{Code: wire.Expired, Detail: "the deadline passed before the request was sent"}
)

// line is one connection to a peer, with the requests that wait for an answer on it. It is
// made anew whenever it breaks. This node's own has a table of requests and no connection.
type line struct {
	t       *Transport
	to      *peer
	purpose wire.Purpose
	limits  wire.Limits   // of this node for such connections
	wake    chan struct{} // the queue has become non-empty
	demand  chan struct{} // somebody waits for a connection

	mu         sync.Mutex // guards slots, queue, up, closing, requestMax, tried
	slots      slot.Table[caller]
	queue      wire.Queue
	up         bool // connected, and both ends admitted
	closing    bool // nothing new is accepted
	requestMax int
	tried      chan struct{} // closed when an attempt to connect has ended, well or not

	// Written under mu or by the one receiver; read by anybody.
	connected atomic.Bool
	boot      atomic.Uint64 // the peer's start that this line has last connected to
	owes      atomic.Int64  // since when it has owed answers to writes and taken none, ns; 0: it owes none
	attempts  atomic.Uint64 // ended attempts to connect
	problem   atomic.Pointer[error]
}

func newLine(p *peer, purpose wire.Purpose) *line {
	limits := p.t.cfg.limits(purpose)
	return &line{
		t: p.t, to: p, purpose: purpose, limits: limits,
		wake:       make(chan struct{}, 1),
		demand:     make(chan struct{}, 1),
		slots:      slot.New[caller](int(limits.Slots), p.t.cfg.queueBytes(purpose)),
		queue:      wire.Queue{Pool: p.t.pool, Target: p.t.cfg.FrameBytes},
		requestMax: int(limits.RequestBytes),
		tried:      make(chan struct{}),
	}
}

// enter takes a slot for a request of size encoded bytes, and with a non-nil
// encode puts it into the current frame. It neither blocks nor tells the caller.
func (l *line) enter(kind wire.Kind, size int, deadline time.Time, o caller, encode func([]byte) []byte) (id uint32, refused wire.Verdict) {
	return l.enterPayload(kind, requestPayload{size: size}, deadline, o, encode)
}

// requestPayload describes the payload of a request that is about to be queued. The function that encodes
// the payload is no field, since it would escape to the heap with the tail.
type requestPayload struct {
	size       int    // without compression
	tail       []byte // is left out by encode, and not copied: see wire.Queue.Lend
	compressed []byte // unless nil, is sent in place of the whole payload
}

// enterPayload is enter for a request that may have a tail, or be compressed.
func (l *line) enterPayload(kind wire.Kind, p requestPayload, deadline time.Time, o caller, encode func([]byte) []byte) (id uint32, refused wire.Verdict) {
	now := l.t.now()
	end := l.t.at(deadline)
	if end <= now {
		return 0, verdictTooLate
	}
	l.mu.Lock()
	v := l.refusal(p.size)
	if v.Code != wire.OK {
		l.mu.Unlock()
		return 0, v
	}
	id, ok := l.slots.Add(now, end, wire.ItemSize+p.size, uint8(kind), o)
	if !ok {
		l.mu.Unlock()
		if !isLane(l.purpose) { // what a lane refuses goes to the first line
			l.t.metrics.overloads.Inc()
		}
		return 0, verdictFull
	}
	wakeSweeper := l.slots.Open() == 1
	wakeSender := encode != nil && l.queue.Empty()
	switch {
	case p.compressed != nil:
		l.t.queueCompressed(&l.queue, now, wire.Item{Kind: kind, ID: id, Arg: budget(end - now), Payload: p.compressed}, p.size)
	case p.tail != nil:
		l.queue.Lend(now, encode(wire.AppendItem(nil, kind, id, budget(end-now), p.size)), p.tail)
	case encode != nil:
		f := l.queue.Room(now, p.size)
		b := wire.AppendItem(*f.Buf, kind, id, budget(end-f.Opened), p.size)
		*f.Buf = encode(b)
	}
	if kind == wire.KindApply && l.owes.Load() == 0 {
		l.owes.Store(now)
	}
	l.mu.Unlock()
	if wakeSender {
		conc.Signal(l.wake)
	}
	if wakeSweeper {
		conc.Signal(l.t.sweep)
	}
	return id, wire.Verdict{}
}

// refusal says why a request cannot even be queued. The caller holds mu.
func (l *line) refusal(size int) wire.Verdict {
	switch {
	case l.closing:
		return verdictClosing
	case !l.up && !l.to.local:
		return verdictNotConnected
	case size > l.requestMax:
		return tooLarge(size, l.requestMax)
	}
	return wire.Verdict{}
}

// answered frees the slots of ids that were answered alike, and appends an
// outcome for each to dst. It fails if an answer is not of its request's kind:
// with want 0, any request's.
func (l *line) answered(ids []uint32, want wire.Kind, v wire.Verdict, payload []byte, dst []outcome) ([]outcome, error) {
	now := l.t.now()
	late, unknown, took := 0, 0, false
	var err error
	l.mu.Lock()
	for _, id := range ids {
		was, known := l.slots.Get(id)
		if !known {
			unknown++
			continue
		}
		if want != 0 && wire.Kind(was.Kind) != want {
			err = errAnswerKind
			break
		}
		if was.State == slot.Overdue {
			late++
		}
		took = took || wire.Kind(was.Kind) == wire.KindApply && v.Code == wire.OK
		dst = append(dst, outcome{caller: was.Caller, verdict: v, payload: payload, kind: wire.Kind(was.Kind), latency: now - was.Start})
		l.slots.Release(id)
	}
	l.owes.Store(owesSince(l.owes.Load(), l.slots.OldestStart(uint8(wire.KindApply)), now, took))
	drained := l.closing && l.slots.Open() == 0
	l.mu.Unlock()
	if late > 0 {
		l.t.metrics.lateAnswers.Add(float64(late))
	}
	if unknown > 0 {
		l.t.metrics.unknownAnswers.Add(float64(unknown))
	}
	if drained {
		conc.Signal(l.t.drained)
	}
	return dst, err
}

// owesSince is when a peer's silence about writes began: with the oldest that it owes an
// answer to, but not before it last took one. Who has much to do is slow, and does not hang.
func owesSince(before, oldest, now int64, took bool) int64 {
	switch {
	case oldest == 0:
		return 0
	case took:
		return now
	}
	return max(before, oldest)
}

var errAnswerKind = errors.New("the response does not match the kind of request")

// conclude tells the callers of answered requests and keeps the statistics.
func (l *line) conclude(outcomes []outcome) {
	for i := range outcomes {
		o := &outcomes[i]
		l.to.noteLatency(o.kind, o.latency)
		l.t.latencyOf(o.kind).Observe(float64(o.latency) / 1e9)
		o.tell(o.verdict, o.payload)
		*o = outcome{}
	}
}

// noteLatency counts an answer in the peer's average. Control calls may take any time.
func (p *peer) noteLatency(kind wire.Kind, ns int64) {
	if kind == wire.KindCall {
		return
	}
	average(&p.latency, ns)
}

// average moves a moving average by an eighth of the difference; never to 0,
// which means unknown.
func average(avg *atomic.Int64, sample int64) {
	if old := avg.Load(); old != 0 {
		sample = old + (sample-old)/8
	}
	avg.Store(max(sample, 1))
}

// expire tells the callers of requests whose deadline has come, using scratch;
// open says whether requests remain that have a deadline to watch.
func (l *line) expire(now int64, scratch []caller) (_ []caller, open bool) {
	l.mu.Lock()
	scratch = l.slots.Expire(now, scratch[:0])
	open = l.slots.Open() > 0
	drained := l.closing && !open
	l.mu.Unlock()
	if len(scratch) > 0 {
		l.t.metrics.timeouts.Add(float64(len(scratch)))
	}
	tellAll(scratch, wire.Verdict{Code: wire.Timeout})
	if drained {
		conc.Signal(l.t.drained)
	}
	return scratch, open
}

// forget ends a caller's wait for an answer. It reports false if the request's
// outcome has been decided already.
func (l *line) forget(id uint32, o caller) (waited bool) {
	l.mu.Lock()
	e, known := l.slots.Get(id)
	waited = known && e.State == slot.Open && e.Caller.call == o.call && e.Caller.sink == o.sink && e.Caller.tag == o.tag
	if waited {
		l.slots.Abandon(id)
	}
	drained := l.closing && l.slots.Open() == 0
	l.mu.Unlock()
	if drained {
		conc.Signal(l.t.drained)
	}
	return waited
}

// abandon gives up a waiting call. It reports false if the call's outcome has
// been decided already; then it waits for that. Who works on a control call is told.
func (l *line) abandon(id uint32, c *call) bool {
	if !l.forget(id, caller{call: c}) {
		<-c.done
		return false
	}
	if l.purpose == wire.Calls {
		l.mu.Lock()
		if l.up {
			f := l.queue.Room(l.t.now(), 0)
			*f.Buf = wire.AppendItem(*f.Buf, wire.KindGiveUp, id, 0, 0)
		}
		l.mu.Unlock()
		conc.Signal(l.wake)
	}
	return true
}

// admitted opens the line for requests on a new connection.
func (l *line) admitted(h wire.Hello) {
	limit := int(min(l.limits.Slots, h.Limits.Slots))
	l.mu.Lock()
	if l.slots.Size() > limit {
		l.slots = slot.New[caller](limit, l.slots.BytesLimit)
	}
	l.slots.Limit = limit
	l.requestMax = int(min(l.limits.RequestBytes, h.Limits.RequestBytes))
	l.up = true
	l.hasTried()
	l.mu.Unlock()
	l.to.hello.Store(&h)
	l.boot.Store(h.Boot)
	l.problem.Store(nil)
	l.connected.Store(true)
}

// disconnected fails every unanswered request and drops what was not sent.
func (l *line) disconnected(reason error) {
	l.connected.Store(false)
	l.mu.Lock()
	l.up = false
	l.queue.Clear()
	callers := l.slots.Clear(nil)
	l.owes.Store(0)
	l.mu.Unlock()
	tellAll(callers, wire.Verdict{Code: wire.Unreachable, Detail: reason.Error()})
	conc.Signal(l.t.drained)
}

// hasTried wakes who waits for the end of an attempt to connect. The caller holds mu.
func (l *line) hasTried() {
	close(l.tried)
	l.tried = make(chan struct{})
}

// close refuses new requests; open reports whether some are still waited for.
func (l *line) close() (open bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.closing {
		l.closing = true
		l.hasTried()
	}
	return l.slots.Open() > 0
}

// connect returns when the line is open, or an attempt to open it has failed. A line for
// requests is always being opened, one for calls when there is one.
func (l *line) connect(ctx context.Context) error {
	l.mu.Lock()
	settled, tried := l.up || l.closing, l.tried
	l.mu.Unlock()
	if settled {
		return nil // or the request is refused
	}
	conc.Signal(l.demand)
	select {
	case <-tried:
	case <-ctx.Done():
		return failure(ctx, ctx.Err())
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.up || l.closing {
		return nil
	}
	if problem := l.problem.Load(); problem != nil {
		return failure(ctx, *problem)
	}
	return verdictNotConnected.Err() // it was, for a moment
}

// load returns the unanswered requests and their bytes.
func (l *line) load() (used, bytes int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.slots.Used(), l.slots.Bytes()
}

// tellAll tells every caller the same and forgets them.
func tellAll(callers []caller, v wire.Verdict) {
	for i, o := range callers {
		o.tell(v, nil)
		callers[i] = caller{}
	}
}

// budget converts a remaining time in ns to the wire's µs, rounded up.
func budget(ns int64) uint32 {
	return uint32(min(max((ns+999)/1000, 1), int64(maxBudget/time.Microsecond)))
}
