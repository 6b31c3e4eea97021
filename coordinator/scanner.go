package coordinator

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/sieve"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/ring/token"
)

const (
	// scanLooks bounds the work of a round.
	scanLooks = 20_000
	// rawBytes bounds what a round merges: its repairs must fit into the queues to the replicas.
	rawBytes = 1 << 20
)

// scanner is one page of a scan under one catalog view, round after round. While replicas agree
// they filter. Where they do not, rounds are raw: what they have stored is merged and filtered here.
type scanner struct {
	execution
	level      quorum.Level
	skipRepair bool

	next    wire.ScanRequest // First and After are how far the page has come
	page    scanPage
	done    bool // nothing is left
	density density

	disputed wire.ScanPosition // rounds are raw up to here, and as long as they find differences
	rawLooks int               // doubled each time, so that many deleted rows take few rounds
	union    sieve.Union       // of an indexed scan: the keys that the last raw round has read
}

func newScanner(e execution, req *ScanRequest) *scanner {
	c, view, t := e.c, e.view, e.table
	s := &scanner{execution: e, level: req.Options.Level, skipRepair: req.SkipRepair || t.ReadRepair == schema.RepairOff}
	s.page = scanPage{
		counts: req.Count, encoded: req.Encoded,
		rows: wire.AtMost(req.MaxRows, c.cfg.PageRows), bytes: wire.AtMost(req.MaxBytes, c.cfg.PageBytes),
	}
	s.next = wire.ScanRequest{
		Version: max(t.ChangedAt, view.Ring.MaxChangedAt()), Table: t.ID, First: req.First, Last: req.Last, Now: c.env.Clock.Physical().Unix(),
		Spans: req.Spans, Columns: slices.Clone(req.Columns), PerPartition: max(req.PerPartition, 0), Count: req.Count,
		SkipWindows: req.SkipWindows,
	}
	slices.Sort(s.next.Columns)
	for _, f := range req.Filter {
		s.next.Filter = append(s.next.Filter, wire.Condition{Column: f.Column, Op: uint8(f.Op), Key: f.Key, Values: f.Values})
	}
	if after := req.After; after.Partition != nil {
		s.moveTo(wire.ScanPosition{Partition: after.Partition, Suffix: after.Suffix, Bare: after.Bare})
		s.density = c.densities.of(t.ID)
	}
	s.done = s.next.First > s.next.Last
	return s
}

func (s *scanner) moveTo(p wire.ScanPosition) {
	s.next.After = p
	s.next.First = max(s.next.First, token.Of(p.Partition))
}

// run fills the page. Once half of its time has passed, the page ends with the next round that makes progress.
func (s *scanner) run(ctx context.Context) (*ScanResult, error) {
	halfway := s.halfway(ctx)
	s.useIndex(ctx)
	for !s.done {
		before, at := s.next.After, &s.next.After
		if err := s.round(ctx); err != nil {
			return nil, err
		}
		if s.done {
			break
		}
		if s.page.full() || sieve.Compare(at, &before) > 0 && !time.Now().Before(halfway) {
			s.page.More = true
			s.page.End = Position{Partition: at.Partition, Suffix: at.Suffix, Bare: at.Bare && at.Suffix != nil}
			break
		}
		// A partition is read at one moment if one round can hold it. So the one that a round
		// has ended in is read again, with all of the limit.
		if at.Suffix != nil && !bytes.Equal(at.Partition, before.Partition) {
			s.page.takeBack(at)
			*at = wire.ScanPosition{Partition: at.Partition, Suffix: []byte{}, Bare: true}
		}
	}
	return &s.page.ScanResult, nil
}

// room is the limit of what is filtered next.
func (s *scanner) room() wire.ScanCost {
	return wire.ScanCost{Rows: s.page.rows, Bytes: s.page.bytes, Looks: scanLooks}
}

// request is that of the next round.
func (s *scanner) request() wire.ScanRequest {
	q := s.next
	q.Limit = s.room()
	if q.Raw {
		s.rawLooks = min(2*max(s.rawLooks, s.page.rows), scanLooks)
		q.Limit = wire.ScanCost{Rows: q.Limit.Rows, Bytes: rawBytes, Looks: s.rawLooks}
		q.Columns, q.Filter = nil, nil
	}
	switch {
	case s.view.Ring.Sets(s.table.Placement) == 1: // the same nodes have all: nothing is read in vain
	case q.After.Bare && q.After.Suffix != nil && q.First == token.Of(q.After.Partition): // a partition is read again
		q.Last = min(q.Last, q.First.Range().Last())
	default:
		q.Last = min(q.Last, s.density.reach(q.First, q.Limit).Last())
	}
	q.Ranges = token.Between(q.First.Range(), q.Last.Range())
	return q
}

// round asks the replicas, takes what they have found as far as it is certain, and repairs them.
func (s *scanner) round(ctx context.Context) error {
	raw := s.next.Raw
	born := s.c.env.Clock.Begun()
	s.c.metrics.scanRounds.Inc()
	if raw {
		s.c.metrics.rawRounds.Inc()
	}
	q := s.request()
	if raw && q.Indexed > 0 {
		if err := s.listCandidates(ctx, &q); err != nil {
			return err
		}
	}
	r, err := s.ask(ctx, q)
	if err != nil {
		return err
	}
	set := &r.machine.Sets()[0]
	responders, standIn := set.Responders()
	var p *repair
	if raw {
		p = newRepair(s.execution, r.request.Version, born, r.machine.Sets())
		p.readReceipt = r.receipt
	}
	cost, err := s.take(ctx, r, func(f *findings, i int, key, fragment []byte) {
		p.add(repairTarget{node: f.from[i], set: f.set, position: standIn}, key, fragment)
	})
	if err != nil && ctx.Err() != nil {
		return quorum.WithReceipt(set.Quorum.Timeout(responders, false), r.receipt(set))
	}
	if err != nil {
		return fmt.Errorf("coordinator: scan %s: cannot decode a replica's response: %w", s.table.FullName(), err)
	}
	if disputed := s.next.Raw && !raw; !disputed && !s.done {
		s.learn(r.request.First, cost)
	}
	if !raw {
		return nil
	}
	if len(p.groups) == 0 {
		s.next.Raw = sieve.Compare(&s.next.After, &s.disputed) < 0 && s.next.First <= token.Of(s.disputed.Partition)
	}
	if s.skipRepair {
		return nil
	}
	// Only as many replicas were merged as the level needs, so a blocking repair needs every group. They
	// all count for one responder, without which there is no quorum.
	responders.Remove(standIn)
	for i := range responders.All() {
		p.equals.Has(i)
	}
	p.equals.Lacks(standIn, len(p.groups), true)
	_, err = p.run(ctx)
	return err
}

// learn notes what it has cost to come here from a token.
func (s *scanner) learn(from token.Token, cost wire.ScanCost) {
	if s.page.counts {
		cost.Rows = 0 // they fill no page
	}
	s.density = density{table: s.table.ID, tokens: float64(s.next.First.Ordinal()-from.Ordinal()) + 1, cost: cost}
	s.c.densities.keep(s.density)
}

// take adds the ranges of a round to the page, up to the first that it cannot finish. In a raw round it
// calls lacks for each merged row that the i-th replica of some findings does not have.
func (s *scanner) take(ctx context.Context, r *scanRound, lacks func(f *findings, i int, key, fragment []byte)) (cost wire.ScanCost, err error) {
	var f findings
	for id := range r.nonEmpty().All() {
		s.next.First = max(s.next.First, id.First())
		if s.page.full() {
			return cost, nil
		}
		r.look(id, &f)
		cost.Add(f.cost())
		found, whole := f.data, true
		switch {
		case r.request.Raw:
			s.next.Limit = s.room()
			s.union.Clip(id, f.found)
			found, err = sieve.Merge(ctx, s.table, s.next, f.found, func(i int, key, fragment []byte) { lacks(&f, i, key, fragment) })
		case f.agree():
		case f.open() && id != r.request.First.Range():
			return cost, nil // they came to the range with more or less left of their limits
		default:
			s.c.metrics.mismatches.Inc()
			s.next.Raw = true
			s.disputed = f.farthest()
			s.rawLooks = max(s.rawLooks, f.cost().Looks)
			return cost, nil
		}
		if err == nil && found.ScanPart != nil {
			var end wire.ScanPosition
			end, whole, err = s.page.add(found.ScanPart)
			s.moveTo(end)
		}
		if err != nil || !whole || found.Open {
			return cost, err
		}
	}
	s.done = r.request.Last == s.next.Last
	if !s.done {
		s.next.First = r.request.Last + 1
	}
	return cost, nil
}
