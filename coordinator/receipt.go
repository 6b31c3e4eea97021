package coordinator

import (
	"context"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/coordinator/internal/fanout"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// A receipt is made only if the client asks for it, if too few replicas have served the request, or if
// the request's Tracer wants it. So a fast success allocates nothing here. rounds.go has what
// conditional writes need in addition.

// Receipt says what happened to a request.
type Receipt = quorum.Receipt

// ReplicaReceipt is one replica's part in a request.
type ReplicaReceipt = quorum.ReplicaReceipt

// Tracer follows the reads and writes that a frontend makes for one request. It must be safe for
// concurrent use, and may be called after the request has ended.
type Tracer interface {
	// Wants reports whether a wait for replicas has lasted long enough to be noted.
	Wants(start time.Time, took time.Duration) bool
	// Note takes the receipt of such a wait, which may still go on. The receipt must not be changed.
	Note(*Receipt)
	// NoteFailure takes the error of a read or a plain write.
	NoteFailure(error)
}

// TracerKey is the key under which a context has its Tracer. It is exported so that a tracer can be
// that context, without an allocation.
type TracerKey struct{}

func tracerOf(ctx context.Context) Tracer {
	t, _ := ctx.Value(TracerKey{}).(Tracer)
	return t
}

// wants is Tracer.Wants for a wait that has lasted until now. The tracer may be nil.
func wants(t Tracer, start time.Time) bool { return t != nil && t.Wants(start, time.Since(start)) }

func noteFailure(t Tracer, err error) {
	if t != nil && err != nil {
		t.NoteFailure(err)
	}
}

// responseOf is the part of a replica whose call has ended. A timeout is the verdict of this node, and no response.
func responseOf(node ring.NodeID, code wire.Code, after time.Duration) ReplicaReceipt {
	if code == wire.Timeout {
		return ReplicaReceipt{Node: node, Outcome: quorum.Pending}
	}
	return ReplicaReceipt{Node: node, Outcome: code.String(), Latency: after}
}

// unaskedReceipt is for a request that fails before it is sent, because too few replicas are up.
func unaskedReceipt(view *schema.View, table *schema.TableView, at *quorum.Place, level quorum.Level, isUp func(ring.NodeID) bool) *Receipt {
	r := &Receipt{Table: table, Range: at.Range, Level: level, Version: view.Version.Number}
	for _, member := range view.Ring.Writers(at.Placement, at.Range) {
		replica := ReplicaReceipt{Node: view.Ring.Member(member).ID, Outcome: quorum.NotAsked}
		if !isUp(replica.Node) {
			replica.Outcome = quorum.Dead
		}
		r.Replicas = append(r.Replicas, replica)
	}
	return r
}

// newReceipt returns a receipt of the execution as of now, without replicas.
func (e *execution) newReceipt(at token.RangeID, level quorum.Level) *Receipt {
	return &Receipt{Table: e.table, Range: at, Level: level, Version: e.view.Version.Number, Start: e.start, Latency: time.Since(e.start)}
}

// addOthers completes a receipt with the replicas that the execution has left out.
func (e *execution) addOthers(r *Receipt) *Receipt {
	for _, member := range e.view.Ring.Writers(e.table.Placement, r.Range) {
		other := ReplicaReceipt{Node: e.view.Ring.Member(member).ID, Outcome: quorum.NotAsked}
		if slices.ContainsFunc(r.Replicas, func(listed ReplicaReceipt) bool { return listed.Node == other.Node }) {
			continue
		}
		if !e.c.reachable(other.Node) {
			other.Outcome = quorum.Dead
		}
		for _, sick := range e.sick {
			if sick.node == other.Node {
				other.Outcome = sick.why.Code.String()
			}
		}
		r.Replicas = append(r.Replicas, other)
	}
	return r
}

// receipt says what each replica of one of the machine's sets has last responded.
func (d *driver[Q, A]) receipt(set *fanout.Set) *Receipt {
	r := new(Receipt)
	d.fillReceipt(r, set)
	r.Latency = time.Since(d.start)
	return r
}

// fillReceipt is receipt without a latency, in the memory of an earlier one.
func (d *driver[Q, A]) fillReceipt(r *Receipt, set *fanout.Set) {
	at, _ := set.Ranges.From(0)
	*r = Receipt{Table: d.table, Range: at, Level: d.level, Version: d.view.Version.Number, Start: d.start, Replicas: r.Replicas[:0]}
	for position := range set.Replicas {
		r.Replicas = append(r.Replicas, d.replicaReceipt(set, position))
	}
	d.addOthers(r)
}

func (d *driver[Q, A]) replicaReceipt(set *fanout.Set, position int) ReplicaReceipt {
	node := set.Replicas[position].Node
	r := ReplicaReceipt{Node: d.nodeID(node), Outcome: quorum.NotAsked}
	hasOneSet := len(d.machine.Sets()) == 1
	responded := false
	for _, c := range d.calls {
		isForSet := hasOneSet || (set.Asked().Has(position) && c.ID == set.Request(position))
		switch {
		case c.Node != node || !isForSet:
		case c.done:
			responded = true
			r = responseOf(r.Node, verdictOf(c.err).Code, c.sent.Add(c.latency).Sub(d.start))
			if c.err == nil && set.Failed().Has(position) { // see rejectUnreadable
				r.Outcome = wire.Quarantined.String()
			}
		case !responded || !set.Reached(): // a set without its quorum waits for the later request
			r.Outcome, r.Latency = quorum.Pending, 0
		}
	}
	return r
}

// trace gives the tracer the receipt of the set that has waited longest, if it wants one.
func (d *driver[Q, A]) trace() {
	if wants(d.tracer, d.start) {
		d.tracer.Note(d.receipt(d.machine.Slowest()))
	}
}

// receipt is that of the first group which a repair still waits for, or which a replica has refused. The
// replicas of its set show their responses to the repair, and else to the read. p.mu is held.
func (p *repair) receipt() *Receipt {
	unstored := slices.IndexFunc(p.groups, func(g repairGroup) bool { return !g.stored() })
	set := p.groups[max(unstored, 0)].to.set
	r := p.readReceipt(&p.sets[set])
	for i := range r.Replicas {
		replica := &r.Replicas[i]
		for _, g := range p.groups {
			if g.to.set != set || g.to.node != replica.Node {
				continue
			}
			replica.Outcome, replica.Latency = quorum.Pending, 0
			if g.heard {
				*replica = responseOf(replica.Node, g.code, g.latency)
			}
			if !g.stored() {
				break
			}
		}
	}
	return r
}

// trace gives the tracer the receipt of a repair, if it wants one.
func (p *repair) trace() {
	if !wants(p.tracer, p.start) {
		return
	}
	p.tracer.Note(p.currentReceipt())
}

func (p *repair) currentReceipt() *Receipt {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.receipt()
}

// newReceipt returns a receipt of the write as of now, without replicas.
func (w *Write) newReceipt(table uint32, tok token.Token) *Receipt {
	view := w.terms.view
	return &Receipt{
		Table: view.Table(table), Range: tok.Range(), Level: w.terms.level, Version: view.Version.Number,
		Timestamp: w.timestamp, Start: w.start, Latency: time.Since(w.start),
	}
}

// makeReceipt says how each replica of a group has responded by now.
func (w *Write) makeReceipt(g *group) *Receipt {
	g.mu.Lock()
	defer g.mu.Unlock()
	r := w.newReceipt(g.table, g.token)
	later := w.start.Sub(g.d.start) // than the first write of the delivery
	for tag, code := range g.codes {
		replica := ReplicaReceipt{Node: g.replica(uint32(tag)), Outcome: quorum.Pending}
		switch {
		case code == codeDead && g.d.members[g.members[tag]] > 0:
			replica.Outcome = quorum.NotAsked
		case code == codeDead:
			replica.Outcome = quorum.Dead
		case code == codeHinted:
			replica.Outcome, replica.Latency = quorum.Hinted, g.responded[tag]-later
			r.Hinted = true
		case code >= 0:
			replica = responseOf(replica.Node, wire.Code(code), g.responded[tag]-later)
		}
		r.Replicas = append(r.Replicas, replica)
	}
	return r
}

// trace gives the tracer the receipt of the group that has waited longest, if it wants one. The write
// must have been sent.
func (w *Write) trace() {
	start := w.start.Add(w.prelude)
	if !wants(w.tracer, start) {
		return
	}
	slowest, longest := w.groups[0], time.Duration(0)
	for _, g := range w.groups {
		if waited := g.waited(); waited > longest {
			slowest, longest = g, waited
		}
	}
	r := w.makeReceipt(slowest)
	r.Start, r.Latency = start, r.Latency-w.prelude
	for i := range r.Replicas {
		r.Replicas[i].Latency = max(r.Replicas[i].Latency-w.prelude, 0)
	}
	w.tracer.Note(r)
}

// tracePrelude gives the tracer the receipt of a wait that precedes the sending of rows, if it wants
// one. It returns the value for Write.prelude.
func (w *Write) tracePrelude(receipt func() *Receipt) time.Duration {
	if w.tracer == nil {
		return 0
	}
	took := time.Since(w.start)
	if w.tracer.Wants(w.start, took) {
		w.tracer.Note(receipt())
	}
	return took
}
