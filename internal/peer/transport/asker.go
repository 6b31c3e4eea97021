package transport

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dunlindb/dunlin/internal/model/bulk"
	"github.com/dunlindb/dunlin/internal/peer/transport/slot"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/conc"
	"github.com/dunlindb/dunlin/internal/process/panics"
)

// asker is a peer that asks this node: the answering end of one of its lines, and the Sink
// of the groups that arrive on it.
type asker struct {
	t      *Transport
	conn   *conn
	from   wire.Hello
	limits wire.Limits
	wake   chan struct{} // the queue has become non-empty

	pinned atomic.Int64 // bytes of frames that hold unanswered groups

	mu    sync.Mutex // guards queue, work, open, ended
	queue wire.Queue
	work  []work // by slot index of the peer
	open  int
	ended bool // answers are dropped

	toldSynced uint64 // belongs to send
}

// pinnedFactor times Config.QueueBytes bounds the frames that a peer's unanswered
// groups hold in memory.
const pinnedFactor = 4

// work is a request that this node owes an answer; frame is nil if it owes none.
type work struct {
	frame  *wire.Received
	id     uint32
	giveUp context.CancelFunc // of a control call at which somebody works
}

// Verdicts on requests that the handler does not see.
var (
	verdictExpired  = wire.Verdict{Code: wire.Expired, Detail: "the request's deadline passed in transit"}
	verdictBytes    = wire.Verdict{Code: wire.Overloaded, Detail: "too many bytes of requests are in flight"}
	verdictCalls    = wire.Verdict{Code: wire.Overloaded, Detail: "too many concurrent control requests"}
	verdictReads    = wire.Verdict{Code: wire.Overloaded, Detail: "too many reads are waiting"}
	verdictWrites   = wire.Verdict{Code: wire.Overloaded, Detail: "too many writes that read are waiting"}
	verdictUnread   = wire.Verdict{Code: wire.Overloaded, Detail: "too many responses are waiting to be read"}
	verdictStopping = wire.Verdict{Code: wire.Overloaded, Detail: "the node is stopping"}
)

func (t *Transport) newAsker(c *conn, from wire.Hello) *asker {
	return &asker{
		t: t, conn: c, from: from, limits: t.cfg.limits(from.Purpose),
		wake:  make(chan struct{}, 1),
		queue: wire.Queue{Pool: t.pool, Target: t.cfg.FrameBytes},
	}
}

// accepts reports whether a kind of request may arrive on this connection.
func (s *asker) accepts(k wire.Kind) bool {
	if s.from.Purpose == wire.Calls {
		return k == wire.KindCall || k == wire.KindGiveUp
	}
	return k == wire.KindApply || k != wire.KindCall && s.t.endpoint(k) != nil
}

// serve receives on a goroutine of its own, and sends on this one, until the connection
// ends.
func (s *asker) serve() {
	defer context.AfterFunc(s.conn.ctx, func() { // a peer that does not read holds nobody up
		_ = s.conn.SetDeadline(time.Now().Add(farewellTimeout))
	})()
	received := make(chan error, 1)
	s.t.running.Go(func() {
		err := s.receive()
		s.conn.cancel(err)
		received <- err
	})
	why := s.send()
	s.end()
	s.conn.end(why)
	// The peer closes when it has read that. What it has not read yet would be lost otherwise.
	_ = s.conn.SetReadDeadline(time.Now().Add(farewellTimeout))
	<-received
}

// receive takes requests in until the connection ends. It never waits for work.
func (s *asker) receive() error {
	version := s.from.Version
	var items []wire.Item
	for {
		frame, err := s.conn.readExpanded(int(s.limits.RequestBytes)+frameSlack, s.t.requestsRoom)
		if errors.Is(err, errTooLong) || errors.Is(err, errDamagedItem) {
			s.t.metrics.refusedFrames.Inc()
		}
		if err != nil {
			return endOf(s.conn.ctx, err)
		}
		f := wire.NewReceived(frame, s.t.pool, &s.pinned, s.t.requestsRoom.give)
		if err := context.Cause(s.conn.ctx); err != nil { // send may not have come to it
			f.Release()
			return err
		}
		var h wire.Header
		h, items, err = wire.Decode(f.Bytes(), s.accepts, items)
		if err == nil {
			s.t.observe(s.from.Node, h, &version)
			err = s.dispatch(f, h, items)
		}
		f.Release()
		if err != nil {
			s.t.metrics.refusedFrames.Inc()
			s.t.env.Logger.Warn("refused a frame from a peer", "peer", s.from.Node, "error", err)
			return fmt.Errorf("frame refused: %w", err)
		}
	}
}

// dispatch hands the requests of a frame to the handler and the readers, or
// answers them at once.
func (s *asker) dispatch(f *wire.Received, h wire.Header, items []wire.Item) error {
	if err := s.owe(f, items); err != nil {
		return err
	}
	now := time.Now()
	// A frame stays as long as one group in it: bound what that can pin.
	full := s.pinned.Load() > pinnedFactor*int64(s.t.cfg.QueueBytes)
	for i := range items {
		it := &items[i]
		left := time.Duration(int64(it.Arg)-int64(h.Queued)) * time.Microsecond
		switch {
		case it.Kind == wire.KindGiveUp:
			s.giveUp(it.ID)
		case left <= 0:
			s.t.metrics.expired.Inc()
			s.answer(it.ID, verdictExpired)
		case s.t.isStopping():
			s.shed(it.ID, "stopping", verdictStopping)
		case full:
			s.shed(it.ID, "bytes", verdictBytes)
		case it.Kind == wire.KindApply:
			g, err := wire.DecodeGroup(it.Payload)
			if err != nil {
				return err
			}
			s.t.env.Handler.Apply(s.from.Node, g, now.Add(left), s, it.ID)
		default:
			if err := s.submit(query{asker: s, id: it.ID, kind: it.Kind, version: h.Version, deadline: now.Add(left)}, it.Payload); err != nil {
				return err
			}
		}
	}
	return nil
}

// submit decodes a query's request, and passes the query to its readers. An error ends the connection.
func (s *asker) submit(q query, payload []byte) error {
	e := s.t.endpoint(q.kind)
	err := s.t.env.Panics.Do(panics.Replica, func() (err error) {
		q.request, err = e.decode(payload)
		return err
	})
	switch {
	case errors.Is(err, panics.ErrRecovered):
		s.answer(q.id, verdictOf(err))
	case err != nil:
		return err
	case !e.pool.submit(q):
		s.shed(q.id, e.pool.bound, e.pool.full)
	}
	return nil
}

// owe enters the requests of a frame into the table. A peer that overruns its
// slots, or asks twice under one id, is broken. A slot is taken until its answer is sent.
func (s *asker) owe(f *wire.Received, items []wire.Item) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := range items {
		if items[i].Kind == wire.KindGiveUp {
			continue
		}
		id := items[i].ID
		index := slot.Index(id)
		if index >= int(s.limits.Slots) {
			return fmt.Errorf("request slot %d is out of range: there are %d", index, s.limits.Slots)
		}
		for index >= len(s.work) {
			s.work = append(s.work, work{})
		}
		if s.work[index].frame != nil {
			return fmt.Errorf("request slot %d is in use", index)
		}
		f.Hold()
		s.work[index] = work{frame: f, id: id}
		s.open++
	}
	if n := s.queue.Len(); s.open+n > int(s.limits.Slots) {
		return fmt.Errorf("the peer keeps sending requests without reading responses: %d are waiting", n)
	}
	return nil
}

// giveUp stops the work at a control call that nobody waits for any more. Its answer is
// owed all the same: it frees the slot.
func (s *asker) giveUp(id uint32) {
	s.mu.Lock()
	var stop context.CancelFunc
	if w := s.owed(id); w != nil {
		stop = w.giveUp
	}
	s.mu.Unlock()
	if stop != nil {
		stop()
	}
}

// begin notes how to stop the work at a control call.
func (s *asker) begin(id uint32, stop context.CancelFunc) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if w := s.owed(id); w != nil {
		w.giveUp = stop
	}
}

// owed is the request of an id, nil if it is owed no answer. The caller holds mu.
func (s *asker) owed(id uint32) *work {
	if index := slot.Index(id); index < len(s.work) && s.work[index].id == id && s.work[index].frame != nil {
		return &s.work[index]
	}
	return nil
}

// unread reports whether the peer has to fetch answers before there are more.
func (s *asker) unread() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.queue.Bytes() > int(s.limits.AnswerBytes)
}

// shed answers a request that a bound does not let in.
func (s *asker) shed(id uint32, bound string, v wire.Verdict) {
	s.t.metrics.shed.WithLabelValues(bound).Inc()
	s.answer(id, v)
}

// Done answers a group: asker is its Sink.
func (s *asker) Done(tag uint32, v wire.Verdict) { s.answer(tag, v) }

// answer settles a request with a verdict alone.
func (s *asker) answer(id uint32, v wire.Verdict) {
	if v.Code > wire.TooLarge {
		v.Code = wire.Failed // Timeout and Unreachable are the asker's to say
	}
	if len(v.Detail) > wire.DetailMax {
		v.Detail = v.Detail[:wire.DetailMax]
	}
	s.settle(id, func(q *wire.Queue) {
		if v.Newer != "" {
			f := q.Room(s.t.now(), len(v.Newer))
			*f.Buf = append(wire.AppendItem(*f.Buf, wire.KindNewer, id, 0, len(v.Newer)), v.Newer...)
			return
		}
		if v.Code == wire.OK {
			q.Ack(id)
			return
		}
		size := 8 + len(v.Detail)
		f := q.Room(s.t.now(), size)
		*f.Buf = wire.AppendVerdict(wire.AppendItem(*f.Buf, wire.KindVerdict, id, uint32(v.Code), size), v)
	})
}

// answerWith settles a request with the payload of an answer, which it may keep. call is as for
// Env.Compresses.
func (s *asker) answerWith(id uint32, kind wire.Kind, call string, payload []byte) {
	if limit := int(min(s.limits.AnswerBytes, s.from.Limits.AnswerBytes)); len(payload) > limit {
		v := wire.Verdict{Code: wire.TooLarge, Detail: fmt.Sprintf("the response has %d bytes, but the limit is %d", len(payload), limit)}
		if limit < int(s.limits.AnswerBytes) || kind == wire.KindCallAnswer {
			v.Code = wire.Failed // nodes from before CQL take less, and do not know the other code
		}
		s.answer(id, v)
		return
	}
	var compressed []byte
	if s.t.compresses(len(payload), call) {
		encoder := newCompressor()
		defer encoder.Release()
		compressed = encoder.EncodeOnce(payload)
	}
	s.settle(id, func(q *wire.Queue) {
		if compressed != nil {
			s.t.queueCompressed(q, s.t.now(), wire.Item{Kind: kind, ID: id, Payload: compressed}, len(payload))
			return
		}
		if len(payload) > bulk.Threshold {
			q.Lend(s.t.now(), wire.AppendItem(nil, kind, id, 0, len(payload)), payload)
			return
		}
		f := q.Room(s.t.now(), len(payload))
		*f.Buf = append(wire.AppendItem(*f.Buf, kind, id, 0, len(payload)), payload...)
	})
}

// settle frees a request's place, queues its answer and wakes the sender. A
// second answer to one request is dropped.
func (s *asker) settle(id uint32, enqueue func(*wire.Queue)) {
	s.mu.Lock()
	w := s.owed(id)
	if w == nil {
		s.mu.Unlock()
		return
	}
	f := w.frame
	w.frame, w.giveUp = nil, nil
	s.open--
	wake := s.queue.Empty()
	if !s.ended {
		enqueue(&s.queue)
	}
	s.mu.Unlock()
	f.Release()
	if wake {
		conc.Signal(s.wake)
	}
}

// send drains the queue until the connection ends, or this node stops and everything owed
// is sent. It returns why.
func (s *asker) send() error {
	stopping := s.t.stopping
	for {
		beat := false
		select {
		case <-s.wake:
		case <-s.conn.beat:
			beat = true
		case <-s.conn.ctx.Done():
			return context.Cause(s.conn.ctx)
		case <-stopping:
			stopping = nil
		}
		for {
			runtime.Gosched()
			s.mu.Lock()
			f, ok := s.queue.Take(s.t.now())
			if ok {
				s.addSynced(&f)
			}
			settled := s.open == 0
			s.mu.Unlock()
			if !ok {
				if settled && stopping == nil {
					return errStopping
				}
				break
			}
			beat = false
			s.t.metrics.answerItems.Observe(float64(f.Items))
			if err := s.conn.writeFrame(f); err != nil {
				return err
			}
		}
		if beat {
			if err := s.conn.writeFrame(s.t.emptyFrame()); err != nil {
				return err
			}
		}
	}
}

// end drops what is queued and whatever is answered later.
func (s *asker) end() {
	s.mu.Lock()
	s.ended = true
	s.queue.Clear()
	s.mu.Unlock()
}
