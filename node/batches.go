package node

import (
	"context"
	"time"

	"github.com/dunlindb/dunlin/batchlog"
	"github.com/dunlindb/dunlin/hlc"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/storage"
	"github.com/dunlindb/dunlin/wire"
)

// openBatchLog finds the logged batches that this node holds. It does so with hints switched off too.
func (n *Node) openBatchLog(store *storage.Hints) (err error) {
	n.batches, err = batchlog.New(batchlog.DefaultConfig(), batchlog.Env{
		Store:  store,
		Finish: func(ctx context.Context, g *wire.Group) error { return n.coordinator.Finish(ctx, g) },
		Logger: n.log, Registerer: n.env.Registry,
	})
	return err
}

// toHold is a group that waits until this node has the catalog that it was written by. A recovery
// keeps all that a survivor knows, so the ids in what is held never come to mean other tables or columns.
type toHold struct {
	node     *Node
	group    wire.Group
	deadline time.Time
	sink     wire.Sink
}

// Done holds the group, unless the catalog could not be had.
func (h *toHold) Done(tag uint32, v wire.Verdict) {
	switch action := h.group.Action(); {
	case v.Code != wire.OK:
		h.sink.Done(tag, v)
	case action == wire.HoldHint:
		h.node.hold(h.group, h.sink, tag)
	case action == wire.ForgetBatch:
		h.node.batches.Forget(&h.group)
		h.sink.Done(tag, wire.Verdict{})
	case !h.node.mayHold():
		h.sink.Done(tag, wire.Verdict{Code: wire.Failed, Detail: errHolding.Error()})
	default:
		g := h.group
		h.node.batches.Hold(&g, h.deadline, h.sink, tag)
	}
}

// Batches is how many logged batches this node holds for their coordinators.
func (n *Node) Batches() int { return n.batches.Held() }

// mayHold reports whether this node is a member that neither joins nor leaves.
func (n *Node) mayHold() bool {
	v := n.View()
	if v == nil {
		return false
	}
	me, ok := v.Ring.Index(n.Self())
	return ok && v.Ring.Member(me).State == ring.Normal
}

// holdings is all that this node keeps for others, and that fences must not refuse: hints, logged
// batches, and pending proposals of conditional writes.
type holdings struct{ n *Node }

// Promise is what all of them promise.
func (h holdings) Promise(limit hlc.Timestamp) (hlc.Timestamp, error) {
	limit = h.n.replica.BeforePending(limit)
	batches, err := h.n.batches.Promise(limit)
	if err != nil || h.n.hints == nil {
		return batches, err
	}
	hints, err := h.n.hints.Promise(limit)
	return min(batches, hints), err
}

// Oldest is when the oldest hint for a node was born.
func (h holdings) Oldest(target ring.NodeID) (born hlc.Timestamp, ok bool) {
	if h.n.hints == nil {
		return 0, false
	}
	return h.n.hints.Oldest(target)
}
