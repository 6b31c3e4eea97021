package replica

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/model/bulk"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// tableOf finds the table of a request on a range, given the last change of the two that its
// sender knows, by a view that has seen this. A sender that does not know the last one here is
// refused: it may ask the wrong replicas, or mean something else.
func tableOf(v *schema.View, table uint32, id token.RangeID, version uint64) (*schema.TableView, wire.Verdict) {
	t := v.Table(table)
	if t == nil { // it was dropped
		return nil, wire.Verdict{Code: wire.UnknownTable, Version: v.Version.Number}
	}
	if changed := v.ChangedAt(t, id); version < changed {
		return nil, wire.Verdict{
			Code:    wire.StaleCatalog,
			Detail:  fmt.Sprintf("range %d or table %s changed in catalog version %d, but the sender has version %d", id, t.FullName(), changed, version),
			Version: v.Version.Number,
		}
	}
	return t, wire.Verdict{}
}

// catalogQueue is where groups wait whose senders know a change of their tables or ranges
// that this node has not adopted.
type catalogQueue struct {
	mu     panics.Mutex // guards the rest
	groups []*apply
	bytes  int
	served bool // somebody fetches the catalog
}

// enter lets a group in unless there are too many bytes; first says that nobody fetches
// the catalog yet: the caller must see to it.
func (w *catalogQueue) enter(a *apply, most int) (first, ok bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	size := bulk.Cost(a.group.Bytes())
	if len(w.groups) > 0 && w.bytes+size > most {
		return false, false
	}
	w.groups, w.bytes = append(w.groups, a), w.bytes+size
	first, w.served = !w.served, true
	return first, true
}

// next returns the group that has waited longest; nil: there is none, and nobody need
// fetch the catalog.
func (w *catalogQueue) next() *apply {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.groups) == 0 {
		w.served = false
		return nil
	}
	return w.groups[0]
}

// leave takes out the groups that need not wait any more.
func (w *catalogQueue) leave(which func(*apply) bool) (gone []*apply) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.groups = slices.DeleteFunc(w.groups, func(a *apply) bool {
		if !which(a) {
			return false
		}
		w.bytes -= bulk.Cost(a.group.Bytes())
		gone = append(gone, a)
		return true
	})
	return gone
}

// startLater starts a group when this node's catalog has reached the group's version.
func (r *Replica) startLater(a *apply) {
	if a.deadline.IsZero() {
		a.deadline = time.Now().Add(catchUpTimeout)
	}
	if !r.mayWait() {
		a.end(wire.Verdict{Code: wire.Failed, Detail: "the node is stopping"})
		return
	}
	first, ok := r.behind.enter(a, r.cfg.CatchUpBytes)
	if !ok {
		a.end(wire.Verdict{Code: wire.Overloaded, Detail: "too many writes are waiting for a newer catalog"})
	}
	if first {
		go r.startBehind()
	} else {
		r.waiting.Done()
	}
}

// startBehind fetches the catalog that groups wait for, until none does.
func (r *Replica) startBehind() {
	defer r.waiting.Done()
	for first := r.behind.next(); first != nil; first = r.behind.next() {
		wanted := first.group.Version
		ctx, cancel := context.WithDeadline(r.ctx, first.deadline)
		v, verdict := r.catchUp(ctx, first.from, wanted)
		cancel()
		now := time.Now()
		switch verdict.Code {
		case wire.OK:
			for _, a := range r.behind.leave(func(a *apply) bool { return a.group.Version <= v.Version.Number }) {
				a.start(v)
			}
		case wire.Expired: // others may have more time
			endAll(r.behind.leave(func(a *apply) bool { return a == first || !a.deadline.After(now) }), verdict)
		default:
			endAll(r.behind.leave(func(a *apply) bool { return a.group.Version >= wanted }), verdict)
		}
	}
}

func endAll(groups []*apply, v wire.Verdict) {
	for _, a := range groups {
		a.end(v)
	}
}

// mayWait counts one more goroutine, unless the replica is closed.
func (r *Replica) mayWait() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed {
		return false
	}
	r.waiting.Add(1)
	return true
}

// catchUp returns a view of at least version, learnt from a node that has it.
func (r *Replica) catchUp(ctx context.Context, from ring.NodeID, version uint64) (*schema.View, wire.Verdict) {
	r.metrics.catchUps.Inc()
	err := r.env.CatchUp(ctx, from, version)
	if v := r.views.adopted.Load(); v != nil && v.Version.Number >= version {
		return v, wire.Verdict{}
	}
	switch {
	case errors.Is(err, context.DeadlineExceeded) || ctx.Err() != nil:
		return nil, wire.Verdict{Code: wire.Expired, Detail: fmt.Sprintf("the deadline passed while waiting for catalog version %d", version)}
	case err != nil:
		return nil, wire.VerdictFor(wire.Failed, fmt.Errorf("cannot fetch catalog version %d: %w", version, err))
	}
	return nil, wire.Verdict{Code: wire.Failed, Detail: fmt.Sprintf("catalog version %d was not adopted", version)}
}

// admit finds the table for a read or scan, once this node knows its last change as the
// sender does.
func (r *Replica) admit(ctx context.Context, from ring.NodeID, version uint64, table uint32, id token.RangeID) (*schema.TableView, wire.Verdict) {
	v := r.views.adopted.Load()
	if v == nil || version > v.Version.Number {
		var verdict wire.Verdict
		if v, verdict = r.catchUp(ctx, from, version); verdict.Code != wire.OK {
			return nil, verdict
		}
	}
	return tableOf(v, table, id, version)
}
