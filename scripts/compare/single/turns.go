package single

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/scripts/compare/internal/loop"
	"github.com/dunlindb/dunlin/scripts/compare/internal/report"
	"github.com/dunlindb/dunlin/scripts/compare/internal/servers"
)

// lastReplicaWait ends a turn of writes, so that the replica which no client has waited for counts too.
const lastReplicaWait = 20 * time.Millisecond

// turnFunc sends a load for one turn, and returns the latency of each request.
type turnFunc func(context.Context, *options, load) ([]time.Duration, error)

// contender is a system under a load, and what was measured.
type contender struct {
	*system
	label string
	run   turnFunc

	micros    []float64 // of CPU for a request, in each turn
	requests  int64
	busy, cpu time.Duration // in its turns
	latencies loop.Result
	allMicros float64 // for a request, from the first turn until the system is idle
}

// measureIdle finds how much CPU each system takes without requests, once earlier work has settled.
func measureIdle(ctx context.Context, systems []*system, settle time.Duration) error {
	const length = 10 * time.Second // a round of Dunlin's anti-entropy
	if err := servers.Sleep(ctx, settle); err != nil {
		return err
	}
	before := cpuOf(systems)
	if err := servers.Sleep(ctx, length); err != nil {
		return err
	}
	for s, after := range cpuOf(systems) {
		s.idleCores = float64(after-before[s]) / float64(length)
	}
	return nil
}

func cpuOf(systems []*system) map[*system]time.Duration {
	cpu := map[*system]time.Duration{}
	for _, s := range systems {
		cpu[s] = s.nodes.Usage().CPU
	}
	return cpu
}

// contest gives each system that can take the load its turns.
func (l load) contest(ctx context.Context, o *options, systems []*system) (contenders []*contender, err error) {
	for _, s := range systems {
		if send := s.senderFor(l); send != nil {
			contenders = append(contenders, &contender{system: s, label: s.name, run: send.turn})
		} else if l.protocol.isLibrary() && !s.peer {
			child, err := startLibrary(libraryCommand(ctx, o, l.protocol, s.urls))
			if err != nil {
				return nil, err
			}
			defer child.stop()
			// A turn without length waits for the program's start, and opens its connections.
			if _, err := child.turn(ctx, &options{keys: o.keys}, l); err != nil {
				return nil, err
			}
			contenders = append(contenders,
				&contender{system: s, label: s.name, run: child.turn},
				&contender{system: s, label: s.name + ", Go client", run: s.senders[goClient][l.op].turn})
		}
	}
	before, began := cpuOf(systems), time.Now()
	for range o.turns {
		for _, i := range rand.Perm(len(contenders)) {
			if err := contenders[i].turn(ctx, o, l); err != nil {
				return nil, fmt.Errorf("%s: %w", contenders[i].label, err)
			}
		}
	}
	if l.op.writes() {
		if err := servers.Sleep(ctx, o.settle); err != nil {
			return nil, err
		}
	}
	after, took := cpuOf(systems), time.Since(began)
	for _, c := range contenders {
		// Contenders on the same nodes share the work outside their turns by their requests.
		outside, pauses, requests := after[c.system]-before[c.system], took, int64(0)
		for _, other := range contenders {
			if other.system == c.system {
				outside, pauses, requests = outside-other.cpu, pauses-other.busy, requests+other.requests
			}
		}
		idle := time.Duration(c.idleCores * float64(pauses))
		c.allMicros = microsEach(c.cpu, c.requests) + microsEach(outside-idle, requests)
		slices.Sort(c.latencies.Latencies)
	}
	return contenders, nil
}

func microsEach(cpu time.Duration, requests int64) float64 {
	return cpu.Seconds() * 1e6 / float64(requests)
}

func (c *contender) turn(ctx context.Context, o *options, l load) error {
	ctx, cancel := context.WithTimeout(ctx, o.each+loop.Limit)
	defer cancel()
	before, began := c.nodes.Usage(), time.Now()
	latencies, err := c.run(ctx, o, l)
	if err != nil {
		return err
	}
	c.busy += time.Since(began)
	if l.op.writes() {
		time.Sleep(lastReplicaWait)
	}
	cpu, requests := c.nodes.Usage().Since(before).CPU, int64(len(latencies))
	c.micros = append(c.micros, microsEach(cpu, requests))
	c.cpu += cpu
	c.requests += requests
	c.latencies.Latencies = append(c.latencies.Latencies, latencies...)
	return c.nodes.Check()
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
func tableRows(l load, contenders []*contender) string {
	var rows strings.Builder
	for _, c := range contenders {
		first := contenders[0]
		millis := func(percent float64) float64 { return c.latencies.Percentile(percent).Seconds() * 1000 }
		fmt.Fprintf(&rows, "| %s | %s | %.1f | %s | %.1f | %.2f | %.0f | %.2f | %.2f |\n", l.name(), c.label,
			report.Median(c.micros), report.Ratio(first.micros, c.micros), c.allMicros, first.allMicros/c.allMicros,
			float64(c.requests)/c.busy.Seconds(), millis(50), millis(99))
	}
	return rows.String()
}
