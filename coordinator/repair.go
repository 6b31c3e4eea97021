package coordinator

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/dunlindb/dunlin/coordinator/page"
	"github.com/dunlindb/dunlin/coordinator/quorum"
	"github.com/dunlindb/dunlin/internal/bulk"
	"github.com/dunlindb/dunlin/record"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/schema"
	"github.com/dunlindb/dunlin/wire"
)

// repair is a read repair on its way: what was merged goes, through the ordinary
// apply, to the replicas that lack it. It is the sink of their verdicts.
type repair struct {
	c         *Coordinator
	groups    []repairGroup
	extension extension
	deadline  time.Time
	wake      chan struct{} // one token: it is known whether enough replicas are equal

	mu      sync.Mutex    // guards the fields below
	equals  quorum.Equals // by candidate
	decided bool
	stale   staleError // the newest catalog that a replica told of
	lost    bool       // a replica could not be reached
}

// extension is the longer time that a bulk repair has. The caller of a read cannot choose a
// timeout by size, because sizes are known only once replicas have responded.
type extension struct {
	ctx      context.Context // the caller's, without the read's timeout; nil: there is no extension
	deadline time.Time
}

func (c *Coordinator) newExtension(ctx context.Context, start time.Time, o ReadOptions) extension {
	if o.BulkTimeout <= c.readTimeout(o) {
		return extension{}
	}
	return extension{ctx: ctx, deadline: start.Add(o.BulkTimeout)}
}

// lostError: a replica has answered a read, and was gone before it was repaired.
type lostError struct{ error }

// pieceBytes is the size of a group that nodes of any version take.
const pieceBytes = 1 << 20

// repairBytes is up to which size the repair of a partition is one group: as far as a mutation is.
func (c *Coordinator) repairBytes(v *schema.View) int {
	switch {
	case !v.Upgraded:
		return pieceBytes
	case v.Features >= schema.FeatureLargeRows:
		return bulk.MutationMax
	}
	return c.cfg.MutationBytes
}

// repairGroup is one group for one candidate.
type repairGroup struct {
	candidate int
	target    ring.NodeID
	wire      wire.Group
	waits     bool // for the verdict on the group before it
}

// repair makes the replicas equal that were found behind. Blocking, it returns
// when as many replicas as the level asks for have what the read answers, so that
// a later read cannot answer less; the error is that they could not be had in time.
func (r *reader) repair(t *schema.TableView) (repaired bool, err error) {
	if r.sets.Single() || t.ReadRepair == schema.RepairOff || r.agreed {
		return false, nil
	}
	p := r.planRepair(t)
	if repaired, err = p.send(r.ctx, t); err != nil {
		err = p.explain(err)
	}
	return repaired, err
}

// explain marks the error of a repair if reading again may succeed.
func (p *repair) explain(err error) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case p.stale.version > 0:
		return &staleError{version: p.stale.version, from: p.stale.from, err: err}
	case p.lost:
		return lostError{err}
	}
	return err
}

// send sends the groups, and waits for them if the table says so.
func (p *repair) send(ctx context.Context, t *schema.TableView) (repaired bool, err error) {
	if len(p.groups) == 0 {
		return false, nil
	}
	mode := cmp.Or(t.ReadRepair, schema.RepairBlocking)
	p.c.metrics.repairs.WithLabelValues(string(mode)).Inc()
	if mode == schema.RepairAsync && !p.c.admission.MayRepair() {
		p.c.metrics.repairsShed.Inc()
		return false, nil
	}
	if p.extension.ctx != nil && p.bytes() > bulk.Threshold {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(p.extension.ctx, p.extension.deadline)
		defer cancel()
	}
	p.deadline, _ = ctx.Deadline()
	size := 0
	for i := range p.groups {
		g := &p.groups[i]
		p.c.admission.BeginTask()
		if i > 0 && g.target != p.groups[i-1].target {
			size = 0
		}
		g.waits = size > pieceBytes // all at once, a large row would overrun the replica's queue
		size += len(g.wire.Entries)
	}
	for i := range p.groups {
		if !p.groups[i].waits {
			p.apply(i)
		}
	}
	if mode == schema.RepairAsync {
		return false, nil
	}
	return true, p.wait(ctx)
}

// bytes is the size of all groups.
func (p *repair) bytes() (total int) {
	for i := range p.groups {
		total += len(p.groups[i].wire.Entries)
	}
	return total
}

func (p *repair) apply(i int) {
	g := &p.groups[i]
	p.c.metrics.repairedRows.Add(float64(g.wire.Count))
	p.c.env.Peers.Apply(g.target, &g.wire, p.deadline, p, uint32(i))
}

// planRepair finds out who lacks what, and cuts it into groups.
func (r *reader) planRepair(t *schema.TableView) *repair {
	p := &repair{c: r.c, extension: r.extension, wake: make(chan struct{}, 1), equals: quorum.NewEquals(r.sets, len(r.candidates))}
	for i := range r.candidates {
		rows, head := r.page.Lacks(i)
		complete := r.page.Complete(i)
		if len(rows) == 0 && head == nil {
			if complete {
				p.equals.Has(i)
			}
			continue
		}
		groups := r.repairGroups(t, i, rows, head)
		p.equals.Lacks(i, len(groups), complete)
		p.groups = append(p.groups, groups...)
	}
	return p
}

// repairGroups encodes what a candidate lacks. The groups are born when the read
// began: a repair that is late cannot bring back what was purged meanwhile.
func (r *reader) repairGroups(t *schema.TableView, candidate int, rows []page.Lack, head []byte) (groups []repairGroup) {
	most := r.c.repairBytes(r.view)
	add := func(key, value []byte) {
		n := len(groups)
		if n == 0 || len(groups[n-1].wire.Entries)+record.EntrySize(key, value) > most {
			groups = append(groups, repairGroup{
				candidate: candidate, target: r.candidates[candidate].id,
				wire: wire.Group{Version: r.wire.Version, Born: r.born},
			})
			n++
		}
		g := &groups[n-1].wire
		g.Entries = record.AppendEntry(g.Entries, key, value)
		g.Count++
	}
	if head != nil {
		inPieces(t.Shape.AppendHeadKey(nil, r.token, r.wire.Partition), head, add)
	}
	if r.wire.Reverse {
		slices.Reverse(rows)
	}
	for _, row := range rows {
		key, err := t.Shape.AppendRowKey(nil, r.token, r.wire.Partition, row.Suffix)
		if err != nil { // a replica has answered a row that the table cannot have
			r.c.env.Logger.Error("read repair skipped an invalid row", "table", t.FullName(), "replica", r.candidates[candidate].id, "error", err)
			continue
		}
		inPieces(key, row.Fragment, add)
	}
	return groups
}

// inPieces adds a row or head in fragments that fit a group: it may have grown beyond any write.
func inPieces(key, fragment []byte, add func(key, piece []byte)) {
	space, _ := record.KeySpace(key)
	pieces, err := record.Pieces(space, fragment, pieceBytes)
	if err != nil {
		pieces = [][]byte{fragment} // for the replica to judge
	}
	for _, piece := range pieces {
		add(key, piece)
	}
}

// Done hears a replica's verdict on one of the groups.
func (p *repair) Done(tag uint32, v wire.Verdict) {
	g := &p.groups[tag]
	if v.Code != wire.OK {
		p.c.metrics.repairFailures.WithLabelValues(v.Code.String()).Inc()
		if hintable(v.Code) {
			p.c.keep(g.target, &g.wire)
		}
	}
	p.mu.Lock()
	if v.Code == wire.StaleCatalog && v.Version > p.stale.version {
		p.stale.version, p.stale.from = v.Version, g.target
	}
	p.lost = p.lost || v.Code == wire.Unreachable
	before := p.decided
	p.equals.Hear(g.candidate, v.Code == wire.OK)
	p.decided = p.equals.Decided()
	wake := p.decided && !before
	p.mu.Unlock()
	if wake {
		p.wake <- struct{}{}
	}
	if next := int(tag) + 1; next < len(p.groups) && p.groups[next].waits {
		p.apply(next)
	}
	p.c.admission.EndTask()
}

// wait returns when enough replicas are equal. The error is that they are not: an
// answer would promise what the next read may not see.
func (p *repair) wait(ctx context.Context) error {
	if p.missing() == nil {
		return nil // who is behind was asked beyond the level
	}
	select {
	case <-p.wake:
	case <-ctx.Done():
	}
	return p.missing()
}

// missing is the error that too few replicas are equal by now.
func (p *repair) missing() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.equals.Enough() {
		return nil
	}
	return p.equals.Err()
}

// reportConflicts counts rows of an append-only table that have two payloads, and
// logs them.
func (c *Coordinator) reportConflicts(t *schema.TableView, partition []byte, rows int) {
	c.metrics.conflicts.Add(float64(rows))
	c.env.Logger.Warn("rows with the same id have different payloads; the later write wins",
		"table", t.FullName(), "partition", string(partition), "rows", rows)
}
