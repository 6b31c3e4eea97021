package coordinator

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/coordinator/quorum"
	"github.com/dunlindb/dunlin/schema"
	"github.com/dunlindb/dunlin/sieve"
	"github.com/dunlindb/dunlin/token"
	"github.com/dunlindb/dunlin/wire"
)

const (
	// scanLooks bounds the work of a leg.
	scanLooks = 20_000
	// rawBytes bounds what a leg merges: its repairs must fit into the queues to the replicas.
	rawBytes = 1 << 20
)

// scanner is one page of a scan under one catalog view, leg after leg. While replicas agree
// they sift. Where they do not, legs are raw: what they have stored is merged and sifted here.
type scanner struct {
	c     *Coordinator
	view  *schema.View
	table *schema.TableView
	level quorum.Level

	skipRepair bool

	next    wire.ScanRequest // First and After are how far the page has come
	page    scanPage
	done    bool // nothing is left
	density density

	disputed wire.ScanPosition // legs are raw up to here, and as long as they find differences
	rawLooks int               // doubled each time, so that many deleted rows take few legs

	extension extension
}

func (c *Coordinator) newScanner(view *schema.View, t *schema.TableView, req *ScanRequest) *scanner {
	s := &scanner{c: c, view: view, table: t, level: req.Options.Level, skipRepair: req.SkipRepair}
	s.page = scanPage{counts: req.Count, rows: wire.AtMost(req.MaxRows, c.cfg.PageRows), bytes: wire.AtMost(req.MaxBytes, c.cfg.PageBytes)}
	s.next = wire.ScanRequest{
		Version: max(t.ChangedAt, view.Ring.MaxChangedAt()), Table: t.ID, First: req.First, Last: req.Last, Now: c.env.Clock.Physical().Unix(),
		Spans: req.Spans, Columns: slices.Clone(req.Columns), PerPartition: max(req.PerPartition, 0), Count: req.Count,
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
	s.next.After, s.next.First = p, max(s.next.First, token.Of(p.Partition))
}

// run fills the page. Once the time enough has passed, the page ends with the next leg that makes progress.
func (s *scanner) run(ctx context.Context, enough time.Time) (*ScanResult, error) {
	for !s.done {
		before, at := s.next.After, &s.next.After
		if err := s.leg(ctx); err != nil {
			return nil, err
		}
		if s.done {
			break
		}
		if s.page.full() || sieve.Compare(at, &before) > 0 && !time.Now().Before(enough) {
			s.page.More, s.page.End = true, Position{Partition: at.Partition, Suffix: at.Suffix, Bare: at.Bare && at.Suffix != nil}
			break
		}
		// A partition is read at one moment if one leg can hold it. So the one that a leg
		// has ended in is read again, with all of the limit.
		if at.Suffix != nil && !bytes.Equal(at.Partition, before.Partition) {
			s.page.takeBack(at)
			*at = wire.ScanPosition{Partition: at.Partition, Suffix: []byte{}, Bare: true}
		}
	}
	return &s.page.ScanResult, nil
}

// room is the limit of what is sifted next.
func (s *scanner) room() wire.ScanCost {
	return wire.ScanCost{Rows: s.page.rows, Bytes: s.page.bytes, Looks: scanLooks}
}

// request is that of the next leg.
func (s *scanner) request() wire.ScanRequest {
	q := s.next
	if q.Limit = s.room(); q.Raw {
		s.rawLooks = min(2*max(s.rawLooks, s.page.rows), scanLooks)
		q.Limit.Bytes, q.Limit.Looks, q.Columns, q.Filter = rawBytes, s.rawLooks, nil, nil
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

// leg asks the replicas, takes what they have answered as far as it is certain, and repairs them.
func (s *scanner) leg(ctx context.Context) error {
	l, born := &leg{c: s.c, wire: s.request()}, s.c.env.Clock.Begun()
	if s.c.metrics.scanLegs.Inc(); l.wire.Raw {
		s.c.metrics.rawLegs.Inc()
	}
	if err := l.run(ctx, s.level, quorum.Place{Ring: s.view.Ring, Placement: s.table.Placement, Self: s.c.env.Self}); err != nil {
		return err
	}
	var lacking arrears
	cost, err := s.take(ctx, l, &lacking)
	if err != nil {
		if ctx.Err() != nil {
			return l.panels[0].sets.Timeout(l.panels[0].tracker.Acks, false)
		}
		return fmt.Errorf("coordinator: scan %s: cannot decode a replica's response: %w", s.table.FullName(), err)
	}
	if disputed := s.next.Raw && !l.wire.Raw; !disputed && !s.done {
		s.learn(l.wire.First, cost)
	}
	if l.wire.Raw && len(lacking) == 0 && (sieve.Compare(&s.next.After, &s.disputed) >= 0 || s.next.First > token.Of(s.disputed.Partition)) {
		s.next.Raw = false
	}
	return s.settle(ctx, lacking, wire.Group{Version: l.wire.Version, Born: born})
}

// learn notes what it has cost to come here from a token.
func (s *scanner) learn(from token.Token, cost wire.ScanCost) {
	if s.page.counts {
		cost.Rows = 0 // they fill no page
	}
	s.density = density{table: s.table.ID, tokens: float64(s.next.First.Ordinal()-from.Ordinal()) + 1, cost: cost}
	s.c.densities.keep(s.density)
}

// take adds the ranges of a leg to the page, up to the first that it cannot finish.
func (s *scanner) take(ctx context.Context, l *leg, lacking *arrears) (cost wire.ScanCost, err error) {
	var f findings
	for id := range l.busy().All() {
		if s.next.First = max(s.next.First, id.First()); s.page.full() {
			return cost, nil
		}
		l.look(id, &f)
		cost.Add(f.cost())
		found, whole := f.data, true
		switch {
		case l.wire.Raw:
			s.next.Limit = s.room()
			found, err = sieve.Merge(ctx, s.table, s.next, f.found, func(i int, key, fragment []byte) {
				inPieces(key, fragment, func(key, piece []byte) { lacking.add(f.panel, f.from[i], owed{key, piece}) })
			})
		case f.agree():
		case f.open() && id != l.wire.First.Range():
			return cost, nil // they came to the range with more or less left of their limits
		default:
			s.c.metrics.mismatches.Inc()
			s.next.Raw, s.disputed, s.rawLooks = true, f.farthest(), max(s.rawLooks, f.cost().Looks)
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
	if s.done = l.wire.Last == s.next.Last; !s.done {
		s.next.First = l.wire.Last + 1
	}
	return cost, nil
}
