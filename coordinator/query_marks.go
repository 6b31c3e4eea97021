package coordinator

import (
	"context"
	"fmt"
	"time"

	"github.com/dunlindb/dunlin/coordinator/internal/fanout"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/round"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/ring/token"
)

// marksHedgeDelay is short, since a report reads nothing, and all lanes of a query wait for it.
const marksHedgeDelay = 100 * time.Millisecond

// QueryMarks asks a quorum of each range in a scope for the marks of the events up to the end of the
// scope's span. That takes one call for each node. The result is nil if the level needs no followers, or
// if some member does not know such calls. Errors: those of Read.
func (c *Coordinator) QueryMarks(ctx context.Context, table *schema.TableView, level quorum.Level, scope round.Scope) (marks *round.Marks, err error) {
	if err := c.admission.BeginRead(); err != nil {
		return nil, err
	}
	defer c.admission.EndRead()
	err = c.withView(ctx, execution{op: opScan, table: table, start: time.Now()}, c.cfg.ReadTimeout, func(ctx context.Context, e execution) error {
		if c.env.Query == nil {
			return nil
		}
		var first token.Set
		id, _ := scope.Ranges.From(0)
		first.Add(id)
		sets, err := e.replicaSets(&target{level: level, ranges: first})
		if err != nil || sets[0].Quorum.Single() {
			return err
		}
		marks, err = gatherMarks(ctx, e, level, scope)
		return err
	})
	return marks, err
}

func gatherMarks(ctx context.Context, e execution, level quorum.Level, scope round.Scope) (*round.Marks, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	marks := &round.Marks{
		Generation: e.view.Version.Generation, Version: queryVersion(&e), Table: e.table.ID,
		Ranges: scope.Ranges, Through: event.LastID(event.MaxTime),
	}
	var d *driver[round.Call, round.Reply]
	d, err := newDriver(ctx, e, target{level: level, ranges: scope.Ranges}, fanoutSpec[round.Call, round.Reply]{
		build: func(r fanout.Request) round.Call {
			call := round.Call{Version: marks.Version, Table: marks.Table, Role: round.Report, Scope: scope}
			call.Ranges, _ = d.machine.Ranges(r.ID)
			return call
		},
		send:       e.c.sendQuery,
		hedgeDelay: min(marksHedgeDelay, e.c.cfg.ReadTimeout/4),
		endOnStale: true,
	})
	if err != nil {
		return nil, err
	}
	defer d.stop()
	for !d.machine.Done() {
		c, err := d.next()
		if err != nil {
			return nil, err
		}
		if len(c.response.Marks) != c.request.Ranges.Len() {
			return nil, fmt.Errorf("coordinator: query: cannot decode a replica's marks: %w", round.ErrMalformed)
		}
		if c.response.Later {
			marks.Through = scope.Span.Last
		}
		marks.Replicas = append(marks.Replicas, round.ReplicaMarks{Node: c.to, Ranges: c.request.Ranges, Marks: c.response.Marks})
	}
	return marks, nil
}
