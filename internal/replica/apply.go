package replica

import (
	"errors"
	"sync/atomic"
	"time"

	"github.com/dunlindb/dunlin/internal/model/bulk"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/replica/order"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// apply is one group on its way through the committers. It is pooled, and gone
// when its sink hears.
type apply struct {
	r        *Replica
	from     ring.NodeID
	group    wire.Group
	deadline time.Time
	sink     wire.Sink
	tag      uint32
	guard    func(*storage.Batch) bool // see applyIf; nil: the group is stored blind

	view    *schema.View // that it was planned by
	parts   []part       // one for each committer concerned
	shares  [][]span     // by committer: where its rows lie in the group
	blocks  []plannedBlock
	pending atomic.Int32 // parts that are not done
	verdict atomic.Pointer[wire.Verdict]
}

// span is consecutive entries of a group, as offsets in bytes.
type span struct{ from, to uint32 }

// part is what one committer does for a group. It is a storage.Item.
type part struct {
	a         *apply
	committer int
	rows      int             // staged
	bytes     int             // staged
	blockRows int             // of the staged rows, those in whole blocks
	decoded   [fallbacks]int  // rows of the other blocks
	entries   int             // staged, of secondary indexes
	retired   int             // rows below a retention floor, which are dropped
	repeated  int             // rows that the store has already, which are left out
	tooLate   bool            // its ingest time was behind the watermark
	suspects  []order.Suspect // rows of an ordered group, a hint or a repair that may be superseded
	changed   []token.RangeID // whose leaves' records it has changed
	deleted   []deletedStream
}

// Apply stores a group and tells sink, after the sync that makes it durable. It
// never blocks. g.Entries and g.Blocks must stay unchanged until sink has heard.
func (r *Replica) Apply(from ring.NodeID, g wire.Group, deadline time.Time, sink wire.Sink, tag uint32) {
	r.applyIf(nil, from, g, deadline, sink, tag)
}

// applyIf is Apply for a group of one range that is stored only if guard, which may read the batch,
// agrees. It runs on the committer's goroutine, unless the group is refused. If it does not agree,
// sink hears OK once all that it may have read is committed.
func (r *Replica) applyIf(guard func(*storage.Batch) bool, from ring.NodeID, g wire.Group, deadline time.Time, sink wire.Sink, tag uint32) {
	a, ok := r.applies.Get().(*apply)
	if !ok {
		a = &apply{r: r, parts: make([]part, 0, len(r.committers))}
	}
	a.from, a.group, a.deadline, a.sink, a.tag = from, g, deadline, sink, tag
	a.guard = guard
	a.submit()
}

// submit starts the group now, or once this node has its version of the catalog.
func (a *apply) submit() {
	r, g := a.r, &a.group
	if v := r.env.stalledWrites(); v.Code != wire.OK {
		a.end(v)
		return
	}
	if v := checkTTLStart(g, r.env.Clock); v.Code != wire.OK {
		a.end(v)
		return
	}
	if v := r.views.adopted.Load(); v == nil || g.Version > v.Version.Number {
		r.startLater(a)
	} else {
		a.start(v)
	}
}

// start plans the group by a view that has its version, and queues it.
func (a *apply) start(v *schema.View) {
	a.view = v
	if a.shares == nil {
		a.shares = make([][]span, len(a.r.committers))
	}
	if verdict := a.plan(); verdict.Code != wire.OK || len(a.parts) == 0 {
		a.end(verdict)
		return
	}
	a.pending.Store(int32(len(a.parts)))
	// Once the last part is queued, a may be gone.
	engine, parts := a.r.engine, a.parts
	for i := range parts {
		if err := engine.Submit(parts[i].committer, &parts[i]); err != nil {
			parts[i].Done(err)
		}
	}
}

// plan splits the rows among the committers, and checks that the entries can be read and may be
// stored by the view.
func (a *apply) plan() wire.Verdict {
	for rest := a.group.Entries; len(rest) > 0; {
		key, _, next, err := record.NextEntry(rest)
		if err != nil {
			return wire.Verdict{Code: wire.Failed, Detail: "cannot decode a mutation batch"}
		}
		k, err := record.ParseKey(key)
		if err != nil {
			return wire.Verdict{Code: wire.Failed, Detail: "cannot decode a row key"}
		}
		if _, v := tableOf(a.view, k.Table, k.Token.Range(), a.group.Version); v.Code != wire.OK {
			return v
		}
		size := len(a.group.Entries)
		a.assign(a.r.engine.CommitterOf(k.Token.Range()), span{uint32(size - len(rest)), uint32(size - len(next))})
		rest = next
	}
	return a.planBlocks()
}

// assign gives the next entry to a committer, which so need not walk the entries of the others.
func (a *apply) assign(committer int, entry span) {
	share := a.shares[committer]
	last := len(share) - 1
	switch {
	case last < 0:
		a.parts = append(a.parts, part{a: a, committer: committer})
	case share[last].to == entry.from:
		share[last].to = entry.to
		return
	}
	a.shares[committer] = append(share, entry)
}

// plannedRow is an entry of a group, whole and in its two parts.
type plannedRow struct{ entry, key, value []byte }

// each yields the part's rows, in the order of the group.
func (p *part) each(yield func(plannedRow) bool) {
	share := p.a.shares[p.committer]
	if len(p.a.parts) == 1 { // a guard may have replaced the entries, as that of an increment does
		share = []span{{0, uint32(len(p.a.group.Entries))}}
	}
	for _, s := range share {
		if !eachEntry(p.a.group.Entries[s.from:s.to], yield) {
			return
		}
	}
}

// eachEntry yields entries that were read before, and reports whether it has yielded all.
func eachEntry(entries []byte, yield func(plannedRow) bool) bool {
	for len(entries) > 0 {
		key, value, next, _ := record.NextEntry(entries)
		if !yield(plannedRow{entries[:len(entries)-len(next)], key, value}) {
			return false
		}
		entries = next
	}
	return true
}

// Bytes is what the part counts in its queue.
func (p *part) Bytes() int { return bulk.Cost(p.a.group.Bytes())/len(p.a.parts) + 1 }

// Frees reports whether the group only deletes.
func (p *part) Frees() bool { return p.a.group.OnlyDeletes() }

// Stage puts the part's rows into the committer's batch, on its goroutine, if
// the view that it serves by allows: all of them or none.
func (p *part) Stage(b *storage.Batch) {
	a, c := p.a, &p.a.r.committers[p.committer]
	view, hasCutoffs := a.r.views.committers[p.committer].view, a.r.views.committers[p.committer].hasCutoffs
	if !p.mayStage(b, view) {
		return
	}
	if c.leaves.failed.Swap(false) {
		c.leaves.rewriteDirty(b)
	}
	// A finished proposal counts on rows that a new or repaired replica has only by anti-entropy, so they
	// must be as durable as votes. Paxos state that comes after them takes them along.
	if a.group.Pulled && c.hasPaxosState() {
		b.Sync()
	}
	past := &a.r.Watermark.committers[p.committer]
	p.tooLate = a.r.Watermark.noteAppend(a.group.Place, past.Closed())
	late, mayRepeat := a.lateness()
	if late {
		a.r.Sums.noteBehind()
	}
	s := staging{
		part: p, batch: b, state: c, view: view, past: past, accepted: a.group.Born.Seconds(),
		hasCutoffs: hasCutoffs, needsNotes: a.group.Place == 0 || p.tooLate, mayRepeat: mayRepeat,
	}
	if err := s.stageBlocks(); err != nil {
		a.refuse(badBlock(a, err))
	} else {
		s.warm()
		s.stageRows(p.each)
	}
	c.storeBound(b, view)
	p.changed = c.leaves.takeChanged()
}

// mayStage refuses the group if the part has expired, or the fence or the committer's view forbids it.
// Otherwise the group's guard decides.
func (p *part) mayStage(b *storage.Batch, view *schema.View) bool {
	a := p.a
	if !a.deadline.IsZero() && time.Now().After(a.deadline) {
		a.refuse(wire.Verdict{Code: wire.Expired, Detail: "the deadline passed in the queue"})
		return false
	}
	if fence := a.r.Fence.committers[p.committer]; a.group.Born <= fence && fence > 0 {
		p.refuseFenced()
		return false
	}
	if view != a.view {
		if v := p.check(view); v.Code != wire.OK {
			a.refuse(v)
			return false
		}
	}
	return a.guard == nil || a.guard(b)
}

// check is plan for the part's rows, by the committer's view, which is a newer one.
func (p *part) check(v *schema.View) wire.Verdict {
	for row := range p.each {
		if verdict := p.a.checkKey(v, row.key); verdict.Code != wire.OK {
			return verdict
		}
	}
	return p.checkBlocks(v)
}

func (a *apply) checkKey(v *schema.View, key []byte) wire.Verdict {
	t, _ := record.KeyToken(key)
	table, _ := record.KeyTable(key)
	_, verdict := tableOf(v, table, t.Range(), a.group.Version)
	return verdict
}

// retired reports whether a row lies below its table's retention floor.
func retired(v *schema.View, key []byte) bool {
	window, ok := record.KeyWindow(key)
	if !ok {
		return false
	}
	table, _ := record.KeyTable(key)
	t := v.Table(table)
	return t != nil && window < t.Floor
}

// Done hears that the batch with the part is synced, or why it is not.
func (p *part) Done(err error) {
	a, m := p.a, p.a.r.metrics
	a.r.Leaves.ranges.settled(p.changed)
	a.r.deletions.note(p.deleted, a.r.started, a.deadline)
	switch {
	case err == nil:
		m.appliedRows.Add(float64(p.rows))
		m.appliedBytes.Add(float64(p.bytes))
		a.r.Indexes.Wrote(p.entries)
		if len(a.blocks) > 0 {
			m.countBlocks(p.blockRows, &p.decoded)
		}
		if p.retired > 0 {
			m.retiredRows.Add(float64(p.retired))
		}
		if p.repeated > 0 {
			m.repeatedRows.Add(float64(p.repeated))
		}
		if p.tooLate {
			a.refuse(wire.Verdict{Code: wire.Late, Detail: "the write is behind the tail watermark"})
		}
	case errors.Is(err, storage.ErrOverloaded):
		a.r.Sums.noteBehind()
		a.refuse(wire.VerdictFor(wire.Overloaded, err))
	default:
		a.r.committers[p.committer].bounds.Lose()
		if p.rows > 0 {
			a.r.committers[p.committer].leaves.failed.Store(true)
			a.r.committers[p.committer].sums.restart()
			a.r.Directory.Lose()
		}
		a.refuse(wire.VerdictFor(wire.Failed, err))
	}
	if a.pending.Add(-1) > 0 {
		return
	}
	if v := a.verdict.Load(); v != nil {
		a.end(*v)
		return
	}
	a.acknowledge()
}

// refuse keeps the first verdict other than OK, and reports whether this is it; the
// group's sink will hear it.
func (a *apply) refuse(v wire.Verdict) (first bool) { return a.verdict.CompareAndSwap(nil, &v) }

// end gives the apply back and tells the sink.
func (a *apply) end(v wire.Verdict) {
	r, sink, tag := a.r, a.sink, a.tag
	if v.Code != wire.OK {
		r.metrics.refusedGroups[v.Code].Inc()
	}
	for i := range a.parts {
		committer := a.parts[i].committer
		a.shares[committer] = a.shares[committer][:0]
	}
	clear(a.parts)
	clear(a.blocks)
	*a = apply{r: r, parts: a.parts[:0], shares: a.shares, blocks: a.blocks[:0]}
	r.applies.Put(a)
	sink.Done(tag, v)
}

// refuseFenced refuses a part that was accepted at or below the fence. Other parts of its group
// may have come before the fence, on their committers.
func (p *part) refuseFenced() {
	a := p.a
	if a.refuse(wire.Verdict{Code: wire.Fenced, Detail: "the write is older than the write fence"}) {
		a.r.metrics.lateRows.Add(float64(a.group.Count))
		a.r.env.Logger.Warn("refused a write that arrived after the write fence; anti-entropy will deliver its rows",
			"from", a.from, "rows", a.group.Count, "born", a.group.Born.Time())
	}
}
