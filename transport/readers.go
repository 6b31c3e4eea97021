package transport

import (
	"bytes"
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/dunlindb/dunlin/wire"
)

// query is a read, list or control call of a peer that waits for a reader.
type query struct {
	asker    *asker
	id       uint32
	request  wire.Query
	version  uint64 // of the catalog, there
	deadline time.Time
}

// readers executes a limited number of queries at once, and queues a limited number more. It takes
// no lock while a reader is free. Readers belong to the transport's running group.
type readers struct {
	t         *Transport
	most      int64  // at once
	waitsMost int64  // more queries than these are refused
	bound     string // what is full then, for the metric
	full      wire.Verdict

	// load counts the queries that run or wait. Each that raises it above most is sent to waiting,
	// and each that lowers it from above most receives one from there.
	load    atomic.Int64
	waiting chan query
}

func (t *Transport) newReaders(most, waitsMost int, bound string, full wire.Verdict) *readers {
	// Every reader may have counted a query out that it has not received yet. With room for those
	// too, submit never blocks.
	waiting := make(chan query, waitsMost+most)
	return &readers{t: t, most: int64(most), waitsMost: int64(waitsMost), bound: bound, full: full, waiting: waiting}
}

// submit takes a query unless all readers and all waiting places are taken.
func (r *readers) submit(q query) bool {
	for {
		load := r.load.Load()
		switch {
		case load >= r.most+r.waitsMost:
			return false
		case !r.load.CompareAndSwap(load, load+1):
			continue
		case load >= r.most:
			r.waiting <- q
		default:
			r.t.running.Add(1)
			r.t.workers.Go(func() { r.run(q) })
		}
		return true
	}
}

// run executes queries until none waits.
func (r *readers) run(q query) {
	defer r.t.running.Done()
	q.execute()
	for r.load.Add(-1) >= r.most {
		q = <-r.waiting
		q.execute()
	}
}

// execute asks the handler and answers. What has expired while it waited is not
// done, and an answer that nobody waits for any more is not sent.
func (q *query) execute() {
	s := q.asker
	if !q.deadline.After(time.Now()) || s.conn.ctx.Err() != nil {
		s.t.metrics.expired.Inc()
		s.answer(q.id, verdictExpired)
		return
	}
	if s.unread() {
		s.shed(q.id, "answers", verdictUnread)
		return
	}
	ctx := &lazyContext{parent: s.conn.ctx, deadline: q.deadline}
	defer ctx.cancel()
	if q.request.Call != nil {
		s.begin(q.id, ctx.cancel)
	}
	kind, verdict, payload := q.ask(ctx)
	switch {
	case !q.deadline.After(time.Now()):
		s.answer(q.id, verdictExpired)
	case verdict.Code != wire.OK:
		s.answer(q.id, verdict)
	default:
		s.answerWith(q.id, kind, payload)
	}
}

// ask calls the handler and encodes its answer.
func (q *query) ask(ctx context.Context) (wire.Kind, wire.Verdict, []byte) {
	h, from := q.asker.t.env.Handler, q.asker.from
	switch r := q.request; {
	case r.Call != nil:
		from.Version = q.version
		body, err := h.Control(ctx, from, r.Call.Kind, bytes.Clone(r.Call.Body)) // which the handler may keep
		return wire.KindCallAnswer, wire.Verdict{}, q.asker.t.encodeAnswer(body, err)
	case r.Scan != nil:
		a := h.Scan(ctx, from.Node, r.Scan)
		return wire.KindScanAnswer, a.Verdict, wire.AppendScanAnswer(make([]byte, 0, wire.ScanAnswerRoom(&a)), &a)
	case r.List != nil:
		a := h.List(ctx, from.Node, r.List)
		if a.Verdict.Code != wire.OK {
			return wire.KindListAnswer, a.Verdict, nil
		}
		return wire.KindListAnswer, wire.Verdict{}, wire.AppendListAnswer(make([]byte, 0, 256+len(a.Names)+len(a.Through)), &a)
	}
	a := h.Read(ctx, from.Node, q.request.Read)
	if a.Verdict.Code != wire.OK {
		return wire.KindReadAnswer, a.Verdict, nil
	}
	return wire.KindReadAnswer, wire.Verdict{}, wire.AppendReadAnswer(make([]byte, 0, 64+len(a.Head)+len(a.Rows)), &a)
}

// encodeAnswer is the payload of the answer to a control call.
func (t *Transport) encodeAnswer(body []byte, err error) []byte {
	if err == nil && len(body) > t.cfg.ControlBytes {
		err = fmt.Errorf("the response has %d bytes, but the limit is %d", len(body), t.cfg.ControlBytes)
	}
	return wire.AppendCallAnswer(make([]byte, 0, 1+len(body)), body, asControlError(err))
}
