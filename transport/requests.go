package transport

import (
	"context"
	"fmt"
	"time"

	"github.com/dunlindb/dunlin/internal/bulk"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/wire"
)

// Apply sends a group to a node, copying it, and never blocks. The sink hears
// once: from inside this call if the group is refused here (and possibly so if
// the node is this one). A timeout counts from the deadline; the answer of a
// group that was sent may still come later, and is only counted. The id is for GiveUp.
//
// Groups may arrive in any order, except those of the batch log.
//
// Entries of more than 2 MiB are not copied, and must never change afterwards.
func (t *Transport) Apply(to ring.NodeID, g *wire.Group, deadline time.Time, sink wire.Sink, tag uint32) (id uint32) {
	p := t.peer(to)
	if p == nil {
		sink.Done(tag, notPeer(to))
		return 0
	}
	o := caller{sink: sink, tag: tag}
	if p.local {
		return p.applyHere(g, deadline, o)
	}
	head, tail := *g, []byte(nil)
	if len(g.Entries) > bulk.Threshold {
		head.Entries, tail = nil, g.Entries
	}
	encode := func(b []byte) []byte { return wire.AppendGroup(b, &head) }
	_, id, refused := p.enter(p.writeLane(g), wire.KindApply, wire.GroupSize(g), deadline, o, encode, tail)
	if refused.Code != wire.OK {
		sink.Done(tag, refused)
	}
	return id
}

// GiveUp ends the wait for the answer to a group, by the id that Apply returned: the
// sink hears of a timeout now, from inside this call, unless it has heard already.
func (t *Transport) GiveUp(to ring.NodeID, id uint32, sink wire.Sink, tag uint32) {
	if p := t.peer(to); p != nil && p.forget(id, caller{sink: sink, tag: tag}) {
		sink.Done(tag, wire.Verdict{Code: wire.Timeout, Detail: "cancelled before the deadline"})
	}
}

// Read asks a node for a slice of one partition. The error is nil exactly if
// the answer's verdict is OK, and an *Error otherwise, unless ctx was cancelled.
// ctx should have a deadline; without one Config.CallTimeout is used. The
// answer's slices belong to the caller.
func (t *Transport) Read(ctx context.Context, to ring.NodeID, r *wire.ReadRequest) (wire.ReadAnswer, error) {
	p := t.peer(to)
	if p == nil {
		v := notPeer(to)
		return wire.ReadAnswer{Verdict: v}, v.Err()
	}
	ctx, cancel := t.withDeadline(ctx)
	defer cancel()
	if p.local {
		permit, ok := t.own.acquire(ctx)
		if !ok {
			return wire.ReadAnswer{Verdict: verdictNoReader}, verdictNoReader.Err()
		}
		defer permit.release()
		a := t.env.Handler.Read(ctx, t.env.Self, r)
		return a, a.Verdict.Err()
	}
	size := wire.ReadRequestSize(r)
	verdict, payload, err := p.ask(ctx, wire.KindRead, size, func(b []byte) []byte { return wire.AppendReadRequest(b, r) })
	if err != nil {
		return wire.ReadAnswer{Verdict: verdict}, err
	}
	var a wire.ReadAnswer
	if err := wire.DecodeReadAnswer(payload, &a); err != nil {
		v := wire.Verdict{Code: wire.Failed, Detail: err.Error()}
		return wire.ReadAnswer{Verdict: v}, v.Err()
	}
	return a, nil
}

// List asks a node for names of partitions, under the rules of Read.
func (t *Transport) List(ctx context.Context, to ring.NodeID, r *wire.ListRequest) (wire.ListAnswer, error) {
	p := t.peer(to)
	if p == nil {
		v := notPeer(to)
		return wire.ListAnswer{Verdict: v}, v.Err()
	}
	ctx, cancel := t.withDeadline(ctx)
	defer cancel()
	if p.local {
		a := t.env.Handler.List(ctx, t.env.Self, r)
		return a, a.Verdict.Err()
	}
	size := wire.ListRequestSize(r)
	verdict, payload, err := p.ask(ctx, wire.KindList, size, func(b []byte) []byte { return wire.AppendListRequest(b, r) })
	if err != nil {
		return wire.ListAnswer{Verdict: verdict}, err
	}
	var a wire.ListAnswer
	if err := wire.DecodeListAnswer(payload, &a); err != nil {
		v := wire.Verdict{Code: wire.Failed, Detail: err.Error()}
		return wire.ListAnswer{Verdict: v}, v.Err()
	}
	return a, nil
}

// Scan asks a node for rows of many partitions, under the rules of Read.
func (t *Transport) Scan(ctx context.Context, to ring.NodeID, r *wire.ScanRequest) (wire.ScanAnswer, error) {
	p := t.peer(to)
	if p == nil {
		v := notPeer(to)
		return wire.ScanAnswer{Verdict: v}, v.Err()
	}
	ctx, cancel := t.withDeadline(ctx)
	defer cancel()
	if p.local {
		permit, ok := t.own.acquire(ctx)
		if !ok {
			return wire.ScanAnswer{Verdict: verdictNoReader}, verdictNoReader.Err()
		}
		defer permit.release()
		a := t.env.Handler.Scan(ctx, t.env.Self, r)
		return a, a.Verdict.Err()
	}
	request := wire.AppendScanRequest(make([]byte, 0, 512), r)
	verdict, payload, err := p.ask(ctx, wire.KindScan, len(request), func(b []byte) []byte { return append(b, request...) })
	if err != nil {
		return wire.ScanAnswer{Verdict: verdict}, err
	}
	var a wire.ScanAnswer
	if err := wire.DecodeScanAnswer(payload, &a); err != nil {
		v := wire.Verdict{Code: wire.Failed, Detail: err.Error()}
		return wire.ScanAnswer{Verdict: v}, v.Err()
	}
	return a, nil
}

var verdictNoReader = wire.Verdict{Code: wire.Expired, Detail: "the deadline passed while the read was queued"}

// ask sends a read, listing or scan and waits for its answer, at most until ctx ends.
func (p *peer) ask(ctx context.Context, kind wire.Kind, size int, encode func([]byte) []byte) (wire.Verdict, []byte, error) {
	deadline, _ := ctx.Deadline()
	c := &call{done: make(chan struct{})}
	l, id, refused := p.enter(p.readLane(), kind, size, deadline, caller{call: c}, encode, nil)
	if refused.Code != wire.OK {
		return refused, nil, refused.Err()
	}
	return l.await(ctx, id, c)
}

// ask is peer.ask on one line.
func (l *line) ask(ctx context.Context, kind wire.Kind, size int, encode func([]byte) []byte) (wire.Verdict, []byte, error) {
	deadline, _ := ctx.Deadline()
	c := &call{done: make(chan struct{})}
	id, refused := l.enter(kind, size, deadline, caller{call: c}, encode)
	if refused.Code != wire.OK {
		return refused, nil, refused.Err()
	}
	return l.await(ctx, id, c)
}

// await waits for the answer to a query, and gives it up when ctx ends.
func (l *line) await(ctx context.Context, id uint32, c *call) (wire.Verdict, []byte, error) {
	select {
	case <-c.done:
	case <-ctx.Done():
		if l.abandon(id, c) {
			if ctx.Err() == context.DeadlineExceeded {
				return wire.Verdict{Code: wire.Timeout}, nil, wire.Verdict{Code: wire.Timeout}.Err()
			}
			return wire.Verdict{Code: wire.Failed, Detail: "cancelled"}, nil, ctx.Err()
		}
	}
	return c.verdict, c.payload, c.verdict.Err()
}

// applyHere gives a group to this node's own handler, with a private copy of
// its entries unless they are bulk. It takes a slot like any other, so bounds, deadline and metrics
// are the same.
func (p *peer) applyHere(g *wire.Group, deadline time.Time, o caller) (id uint32) {
	own := *g
	if len(g.Entries) <= bulk.Threshold {
		o.entries = p.t.pool.Get(len(g.Entries))
		copy(*o.entries, g.Entries)
		own.Entries = *o.entries
	}
	id, refused := p.requests.enter(wire.KindApply, wire.GroupSize(g), deadline, o, nil)
	if refused.Code != wire.OK {
		if o.entries != nil {
			p.t.pool.Put(o.entries)
		}
		o.sink.Done(o.tag, refused)
		return 0
	}
	p.t.env.Handler.Apply(p.ID, own, deadline, (*here)(p), id)
	return id
}

// here is this node's own peer as the Sink of the groups that it was given; the
// tag is the slot's id.
type here peer

// Done frees the slot, and tells the caller unless it has timed out.
func (h *here) Done(tag uint32, v wire.Verdict) {
	p := (*peer)(h)
	ids := [1]uint32{tag}
	var space [1]outcome
	outcomes, _ := p.requests.answered(ids[:], wire.KindApply, v, nil, space[:0])
	for i := range outcomes {
		if entries := outcomes[i].entries; entries != nil {
			p.t.pool.Put(entries)
		}
	}
	p.requests.conclude(outcomes)
}

func notPeer(id ring.NodeID) wire.Verdict {
	return wire.Verdict{Code: wire.Unreachable, Detail: fmt.Sprintf("node %s is not a peer", id)}
}

func tooLarge(size, limit int) wire.Verdict {
	return wire.Verdict{Code: wire.Failed, Detail: fmt.Sprintf("the request has %d bytes, but the limit is %d", size, limit)}
}
