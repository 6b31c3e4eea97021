package transport

import (
	"context"
	"fmt"
	"time"

	"github.com/dunlindb/dunlin/internal/model/bulk"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/ring"
)

// Apply sends a group to a node, copying it, and never blocks. The sink hears
// once: from inside this call if the group is refused here (and possibly so if
// the node is this one). A timeout counts from the deadline; the answer of a
// group that was sent may still come later, and is only counted. The id is for GiveUp.
//
// Groups may arrive in any order, except those of the batch log.
//
// Entries of more than 2 MiB, and blocks, are not copied, and must never change afterwards.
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
	head := *g
	payload := requestPayload{size: wire.GroupSize(g)}
	switch {
	case len(g.Entries) > bulk.Threshold:
		head.Entries, payload.tail = nil, g.Entries
	case len(g.Blocks) > 0 && 2*len(g.Entries) < payload.size: // most of it is compressed already
	case t.compresses(payload.size, ""):
		encoder := newCompressor()
		defer encoder.Release()
		payload.compressed = compressGroup(encoder, *g)
	}
	encode := func(b []byte) []byte { return wire.AppendGroup(b, &head) }
	_, id, refused := p.enter(p.writeLane(g), wire.KindApply, payload, deadline, o, encode)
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

// await waits for the response to a call, and abandons the call when ctx ends.
func (l *line) await(ctx context.Context, id uint32, c *call) ([]byte, error) {
	select {
	case <-c.done:
	case <-ctx.Done():
		if l.abandon(id, c) {
			if ctx.Err() == context.DeadlineExceeded {
				return nil, wire.Verdict{Code: wire.Timeout}.Err()
			}
			return nil, ctx.Err()
		}
	}
	return c.payload, c.verdict.Err()
}

// applyHere gives a group to this node's own handler, with a private copy of
// its entries unless they are bulk. It takes a slot like any other, so bounds, deadline and metrics
// are the same.
func (p *peer) applyHere(g *wire.Group, deadline time.Time, o caller) (id uint32) {
	own := *g
	if len(g.Entries) > 0 && len(g.Entries) <= bulk.Threshold {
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
