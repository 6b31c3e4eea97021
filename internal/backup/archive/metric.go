package archive

import (
	"context"

	"github.com/dunlindb/dunlin/internal/backup/coverage"
	"github.com/dunlindb/dunlin/internal/logql"
	"github.com/dunlindb/dunlin/internal/peer/round"
)

// Metric returns the series of a metric query on a valid grid. textLines is query.Progress.TextLines.
func (a *Archive) Metric(ctx context.Context, q *logql.Query, grid logql.Grid, o Options) (_ []logql.Series, textLines int64, _ error) {
	var selections []*selection
	for _, program := range q.Programs() {
		from, to := program.Span(grid)
		selections = append(selections, selectionOf(program, coverage.Span{From: from, To: to}))
	}
	s, err := a.plan(ctx, o, selections...)
	if err != nil {
		return nil, 0, err
	}
	defer s.reportSkipped()
	cells := make([]*logql.Cells, len(selections))
	for i, program := range q.Programs() {
		cells[i] = logql.NewCells(program, grid)
		if i > 0 {
			cells[i].ShareLimit(cells[i-1])
		}
		for _, p := range s.parts[i] {
			if err := s.count(ctx, p, program, grid, cells[i]); err != nil {
				return nil, 0, err
			}
		}
		textLines = max(textLines, cells[i].TextLines())
		if o.Matched != nil {
			o.Matched(cells[i].HasSamples())
		}
	}
	series, err := q.Evaluate(grid, cells, func(int) error { return ctx.Err() })
	return series, textLines, err
}

// count adds the events of a part to the cells of a program.
func (s *search) count(ctx context.Context, p *part, program *logql.Program, grid logql.Grid, total *logql.Cells) error {
	if p.hasRepeats() {
		add := counter(program, total)
		workers := newWorkers(func() filter { return matcher(program) })
		return s.scanSorted(ctx, p, workers, newSorter(false, 0), func(e round.Event) error {
			add(&e)
			return total.Err()
		})
	}
	var partials []*logql.Cells // one for each core
	workers := newWorkers(func() filter {
		own := logql.NewCells(program, grid)
		partials = append(partials, own)
		return counter(program, own)
	})
	if err := s.scan(ctx, p, workers, sink{add: func([]round.Event, int) error { return nil }}); err != nil {
		return err
	}
	for _, own := range partials {
		if err := total.Merge(own.Append(nil)); err != nil {
			return err
		}
	}
	return nil
}

// counter returns a filter that adds each match to some cells, and passes nothing on.
func counter(program *logql.Program, cells *logql.Cells) filter {
	runner := program.NewRunner()
	return func(e *round.Event) bool {
		runner.Identify(e.ID)
		runner.Add(cells, e.Stream, e.Type, e.Data, runner.Time().UnixNano())
		return false
	}
}
