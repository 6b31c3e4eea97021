package archive

import (
	"context"
	"slices"

	"github.com/dunlindb/dunlin/internal/backup/coverage"
	"github.com/dunlindb/dunlin/internal/logql"
	"github.com/dunlindb/dunlin/internal/peer/round"
	"github.com/dunlindb/dunlin/internal/query"
)

// LogsRequest asks for the matches of a log query.
type LogsRequest struct {
	Program  *logql.Program
	Span     coverage.Span
	Backward bool // the newest first
	Limit    int  // 0: none
}

// Logs passes on the matches of a log query, in the order that a cluster gives them. visit may keep them.
func (a *Archive) Logs(ctx context.Context, q LogsRequest, o Options, visit func(round.Event) error) error {
	s, err := a.plan(ctx, o, selectionOf(q.Program, q.Span))
	if err != nil {
		return err
	}
	defer s.reportSkipped()
	workers := newWorkers(func() filter {
		matches := matcher(q.Program)
		return func(e *round.Event) bool { return matches(e) && q.Span.Has(query.TimeOf(e.Stream, e.ID).UnixNano()) }
	})
	parts := s.parts[0]
	if q.Backward {
		slices.Reverse(parts)
	}
	found := 0
	count := func(e round.Event) error {
		found++
		return visit(e)
	}
	for _, p := range parts {
		if q.Limit > 0 && found == q.Limit {
			break
		}
		if err := s.scanSorted(ctx, p, workers, newSorter(q.Backward, max(q.Limit-found, 0)), count); err != nil {
			return err
		}
	}
	return nil
}

func matcher(program *logql.Program) filter {
	runner := program.NewRunner()
	return func(e *round.Event) bool {
		runner.Identify(e.ID)
		return runner.Matches(e.Stream, e.Type, e.Data)
	}
}

// Events passes on the events of some times, of the streams with a prefix, in no particular order.
// visit is never called concurrently, and must not keep an event's bytes.
func (a *Archive) Events(ctx context.Context, span coverage.Span, prefix string, o Options, visit func(round.Event) error) error {
	s, err := a.plan(ctx, o, selectionByPrefix([]byte(prefix), span))
	if err != nil {
		return err
	}
	defer s.reportSkipped()
	workers := newWorkers(func() filter { return func(*round.Event) bool { return true } })
	direct := sink{add: func(events []round.Event, _ int) error {
		for _, e := range events {
			if err := visit(e); err != nil {
				return err
			}
		}
		return nil
	}}
	for _, p := range s.parts[0] {
		if p.hasRepeats() {
			err = s.scanSorted(ctx, p, workers, newSorter(false, 0), visit)
		} else {
			err = s.scan(ctx, p, workers, direct)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// hasRepeats reports whether the part's chunks come from several backups.
func (p *part) hasRepeats() bool {
	if p.unlisted {
		return len(p.Suppliers) > 1
	}
	return slices.ContainsFunc(p.tasks, func(t task) bool { return t.rank != p.tasks[0].rank })
}
