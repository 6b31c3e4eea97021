package coordinator

import (
	"context"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/coordinator/internal/fanout"
	"github.com/dunlindb/dunlin/coordinator/internal/page"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/ring/token"
)

// reader is one attempt of a read of one partition. It asks the nearest replica for data, and others
// for digests. If they differ, it merges the rows of all, and repairs the stale ones.
type reader struct {
	driver[wire.ReadRequest, wire.ReadAnswer]
	request wire.ReadRequest // of the first round
	page    *page.Page       // its sources are the positions in the replica set
	quorum  quorum.Sets
	token   token.Token
	born    hlc.Timestamp // when it began

	merging  bool // the first round has not settled the page
	repaired bool
}

type readCall = call[wire.ReadRequest, wire.ReadAnswer]

// newReader chooses the replicas. The error says that the level cannot be reached.
func newReader(ctx context.Context, e execution, req *ReadRequest) (_ *reader, err error) {
	c := e.c
	r, ok := c.readers.Get().(*reader)
	if !ok {
		r = new(reader)
	}
	r.token, r.born = token.Of(req.Partition), c.env.Clock.Begun()
	err = r.init(ctx, e, &target{level: req.Options.Level, ranges: rangeOf(r.token), among: req.among},
		fanoutSpec[wire.ReadRequest, wire.ReadAnswer]{
			Config: fanout.Config{Digests: true}, build: r.buildRequest, send: c.env.Peers.Read, startCall: c.env.StartRead,
		})
	if err != nil {
		return nil, err
	}
	set := &r.machine.Sets()[0]
	r.quorum = set.Quorum
	r.request = e.replicaRequest(req, r.token, set, c.env.Clock.Physical().Unix())
	r.page = e.newPage(&r.request, set, req.stored)
	return r, nil
}

// replicaRequest is what the replicas of a set are asked for a read, at a time in Unix seconds.
func (e *execution) replicaRequest(req *ReadRequest, tok token.Token, set *fanout.Set, now int64) wire.ReadRequest {
	return wire.ReadRequest{
		Version: e.view.ChangedAt(e.table, tok.Range()), Table: e.table.ID, Partition: req.Partition,
		Start: req.Start, End: req.End, Spans: req.Spans, Reverse: req.Reverse,
		MaxRows: wire.AtMost(req.MaxRows, e.c.cfg.PageRows), MaxBytes: wire.AtMost(req.MaxBytes, e.c.cfg.PageBytes),
		Now: now, Tombstones: tombstoneScope(req, set.Quorum),
	}
}

// newPage begins the page for the responses to a request. Its memory may go back to Coordinator.pages.
func (e *execution) newPage(q *wire.ReadRequest, set *fanout.Set, stored bool) *page.Page {
	memory, _ := e.c.pages.Get().(*page.Memory)
	return page.New(page.Config{
		Sets: set.Quorum, Sources: len(set.Replicas),
		Reverse: q.Reverse, MaxRows: q.MaxRows, MaxBytes: q.MaxBytes, Now: q.Now,
		Hidden: retiredIn(e.table), AppendOnly: e.table.AppendOnly, Stored: stored, Memory: memory,
	})
}

// free gives back the memory of the responses. The reader itself is used again if its
// only call was inline: no other goroutine has then seen it.
func (r *reader) free() {
	c := r.c
	for call := range r.responses() {
		if call.response.Free != nil {
			call.response.Free()
		}
	}
	if r.finished == nil && !r.merging {
		*r = reader{}
		c.readers.Put(r)
	}
}

// tombstoneScope says which range tombstones a read needs of the replicas.
func tombstoneScope(req *ReadRequest, sets quorum.Sets) record.TombstoneScope {
	headOnly := record.Span{Start: req.Start, End: req.End}.Empty()
	switch {
	case headOnly:
		return record.AllTombstones
	case sets.Single() && !req.stored:
		return record.TombstonesOverRows
	}
	return record.TombstonesInSlice
}

// retiredIn returns which rows of a table lie below its retention floor: replicas
// that are behind may still have some.
func retiredIn(t *schema.TableView) func(suffix []byte) bool {
	if t.Floor == 0 {
		return nil
	}
	return func(suffix []byte) bool {
		w, err := t.Shape.WindowOf(suffix)
		return err == nil && w < t.Floor
	}
}

// run fills the page, and repairs the replicas that were found stale.
func (r *reader) run() (err error) {
	defer r.stop()
	if err := r.wait(nil); err != nil {
		return err
	}
	if r.takeFirstRound() && r.page.Done() {
		return nil
	}
	if err := r.merge(); err != nil {
		return err
	}
	r.reportConflicts()
	if r.quorum.Single() || r.table.ReadRepair == schema.RepairOff {
		return nil
	}
	p := r.planRepair()
	r.repaired, err = p.run(r.ctx)
	if p.awaited {
		r.tracer = nil // it has the repair's receipt, which says more than that of the read
	}
	return err
}

// buildRequest asks for the whole slice in the first round, and later for what the page has not merged.
func (r *reader) buildRequest(to fanout.Request) wire.ReadRequest {
	request := r.request
	request.Digest = to.Digest
	if !r.merging {
		return request
	}
	r.c.metrics.shortReads.Inc()
	after, rows, _ := r.page.Ask(to.Position, r.c.cfg.PageRows)
	request.MaxRows = rows
	switch {
	case after == nil:
	case request.Reverse:
		request.End = after
	default:
		request.Start = successor(after)
	}
	return request
}

// successor returns the first key after the given one.
func successor(key []byte) []byte { return append(slices.Clip(key), 0) }

// takeFirstRound gives the data of the first round to the page, and reports whether all responses are
// equal. Then one replica's rows stand for all.
func (r *reader) takeFirstRound() (equal bool) {
	var data *readCall
	for c := range r.responses() {
		if !c.Digest {
			data = c
		}
	}
	if !r.quorum.Single() && !r.allEqual(data) {
		r.c.metrics.mismatches.Inc()
		for c := range r.responses() {
			if !c.Digest {
				r.take(c)
			}
		}
		return false
	}
	r.take(data)
	r.page.MergeAgreed()
	for c := range r.responses() {
		r.page.Agrees(c.Position)
	}
	return true
}

// allEqual compares all responses with one that has data. Whether a limit has ended a response is
// part of it: a replica that has no more rows does not speak for one that has.
func (r *reader) allEqual(data *readCall) bool {
	want := r.page.Digest(data.Position, &data.response)
	for c := range r.responses() {
		digest := c.response.Digest
		if c == data {
			continue
		}
		if !c.Digest {
			digest = r.page.Digest(c.Position, &c.response)
		}
		if digest != want || c.response.More != data.response.More {
			return false
		}
	}
	return true
}

// merge fills the page from the rows of a quorum. Rows that one replica sends may be deleted on
// another, so each is asked for more whenever the merge has used up what it sent.
func (r *reader) merge() error {
	r.merging = true
	halfway := r.halfway(r.ctx)
	for {
		r.page.Merge()
		if r.page.Done() || !time.Now().Before(halfway) && r.page.Cut() {
			return nil
		}
		r.machine.Reopen(r.page.Ahead())
		c, err := r.next()
		if err != nil {
			return err
		}
		r.take(c)
	}
}

// take gives a replica's rows to the page. If they cannot be decoded, the replica has failed.
func (r *reader) take(c *readCall) {
	if err := r.page.Take(c.Position, &c.response); err != nil {
		r.c.env.Logger.Error("cannot decode a replica's response", "replica", c.to, "table", r.table.ID, "error", err)
		r.reject(c, verdictOf(err))
	}
}

// planRepair collects what each replica lacks of the merged page.
func (r *reader) planRepair() *repair {
	replicas := r.machine.Sets()[0].Replicas
	p := newRepair(r.execution, r.request.Version, r.born, r.machine.Sets())
	p.readReceipt = r.receipt
	shape, partition := &r.table.Shape, r.request.Partition
	for i, replica := range replicas {
		to := repairTarget{node: r.nodeID(replica.Node), position: i}
		before := len(p.groups)
		rows, head := r.page.Lacks(i)
		if head != nil {
			p.add(to, shape.AppendHeadKey(nil, r.token, partition), head)
		}
		for _, row := range rows {
			key, err := shape.AppendRowKey(nil, r.token, partition, row.Suffix)
			if err != nil { // a replica has sent a row that the table cannot have
				r.c.env.Logger.Error("read repair skipped an invalid row", "table", r.table.FullName(), "replica", to.node, "error", err)
				continue
			}
			p.add(to, key, row.Fragment)
		}
		if groups := len(p.groups) - before; groups > 0 {
			p.equals.Lacks(i, groups, r.page.Complete(i))
		} else if r.page.Complete(i) {
			p.equals.Has(i)
		}
	}
	return p
}

// reportConflicts counts and logs the rows that have two payloads. No erasure reaches a log, so the line
// has no name of a stream. A query for the event's id finds that.
func (r *reader) reportConflicts() {
	n, suffix := r.page.Conflicts()
	if n == 0 {
		return
	}
	r.c.metrics.conflicts.Add(float64(n))
	attrs := []any{"table", r.table.FullName(), "range", int(token.Of(r.request.Partition).Range()), "rows", n}
	var id event.ID
	if r.table.HasEvents() && r.table.Shape.DecodeOnly(id[:], suffix) == nil {
		attrs = append(attrs, "id", id.String(), "event_time", id.Time().UTC())
	}
	r.c.env.Logger.Warn("rows with the same id have different payloads; the later write wins", attrs...)
}
