package single

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/dunlindb/dunlin/scripts/compare/internal/loop"
	"github.com/dunlindb/dunlin/scripts/compare/internal/report"
	"github.com/dunlindb/dunlin/scripts/compare/internal/servers"
	"github.com/dunlindb/dunlin/scripts/compare/internal/turns"
)

// contender is what was measured of a system under a load.
type contender struct {
	report.Result
	turnMicros []float64 // of CPU for a request, in each turn
}

// measureIdle finds how much CPU each system takes without requests, once earlier work has settled.
func measureIdle(ctx context.Context, systems []*system, settle time.Duration) error {
	if err := servers.Sleep(ctx, settle); err != nil {
		return err
	}
	var measuring errgroup.Group
	for _, s := range systems {
		measuring.Go(func() (err error) {
			s.idleCores, err = turns.IdleCores(ctx, s.nodes)
			return err
		})
	}
	return measuring.Wait()
}

// contest gives each system that can take the load its turns.
func (l load) contest(ctx context.Context, o *options, systems []*system) (contenders []contender, err error) {
	systems = slices.DeleteFunc(slices.Clone(systems), func(s *system) bool { return s.senderFor(l) == nil })
	var settle time.Duration
	if l.op.writes() {
		settle = o.settle
	}
	var round []turns.Contender
	for _, s := range systems {
		round = append(round, turns.Contender{
			Nodes: s.nodes, IdleCores: s.idleCores,
			Turn:   func(ctx context.Context) (loop.Result, error) { return l.turn(ctx, o, s.senderFor(l)) },
			Settle: func(ctx context.Context) error { return servers.Sleep(ctx, settle) },
		})
	}
	for i, m := range turns.Round(ctx, round, o.turns) {
		if m.Err != nil {
			return nil, fmt.Errorf("%s: %w", systems[i].name, m.Err)
		}
		result := m.Result(systems[i].name, turns.Load{Name: report.SinglePrefix + l.name(), Batch: 1, Rate: l.rate, Writes: l.op.writes()})
		contenders = append(contenders, contender{result, m.TurnMicros})
	}
	return contenders, nil
}

// turn ends at the first request that fails.
func (l load) turn(ctx context.Context, o *options, send sender) (loop.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, o.each+loop.Limit)
	defer cancel()
	latencies := make([][]time.Duration, l.callers)
	schedule := loop.Schedule{Callers: l.callers, Rate: l.rate, Length: o.each}
	_, err := schedule.Run(ctx, func(ctx context.Context, r loop.Request) error {
		err := send(ctx, l.randomRequest(r.Caller, o.keys))
		latencies[r.Caller] = append(latencies[r.Caller], time.Since(r.Due))
		return err
	})
	return loop.Result{Latencies: slices.Concat(latencies...)}, err
}

const tableHeader = "| load | system | µs in a turn | first ÷ this, in turns | µs with all later work | first ÷ this | a second | p50, ms | p99, ms |\n" +
	"|---|---|---|---|---|---|---|---|---|"

// tableRows has a row for each contender. A figure of turns is their median, and a ratio also has its quartiles.
func tableRows(l load, contenders []contender) string {
	var rows strings.Builder
	for _, c := range contenders {
		first := contenders[0]
		fmt.Fprintf(&rows, "| %s | %s | %.1f | %s | %.1f | %.2f | %.0f | %.2f | %.2f |\n", l.name(), c.System,
			report.Median(c.turnMicros), report.Ratio(first.turnMicros, c.turnMicros), c.CPU, first.CPU/c.CPU, c.PerSecond, c.P50, c.P99)
	}
	return rows.String()
}
