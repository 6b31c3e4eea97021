package coordinator

import (
	"context"
	"errors"
	"time"

	"github.com/dunlindb/dunlin/coordinator/page"
	"github.com/dunlindb/dunlin/coordinator/quorum"
	"github.com/dunlindb/dunlin/hlc"
	"github.com/dunlindb/dunlin/record"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/schema"
	"github.com/dunlindb/dunlin/token"
	"github.com/dunlindb/dunlin/wire"
)

// reader is one read under one catalog view: first data of the nearest replica
// and digests of others, then, if they differ, the rows of all.
type reader struct {
	*gather[wire.ReadAnswer]
	view *schema.View
	most int              // rows in one answer
	wire wire.ReadRequest // what all questions of this read share
	page *page.Page

	token  token.Token
	born   hlc.Timestamp // when it began
	enough time.Time     // from when on the page ends wherever it is

	first  []*wire.ReadAnswer // by candidate: its answer in the first round
	heard  quorum.Replicas    // those that have one
	data   quorum.Replicas    // those whose answer is data, not a digest
	active quorum.Replicas    // they take part in the merge
	asking quorum.Replicas    // they have a question of the merge open

	agreed    bool // the first round was equal and filled the page, as usual: nothing needs repair
	extension extension
	repaired  bool
}

// newReader finds the replicas; the error is that the level cannot be reached.
func (c *Coordinator) newReader(ctx context.Context, deadline time.Time, view *schema.View, req *ReadRequest) (*reader, error) {
	tok := token.Of(req.Partition)
	candidates, sets, err := c.candidates(req.Options.Level, &quorum.Place{
		Ring: view.Ring, Placement: req.Table.Placement, Range: tok.Range(), Self: c.env.Self,
	}, req.among...)
	if err != nil {
		return nil, err
	}
	now := c.env.Clock.Physical().Unix()
	g := newGather[wire.ReadAnswer](ctx, deadline, c, operation{Table: req.Table.ID, Op: opRead}, candidates, sets)
	deadline, _ = g.ctx.Deadline() // the caller's may be earlier
	memory, _ := c.pages.Get().(*page.Memory)
	return &reader{
		gather: g,
		view:   view, most: c.cfg.PageRows, token: tok, born: c.env.Clock.Begun(), enough: halfway(time.Now(), deadline),
		wire: wire.ReadRequest{
			Version: view.ChangedAt(view.Table(req.Table.ID), tok.Range()), Table: req.Table.ID, Partition: req.Partition, Start: req.Start, End: req.End,
			Spans: req.Spans, Reverse: req.Reverse, MaxRows: req.MaxRows, MaxBytes: req.MaxBytes, Now: now,
			Tombstones: tombstoneScope(view, req, sets),
		},
		page: page.New(page.Config{
			Sets: sets, Sources: len(candidates), Reverse: req.Reverse, MaxRows: req.MaxRows, MaxBytes: req.MaxBytes,
			Now: now, Hidden: retiredIn(req.Table), AppendOnly: req.Table.AppendOnly, Memory: memory,
		}),
		first: make([]*wire.ReadAnswer, len(candidates)),
	}, nil
}

// tombstoneScope says which range tombstones a read needs of the replicas.
func tombstoneScope(view *schema.View, req *ReadRequest, sets quorum.Sets) record.TombstoneScope {
	headOnly := record.Span{Start: req.Start, End: req.End}.Empty()
	switch {
	case headOnly || view.Features < schema.FeatureLargeRows:
		return record.AllTombstones
	case sets.Single():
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

// run fills the page, and repairs the replicas that were found behind.
func (r *reader) run(t *schema.TableView) error {
	defer r.stop()
	if err := r.fill(); err != nil {
		if r.failures.Retry() {
			return &staleError{version: r.newest, from: r.from, err: err}
		}
		return err
	}
	if n := r.page.Conflicts(); n > 0 {
		r.c.reportConflicts(t, r.wire.Partition, n)
	}
	var err error
	r.repaired, err = r.repair(t)
	return err
}

// fill merges until the page is done.
func (r *reader) fill() error {
	if err := r.firstRound(); err != nil {
		return err
	}
	r.agreed = r.agreed && r.page.Done()
	if r.agreed {
		return nil
	}
	r.timer.Reset(r.delay)
	for {
		r.page.Merge()
		if r.page.Done() || !time.Now().Before(r.enough) && r.page.Cut() {
			return nil
		}
		if err := r.nextRound(); err != nil {
			return err
		}
	}
}

// firstRound asks until enough candidates have answered, at least one of them with
// data. Spares are asked for data while there is none, so those that are asked for digests
// alone are never enough: when all others fail, the level is lost anyway.
func (r *reader) firstRound() error {
	for i := range r.choose(0).All() {
		r.askFirst(i, r.asked == 0)
	}
	for {
		if r.sets.Reached(r.heard) && r.data != 0 {
			return r.compare()
		}
		reply, what, err := r.wait(r.heard)
		if err != nil {
			return err
		}
		if what != answered {
			if i, ok := r.spare(what, r.heard); ok {
				r.askFirst(i, r.data == 0)
			}
		} else if i := reply.candidate; !r.data.Has(i) {
			r.first[i] = &reply.answer
			r.heard.Add(i)
			if !reply.digest {
				r.data.Add(i)
			}
		}
	}
}

// askFirst asks a candidate for data or a digest from the beginning.
func (r *reader) askFirst(i int, data bool) {
	question := r.wire
	question.Digest = !data
	r.ask(i, !data, func(ctx context.Context, id ring.NodeID) (wire.ReadAnswer, error) {
		return r.c.env.Peers.Read(ctx, id, &question)
	})
}

// compare gives the first round's data to the page: one replica's for all if the
// digests are equal, else each as its own.
func (r *reader) compare() error {
	equal, speaker := r.agree()
	if !equal {
		r.c.metrics.mismatches.Inc()
	}
	r.active, r.agreed = r.heard, equal
	for i := range r.data.All() {
		if !equal || i == speaker {
			if err := r.take(i, r.first[i]); err != nil {
				return err
			}
		}
	}
	if equal {
		r.page.MergeAgreed()
		for i := range r.heard.All() {
			r.page.Agrees(i)
		}
	}
	return nil
}

// agree reports whether the answers of the first round are equal, and which of the
// candidates has data that speaks for all. Where a limit ended an answer is part of
// it: a replica that has no more rows does not speak for one that has.
func (r *reader) agree() (equal bool, speaker int) {
	var first *wire.ReadAnswer
	equal = true
	alone := r.sets.Single()
	for i := range r.heard.All() {
		a := r.first[i]
		if r.data.Has(i) {
			speaker = i
			if !alone {
				a.Digest = r.page.Digest(i, a)
			}
		}
		if first == nil {
			first = a
		}
		equal = equal && (alone || a.Digest == first.Digest && a.More == first.More)
	}
	return equal, speaker
}

// nextRound asks the active candidates that the page needs more rows of, and
// waits for one thing to happen.
func (r *reader) nextRound() error {
	r.active = r.choose(r.active)
	r.asked |= r.active
	for i := range (r.active &^ r.asking).All() {
		if after, rows, yes := r.page.Ask(i, r.most); yes {
			r.askNext(i, after, rows)
		}
	}
	reply, what, err := r.wait(r.page.Ahead())
	switch {
	case err != nil:
		return err
	case what == slow:
		if i, ok := (r.sets.Lacking(r.page.Ahead()) &^ r.active &^ r.failures.Failed).Next(); ok {
			r.active.Add(i)
			r.hedged(slow)
		}
	case what == failed:
		r.active.Remove(reply.candidate)
		r.hedged(failed)
	case !reply.digest: // a digest is a late answer of the first round
		r.asking.Remove(reply.candidate)
		return r.take(reply.candidate, &reply.answer)
	}
	return nil
}

// take gives a replica's rows to the page. If they make no sense, the replica has failed.
func (r *reader) take(i int, a *wire.ReadAnswer) error {
	if err := r.page.Take(i, a); err != nil {
		r.c.env.Logger.Error("cannot decode a replica's response", "replica", r.candidates[i].id, "table", r.of.Table, "error", err)
		r.active.Remove(i)
		return r.fail(i, errors.Join(err), r.page.Ahead())
	}
	r.active.Add(i)
	return nil
}

// askNext asks a candidate for rows after a suffix; nil is from the beginning.
func (r *reader) askNext(i int, after []byte, rows int) {
	r.asking.Add(i)
	r.c.metrics.shortReads.Inc()
	question := r.wire
	question.MaxRows = rows
	switch {
	case after == nil:
	case question.Reverse:
		question.End = after
	default:
		question.Start = append(append(make([]byte, 0, len(after)+1), after...), 0)
	}
	r.ask(i, false, func(ctx context.Context, id ring.NodeID) (wire.ReadAnswer, error) {
		return r.c.env.Peers.Read(ctx, id, &question)
	})
}
