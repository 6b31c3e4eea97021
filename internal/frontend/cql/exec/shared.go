package exec

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/frontend/requestlog"
	"github.com/dunlindb/dunlin/internal/frontend/usage"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/process/panics"
)

// Blind reports whether a request only writes, and can do so without waiting for anything but replicas.
func (e *Executor) Blind(r *wire.Request) bool {
	_, ok := e.blind(r, e.env.Catalog.View())
	return ok
}

func (e *Executor) blind(r *wire.Request, v *schema.View) (b bound, ok bool) {
	if r.Op != wire.OpExecute || len(r.Names) > 0 || r.HasNow {
		return b, false
	}
	if b.statement = e.prepared.get(r.ID); b.statement == nil {
		return b, false
	}
	b.planned, b.values = b.last.Load(), r.Values
	if b.version != v.Version || b.Batch || b.Conditional || len(b.Writes) != 1 {
		return b, false
	}
	return b, !b.Writes[0].Reads && !b.Writes[0].Counters && len(b.values) == b.markers
}

// errAlone says that a request needs a write of its own.
var errAlone = errors.New("cql: the request does not fit into a shared write")

// share is a request's part in a shared write.
type share struct {
	call
	answer   *Answer
	from, to int // its rows
	err      error
}

// DoAll runs blind requests. Those of one level are one write of the coordinator, as far as they
// fit, which costs little more than one of them. Each succeeds or fails by itself.
func (e *Executor) DoAll(ctx context.Context, s *Session, requests []*wire.Request, answers []Answer) {
	used := s.Caller.Usage().NewWrite()
	defer used.Close()
	if !e.admitAll(ctx, s, &used, requests, answers) {
		return
	}
	// A write's own timeout will do, which saves a timer, unless it ends too late or writes may wait for one another.
	if len(requests) > readsAtOnce || time.Until(s.Deadline()) < e.env.Timeout-s.Timeout/50 {
		bounded, cancel := context.WithDeadline(ctx, s.Deadline())
		defer cancel()
		e.doAll(bounded, s, &used, requests, answers)
		return
	}
	e.doAll(ctx, s, &used, requests, answers)
}

func (e *Executor) doAll(ctx context.Context, s *Session, used *usage.Write, requests []*wire.Request, answers []Answer) {
	trace := new(requestlog.Trace)
	trace.Begin(ctx, e.env.RequestLog, s.Arrived)
	shares := make([]share, len(requests))
	for i, r := range requests {
		shares[i] = share{call: call{Executor: e, ctx: trace, session: s, request: r, writing: wire.WriteSimple, trace: trace}, answer: &answers[i]}
	}
	slices.SortStableFunc(shares, func(a, b share) int { return cmp.Compare(a.request.Consistency, b.request.Consistency) })
	began := time.Now()
	e.writeShares(trace, used, shares)
	took := time.Since(began)
	var alone errgroup.Group
	alone.SetLimit(readsAtOnce)
	defer alone.Wait() // also after a panic, since the caller reuses the requests; errors are in the answers
	for i := range shares {
		if sh := &shares[i]; errors.Is(sh.err, errAlone) || gone(sh.err) {
			own := *s
			own.admitted = true
			alone.Go(func() error { *sh.answer = e.Do(ctx, &own, sh.request); return nil })
		} else {
			*sh.answer = sh.call.answer(nil, sh.err, began, took)
		}
	}
}

func (e *Executor) writeShares(ctx context.Context, used *usage.Write, shares []share) {
	var others errgroup.Group
	others.SetLimit(readsAtOnce)
	defer others.Wait()
	for len(shares) > 0 {
		w, err := e.newWriter(ctx, shares[0].request.Consistency, e.env.Timeout)
		if err != nil {
			shares[0].err, shares = err, shares[1:]
			continue
		}
		taken := w.take(shares)
		used.Charge(w.write.Rows(), w.write.Bytes())
		if shares = shares[len(taken):]; len(shares) == 0 {
			w.commitShares(ctx, taken)
		} else {
			others.Go(func() error { w.commitShares(ctx, taken); return nil })
		}
	}
}

// take adds the first of some shares, and returns those.
func (w *writer) take(shares []share) []share {
	w.shared = true
	for i := range shares {
		s := &shares[i]
		if s.request.Consistency != shares[0].request.Consistency || w.bytes > largeBytes/2 {
			return shares[:i]
		}
		s.from, s.err = w.write.Rows(), errAlone
		if b, ok := w.blind(s.request, w.write.View()); ok {
			s.kind, s.err = b.kind, w.add(&s.call, []bound{b})
		}
		if s.err != nil {
			w.write.TakeBack(s.from)
		}
		s.to = w.write.Rows()
	}
	return shares
}

func (w *writer) commitShares(ctx context.Context, shares []share) {
	defer w.release()
	err := w.env.Panics.Do(panics.CQL, func() error {
		result, err := w.env.Coordinator.Commit(ctx, w.write)
		if err != nil {
			return err
		}
		for i := range shares {
			if s := &shares[i]; s.err == nil {
				s.err = s.outcome(result, s.from, s.to)
			}
		}
		return nil
	})
	for i := range shares {
		shares[i].err = cmp.Or(shares[i].err, err)
	}
}
