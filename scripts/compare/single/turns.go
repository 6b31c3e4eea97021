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

// turnFunc sends a load for one turn, and returns the latency of each request. It ends at the first failure.
type turnFunc func(context.Context, *options, load) ([]time.Duration, error)

// entrant is a system with one of its clients.
type entrant struct {
	*system
	label string
	turn  turnFunc
}

// contest gives each system that can take the load its turns.
func (l load) contest(ctx context.Context, o *options, systems []*system) ([]contender, error) {
	if l.protocol.isLibrary() {
		return l.contestLibrary(ctx, o, systems[0])
	}
	var entrants []entrant
	for _, s := range systems {
		if send := s.senderFor(l); send != nil {
			entrants = append(entrants, entrant{s, s.name, send.turn})
		}
	}
	var settle time.Duration
	if l.op.writes() {
		settle = o.settle
	}
	return l.round(ctx, o, entrants, settle)
}

// contestLibrary compares the Python or Node client with the Go client, on the same nodes. Their later work
// cannot be told apart, so only the CPU in their turns counts.
func (l load) contestLibrary(ctx context.Context, o *options, s *system) ([]contender, error) {
	if s.peer {
		return nil, nil
	}
	child, err := startLibrary(libraryCommand(ctx, o, l.protocol, s.urls))
	if err != nil {
		return nil, err
	}
	defer child.stop()
	// A turn without length waits for the program's start, and opens its connections.
	if _, err := child.turn(ctx, &options{keys: o.keys}, l); err != nil {
		return nil, err
	}
	entrants := []entrant{{s, s.name, child.turn}, {s, s.name + ", Go client", s.senders[goClient][l.op].turn}}
	return l.round(ctx, o, entrants, 0)
}

func (l load) round(ctx context.Context, o *options, entrants []entrant, settle time.Duration) (contenders []contender, err error) {
	var round []turns.Contender
	for _, e := range entrants {
		turn := func(ctx context.Context) (loop.Result, error) {
			ctx, cancel := context.WithTimeout(ctx, o.each+loop.Limit)
			defer cancel()
			latencies, err := e.turn(ctx, o, l)
			return loop.Result{Latencies: latencies}, err
		}
		round = append(round, turns.Contender{
			Nodes: e.nodes, IdleCores: e.idleCores, Turn: turn,
			Settle: func(ctx context.Context) error { return servers.Sleep(ctx, settle) },
		})
	}
	for i, m := range turns.Round(ctx, round, o.turns) {
		if m.Err != nil {
			return nil, fmt.Errorf("%s: %w", entrants[i].label, m.Err)
		}
		result := m.Result(entrants[i].label, turns.Load{Name: report.SinglePrefix + l.name(), Batch: 1, Rate: l.rate, Writes: l.op.writes()})
		contenders = append(contenders, contender{result, m.TurnMicros})
	}
	return contenders, nil
}

// turn is a turnFunc.
func (send sender) turn(ctx context.Context, o *options, l load) ([]time.Duration, error) {
	latencies := make([][]time.Duration, l.callers)
	schedule := loop.Schedule{Callers: l.callers, Rate: l.rate, Length: o.each}
	_, err := schedule.Run(ctx, func(ctx context.Context, r loop.Request) error {
		err := send(ctx, l.randomRequest(r.Caller, o.keys))
		latencies[r.Caller] = append(latencies[r.Caller], time.Since(r.Due))
		return err
	})
	return slices.Concat(latencies...), err
}

const tableHeader = "| load | system | µs in a turn | first ÷ this, in turns | µs with all later work | first ÷ this | a second | p50, ms | p99, ms |\n" +
	"|---|---|---|---|---|---|---|---|---|"

// tableRows has a row for each contender. A figure of turns is their median, and a ratio also has its quartiles.
func tableRows(l load, contenders []contender) string {
	var rows strings.Builder
	for _, c := range contenders {
		first := contenders[0]
		whole := fmt.Sprintf("%.1f | %.2f | %.0f", c.CPU, first.CPU/c.CPU, c.PerSecond)
		if l.protocol.isLibrary() { // see contestLibrary
			whole = fmt.Sprintf(" | | %.0f", max(c.Burst, c.PerSecond))
		}
		fmt.Fprintf(&rows, "| %s | %s | %.1f | %s | %s | %.2f | %.2f |\n", l.name(), c.System,
			report.Median(c.turnMicros), report.Ratio(first.turnMicros, c.turnMicros), whole, c.P50, c.P99)
	}
	return rows.String()
}
