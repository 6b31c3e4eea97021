package transport

import (
	"sync/atomic"
	"time"

	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/conc"
	"github.com/dunlindb/dunlin/internal/process/panics"
)

// query is a peer's request to an endpoint.
type query struct {
	asker    *asker
	id       uint32
	kind     wire.Kind
	request  any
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
	ctx := conc.WithLazyDeadline(s.conn.ctx, q.deadline)
	defer ctx.Cancel()
	call := ""
	if q.kind == wire.KindCall {
		call = q.request.(*wire.Call).Kind
		s.begin(q.id, ctx.Cancel)
	}
	from := s.from
	from.Version = q.version
	e := s.t.endpoint(q.kind)
	var payload []byte
	err := s.t.env.Panics.Do(panics.Replica, func() (err error) {
		payload, err = e.serve(ctx, from, q.request)
		return err
	})
	switch {
	case !e.writes && !q.deadline.After(time.Now()):
		s.answer(q.id, verdictExpired)
	case err != nil:
		s.answer(q.id, verdictOf(err))
	default:
		s.answerWith(q.id, q.kind+responseOffset, call, payload)
	}
}
