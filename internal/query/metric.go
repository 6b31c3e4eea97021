package query

import (
	"cmp"
	"context"

	"github.com/dunlindb/dunlin/internal/logql"
	"github.com/dunlindb/dunlin/internal/peer/round"
)

// DefaultMaxSeries is the default of the setting query.max_series.
const DefaultMaxSeries = 10_000

// Metric returns the series of a metric query on a valid grid.
func (e *Engine) Metric(ctx context.Context, q *logql.Query, grid logql.Grid, o Options) ([]logql.Series, error) {
	o.Progress.begin()
	programs := q.Programs()
	cells := make([]*logql.Cells, len(programs))
	for i, program := range programs {
		cells[i] = logql.NewCells(program, grid)
		if i > 0 {
			cells[i].ShareLimit(cells[i-1])
		}
		s, err := e.plan(ctx, program, o, totals{cells[i]})
		if err != nil {
			return nil, err
		}
		s.request.Grid = grid
		if err := s.run(ctx, metricSpan(program, grid, o.NotBefore), 1/float64(len(programs))); err != nil {
			return nil, err
		}
		s.Progress.textLines.Store(max(s.Progress.TextLines(), cells[i].TextLines()))
		if cells[i].HasSamples() {
			s.Progress.matched.Or(1 << i)
		}
	}
	memory := reservation{hold: o.Hold}
	series, err := q.Evaluate(grid, cells, func(bytes int) error {
		if err := ctx.Err(); err != nil {
			return err
		}
		return memory.growTo(bytes)
	})
	if limit := cmp.Or(e.MaxSeries, DefaultMaxSeries); len(series) > limit {
		return nil, logql.LimitErrorf("the result has %d series, and the setting query.max_series allows %d: "+
			"group by fewer labels, as in sum by (type) (…), use topk, or raise the setting", len(series), limit)
	}
	return series, err
}

// totals is the sink of a metric.
type totals struct{ cells *logql.Cells }

func (t totals) add(r *round.Result) error {
	for _, encoded := range r.Cells {
		if err := t.cells.Merge(encoded); err != nil {
			return err
		}
	}
	return nil
}

func (t totals) narrow(span round.Span) round.Span { return span }
func (t totals) bytes() int                        { return t.cells.Bytes() }
