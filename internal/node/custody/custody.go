// Package custody treats as one whole what a node holds for others: hints, logged batches, and
// pending proposals of conditional writes. Fences, erasures and a node that leaves must wait for
// all three.
//
// It starts no goroutine. Packages hinted, batchlog and replica store and deliver what is held.
package custody

import (
	"errors"
	"fmt"
	"time"

	"github.com/dunlindb/dunlin/hinted"
	"github.com/dunlindb/dunlin/hinted/batchlog"
	"github.com/dunlindb/dunlin/internal/peer/members"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/storage"
)

// Env is what a Holder uses of the node around it.
type Env struct {
	members.Cluster
	// Hints is nil if hints are turned off.
	Hints   *hinted.Handoff
	Batches *batchlog.Log
	// Store opens a handle on the stored hints, which may date from a start with hints turned on.
	Store func() *storage.Hints
	// BeforePending lowers a limit to before this node's oldest pending proposal.
	BeforePending func(limit hlc.Timestamp) hlc.Timestamp
}

// Holder accepts what is to be held, and says what is outstanding. It is safe for concurrent use.
type Holder struct{ env Env }

// New makes a Holder.
func New(env Env) *Holder { return &Holder{env: env} }

// errHolding refuses hints on a node that is on its way out.
var errHolding = errors.New("this node is joining or leaving, and stores no hints or batches for other nodes")

// Pending returns a sink for the verdict on a group's catalog version. If that is good, the group is held.
func (h *Holder) Pending(g wire.Group, deadline time.Time, sink wire.Sink) wire.Sink {
	return &toHold{h, g, deadline, sink}
}

// toHold is a group that waits until this node has the catalog that it was written by. A recovery
// keeps all that a survivor knows, so the ids in what is held never come to mean other tables or columns.
type toHold struct {
	holder   *Holder
	group    wire.Group
	deadline time.Time
	sink     wire.Sink
}

// Done holds the group, unless the catalog could not be had.
func (w *toHold) Done(tag uint32, v wire.Verdict) {
	switch action := w.group.Action(); {
	case v.Code != wire.OK:
		w.sink.Done(tag, v)
	case action == wire.HoldHint:
		w.holder.hold(w.group, w.sink, tag)
	case action == wire.ForgetBatch:
		w.holder.env.Batches.Forget(&w.group)
		w.sink.Done(tag, wire.Verdict{})
	case !w.holder.mayHold():
		w.sink.Done(tag, wire.Verdict{Code: wire.Failed, Detail: errHolding.Error()})
	default:
		g := w.group
		w.holder.env.Batches.Hold(&g, w.deadline, w.sink, tag)
	}
}

// hold keeps a group for a replica that is not alive, and acknowledges it once
// it is on disk.
func (h *Holder) hold(g wire.Group, sink wire.Sink, tag uint32) {
	target := g.Target
	v := h.env.View()
	if h.env.Hints == nil || v == nil {
		sink.Done(tag, wire.Verdict{Code: wire.Failed, Detail: "this node does not store hints"})
		return
	}
	if _, member := v.Ring.Index(target); !member {
		sink.Done(tag, wire.Verdict{Code: wire.Failed, Detail: fmt.Sprintf("node %s is not a member", target)})
		return
	}
	if !h.mayHold() {
		sink.Done(tag, wire.Verdict{Code: wire.Failed, Detail: errHolding.Error()})
		return
	}
	g.Target = ring.NodeID{}
	h.env.Hints.Hold(target, &g, sink, tag)
}

// mayHold reports whether this node is a member that neither joins nor leaves.
func (h *Holder) mayHold() bool {
	v := h.env.View()
	if v == nil {
		return false
	}
	me, ok := v.Ring.Index(h.env.Self)
	return ok && v.Ring.Member(me).State == ring.Normal
}
