package transport

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"time"

	"github.com/google/uuid"

	"github.com/dunlindb/dunlin/internal/model/bulk"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/conc"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/ring"
)

// keepOpen keeps a line for requests open until ctx ends, pausing between attempts.
func (l *line) keepOpen(ctx context.Context) {
	failures := 0
	for ctx.Err() == nil {
		if l.attempts.Load() > 0 {
			l.t.metrics.reconnects.Inc()
		}
		began := l.t.now()
		drain(l.to.back)
		admitted := l.attempt(ctx)
		if ctx.Err() != nil {
			return
		}
		if time.Duration(l.t.now()-began) > 2*backoffMax {
			failures = 0
		}
		pause := l.t.backoff(failures)
		if !admitted && !l.to.unreachable.Load() {
			pause = max(pause, l.t.handshakePause())
		}
		if admitted {
			drain(l.to.back) // it was there before; only who comes back now is dialled at once
		} else {
			l.to.tryNext()
		}
		_ = conc.SleepOrWake(ctx, pause, l.to.back)
		failures++
	}
}

// drain takes a pending signal out of a channel.
func drain(signal chan struct{}) {
	select {
	case <-signal:
	default:
	}
}

// openOnDemand opens a line for calls when there is one, until ctx ends.
func (l *line) openOnDemand(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-l.demand:
			l.attempt(ctx)
		}
	}
}

// attempt opens the line and serves it until it breaks. admitted: it was the peer, and let
// us in.
func (l *line) attempt(ctx context.Context) (admitted bool) {
	address := l.to.address()
	admitted, err := l.open(ctx, address)
	l.problem.Store(&err)
	l.attempts.Add(1)
	if !admitted {
		l.mu.Lock()
		l.hasTried()
		l.mu.Unlock()
	}
	if ctx.Err() == nil {
		l.logEnd(ctx, address, err)
	}
	return admitted
}

// backoff is the pause after a number of failures: doubling, between the
// configured bounds, spread by a quarter to either side.
func (t *Transport) backoff(failures int) time.Duration {
	pause := conc.Backoff(backoffMin, backoffMax, failures)
	t.randMu.Lock()
	defer t.randMu.Unlock()
	return time.Duration(float64(pause) * (0.75 + 0.5*t.env.Rand.Float64()))
}

// open dials, exchanges hellos, and serves the connection until it ends; the error says
// why it did.
func (l *line) open(parent context.Context, address string) (admitted bool, err error) {
	permit, err := l.t.awaitDialPermit(parent, l.to)
	if err != nil {
		return false, err
	}
	ctx, cancel := context.WithTimeout(parent, dialTimeout)
	defer cancel()
	c, theirs, err := l.t.dialWith(ctx, permit, address, l.purpose, l.to.ID)
	permit.done()
	l.to.unreachable.Store(!permit.reached)
	if err != nil {
		return false, err
	}
	defer c.close()
	if err := l.greet(theirs, address); err != nil {
		return false, err
	}
	l.to.graceUntil.Store(0)
	return true, l.serve(parent, c, theirs)
}

// greet admits the node that answers. If that is another one, at least it is known now
// where that one is.
func (l *line) greet(theirs wire.Hello, address string) error {
	if theirs.Node == l.t.env.Self {
		return l.t.notAdmitted(l.t.admit(theirs))
	}
	if theirs.Node != l.to.ID {
		l.t.meet(theirs)
		return l.t.notAdmitted(fmt.Errorf("node %s responds at %s, not %s", theirs.Node, address, l.to.ID))
	}
	if theirs.Refused != nil {
		return &RefusedError{theirs.Refused}
	}
	if !l.t.isMember(theirs) {
		return l.t.notAdmitted(fmt.Errorf("the key presented at %s differs from the catalog's key for node %s", address, theirs.Node))
	}
	if err := l.t.admit(theirs); err != nil {
		return l.t.notAdmitted(err)
	}
	return nil
}

func (t *Transport) notAdmitted(err error) error {
	t.metrics.refusedHellos.WithLabelValues("dialler").Inc()
	return refusedHereError{err}
}

// serve runs the sender and, on this goroutine, the receiver of an open connection.
func (l *line) serve(parent context.Context, c *conn, theirs wire.Hello) error {
	defer context.AfterFunc(parent, func() { c.cancel(context.Cause(parent)) })()
	defer context.AfterFunc(c.ctx, func() { c.Close() })() // so that nobody reads or writes any longer
	l.t.conns.add(c)
	l.admitted(theirs)
	l.t.seen(l.to.ID, theirs.Version)
	sent := make(chan struct{})
	go func() {
		defer close(sent)
		if err := l.send(c); err != nil {
			c.cancel(err)
		}
	}()
	err := endOf(c.ctx, l.receive(c, theirs))
	c.cancel(err)
	<-sent
	l.disconnected(err)
	return err
}

// send drains the queue until the connection ends. Yielding before each drain lets the
// other runnable callers add to the frame: without it batches collapse to a few
// requests whatever the load.
func (l *line) send(c *conn) error {
	for {
		beat := false
		select {
		case <-c.ctx.Done():
			return nil
		case <-l.wake:
		case <-c.beat:
			beat = true
		}
		for {
			runtime.Gosched()
			l.mu.Lock()
			f, ok := l.queue.Take(l.t.now())
			l.mu.Unlock()
			if !ok {
				break
			}
			beat = false
			l.t.metrics.requestItems.Observe(float64(f.Items))
			if err := c.writeFrame(f); err != nil {
				return err
			}
		}
		if beat {
			if err := c.writeFrame(l.t.emptyFrame()); err != nil {
				return err
			}
		}
	}
}

// receive handles answers until the connection ends.
func (l *line) receive(c *conn, theirs wire.Hello) error {
	d := answerDecoder{line: l, version: theirs.Version, start: theirs.Start}
	for {
		frame, err := c.readExpanded(int(l.limits.AnswerBytes)+frameSlack, l.t.answersRoom)
		if errors.Is(err, errDamagedItem) {
			l.t.metrics.refusedFrames.Inc()
		}
		if err != nil {
			return err
		}
		err = d.handle(*frame)
		l.t.answersRoom.give(len(*frame))
		l.t.pool.Put(frame)
		if errors.As(err, new(endedError)) {
			return err
		}
		if err != nil {
			l.t.metrics.refusedFrames.Inc()
			return fmt.Errorf("frame from %s refused: %w", l.to.ID, err)
		}
	}
}

// endedError is why the peer closed the connection.
type endedError struct {
	text     string // in the peer's words
	stopping bool
}

// endStopping is the argument of wire.KindEnd from a node that stops.
const endStopping = 1

func endedBy(it wire.Item) endedError {
	return endedError{string(it.Payload), it.Arg == endStopping}
}

func (e endedError) Error() string { return "the peer closed the connection: " + e.text }

func peerIsStopping(err error) bool {
	ended, _ := errors.AsType[endedError](err)
	return ended.stopping
}

// answerDecoder turns frames of answers into outcomes; it keeps its buffers.
type answerDecoder struct {
	line     *line
	version  uint64    // catalog version last heard
	start    uuid.UUID // of the peer
	items    []wire.Item
	ids      []uint32
	outcomes []outcome
}

// handle concludes the requests that a frame answers. What was decoded before
// an error is concluded all the same.
func (d *answerDecoder) handle(frame []byte) error {
	h, items, err := wire.Decode(frame, d.accepts, d.items)
	d.items = items
	if err != nil {
		return err
	}
	d.line.t.observe(d.line.to.ID, h, &d.version)
	for i := range items {
		if err = d.item(&items[i]); err != nil {
			break
		}
	}
	d.line.conclude(d.outcomes)
	d.outcomes = d.outcomes[:0]
	return err
}

func (d *answerDecoder) accepts(k wire.Kind) bool {
	return k.IsAnswer() || d.line.t.endpoint(k-responseOffset) != nil
}

// item adds the outcomes of one item.
func (d *answerDecoder) item(it *wire.Item) (err error) {
	d.ids = append(d.ids[:0], it.ID)
	switch it.Kind {
	case wire.KindAcks:
		if d.ids, err = it.AppendAckIDs(d.ids[:0]); err != nil {
			return err
		}
		d.outcomes, err = d.line.answered(d.ids, wire.KindApply, wire.Verdict{}, nil, d.outcomes)
	case wire.KindVerdict:
		var v wire.Verdict
		if v, err = wire.DecodeVerdict(it.Arg, it.Payload); err == nil {
			d.outcomes, err = d.line.answered(d.ids, 0, v, nil, d.outcomes)
		}
	case wire.KindNewer:
		var v wire.Verdict
		if v.Newer, err = wire.DecodeNewer(it.Payload); err == nil {
			d.outcomes, err = d.line.answered(d.ids, wire.KindApply, v, nil, d.outcomes)
		}
	case wire.KindSynced:
		d.line.to.synced.note(d.start, it)
	case wire.KindEnd:
		return endedBy(*it)
	default:
		// The caller owns its answer, while the frame goes back to the pool. That drops large ones.
		own := it.Payload
		if len(own) <= bulk.Threshold {
			own = append(make([]byte, 0, len(own)), own...)
		}
		d.outcomes, err = d.line.answered(d.ids, it.Kind-responseOffset, wire.Verdict{}, own, d.outcomes)
	}
	return err
}

// observe takes in what a frame's header says of its sender. version is the
// catalog version last heard on that connection.
func (t *Transport) observe(from ring.NodeID, h wire.Header, version *uint64) {
	err := t.env.Clock.Observe(hlc.Timestamp(h.Clock))
	if err != nil {
		t.metrics.skewedFrames.Inc()
		t.env.Logger.Warn("a peer's clock is too far ahead; its timestamp is ignored", "peer", from, "error", err)
	}
	t.env.Clock.ObservePhysical(hlc.Timestamp(h.Physical))
	if p := t.peer(from); p != nil {
		p.clockIsSkewed.Store(err != nil)
		p.clock.Store(h.Physical*1000 - t.now())
		p.clockAhead.Store((h.Clock - h.Physical) * 1000)
	}
	if h.Version != *version {
		*version = h.Version
		t.seen(from, h.Version)
	}
}

// seen passes a peer's catalog version on.
func (t *Transport) seen(from ring.NodeID, version uint64) {
	if t.env.OnPeerVersion != nil {
		t.env.OnPeerVersion(from, version)
	}
}

// RefusedError is why a peer did not admit this node's hello.
type RefusedError struct{ Reason *wire.ControlError }

func (e *RefusedError) Error() string { return "refused by the peer: " + e.Reason.Text }

// Unwrap returns the reason.
func (e *RefusedError) Unwrap() error { return e.Reason }
