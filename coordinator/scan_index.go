package coordinator

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/sieve"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/ring/token"
)

// An indexed scan differs from others in two things (ADR 70).
//
// The conditions on one indexed column choose the candidates, the same on all replicas. Replicas
// never intersect two indexes: each of two matching cells may be on another replica.
//
// Where digests differ, a replica's raw candidates would not be enough: one that has overwritten a
// value is silent about the row that a stale one offers. So the replicas first list their
// candidates' keys, and then all are asked for the union of these.

// useIndex moves the conditions of the most selective index to the front of the filter, if any has one.
func (s *scanner) useIndex(ctx context.Context) {
	choices := indexChoices(s.table, s.next.Filter, s.next.First == s.next.Last)
	if len(choices) == 0 {
		return
	}
	best := choices[0]
	if count := s.c.env.IndexEntries; count != nil && len(choices) > 1 {
		fewest := count(ctx, s.table, best.indexed())
		for _, choice := range choices[1:] {
			if n := count(ctx, s.table, choice.indexed()); n < fewest {
				best, fewest = choice, n
			}
		}
	}
	s.next.Filter, s.next.Indexed = best.filter, best.leading
}

// indexChoice is a filter whose first conditions one index serves.
type indexChoice struct {
	filter  []wire.Condition
	leading int
}

func (c indexChoice) indexed() []wire.Condition { return c.filter[:c.leading] }

// indexChoicesMax limits the work of choosing, which a statement could multiply by thousands of CONTAINS.
const indexChoicesMax = 8

// indexChoices lists the ways to use an index, equalities before ranges. Within one token only
// an equality on rows is faster than the table.
func indexChoices(t *schema.TableView, filter []wire.Condition, oneToken bool) []indexChoice {
	var equalities, ranges []indexChoice
	for i, c := range filter {
		serves := func(x schema.Index) bool { return x.Column == c.Column && x.Serves(schema.Op(c.Op)) }
		if !slices.ContainsFunc(t.Indexes, serves) || len(equalities)+len(ranges) == indexChoicesMax {
			continue
		}
		role := t.Column(c.Column).Role
		boundOfColumn := func(j int) bool { return filter[j].Column == c.Column && isBound(filter[j]) }
		chosen := func(o indexChoice) bool { return o.filter[0].Column == c.Column }
		switch {
		case oneToken && (isBound(c) || role == schema.Static || role == schema.Partition):
		case !isBound(c):
			equalities = append(equalities, leadWith(filter, func(j int) bool { return j == i }))
		case !slices.ContainsFunc(ranges, chosen):
			ranges = append(ranges, leadWith(filter, boundOfColumn))
		}
	}
	return append(equalities, ranges...)
}

func isBound(c wire.Condition) bool {
	op := schema.Op(c.Op)
	return op == schema.Less || op == schema.LessOrEqual || op == schema.Greater || op == schema.GreaterOrEqual
}

func leadWith(filter []wire.Condition, leads func(i int) bool) indexChoice {
	var first, rest []wire.Condition
	for i, c := range filter {
		if leads(i) {
			first = append(first, c)
		} else {
			rest = append(rest, c)
		}
	}
	return indexChoice{filter: append(first, rest...), leading: len(first)}
}

// explainIndexTimeout adds to a timeout why an indexed scan may be slow. Only the replicas know whether it applies.
func explainIndexTimeout(err error) error {
	if _, late := errors.AsType[*quorum.TimeoutError](err); !late {
		return err
	}
	return fmt.Errorf("%w; an indexed query is slow if its range is wide, or while a node is building the index: see system_views.index_builds", err)
}

// listCandidates asks the replicas for the keys of their candidates, and narrows a raw request to these.
func (s *scanner) listCandidates(ctx context.Context, q *wire.ScanRequest) error {
	q.Filter, q.Count = s.next.Filter[:q.Indexed], false
	q.Limit.Rows, q.Limit.Looks = q.Limit.Looks, scanLooks // the keys are as many as a raw round would read
	r, err := s.ask(ctx, *q)
	if err != nil {
		return err
	}
	s.union = sieve.Union{Keys: []byte{}}
	var f findings
	for id := range r.nonEmpty().All() {
		r.look(id, &f)
		last, more, err := s.union.Add(id, f.found)
		if err != nil {
			return fmt.Errorf("coordinator: scan %s: cannot decode a replica's keys: %w", s.table.FullName(), err)
		}
		if !more {
			q.Last = last
			break
		}
	}
	q.Keys, q.Ranges = s.union.Keys, token.Between(q.First.Range(), q.Last.Range())
	return nil
}
