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

// contender is a system under a load, and what was measured.
type contender struct {
	*system
	send sender

	micros    []float64 // of CPU for a request, in each turn
	requests  int64
	busy      time.Duration // in its turns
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
	before, began := cpuOf(systems), time.Now()
	for _, s := range systems {
		if send := s.senderFor(l); send != nil {
			contenders = append(contenders, &contender{system: s, send: send})
		}
	}
	for range o.turns {
		for _, i := range rand.Perm(len(contenders)) {
			if err := contenders[i].turn(ctx, o, l); err != nil {
				return nil, fmt.Errorf("%s: %w", contenders[i].name, err)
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
		idle := time.Duration(c.idleCores * float64(took-c.busy))
		c.allMicros = microsEach(after[c.system]-before[c.system]-idle, c.requests)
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
	latencies := make([][]time.Duration, l.callers)
	before, began := c.nodes.Usage(), time.Now()
	schedule := loop.Schedule{Callers: l.callers, Rate: l.rate, Length: o.each}
	requests, err := schedule.Run(ctx, func(ctx context.Context, r loop.Request) error {
		err := c.send(ctx, l.randomRequest(r.Caller, o.keys))
		latencies[r.Caller] = append(latencies[r.Caller], time.Since(r.Due))
		return err
	})
	if err != nil {
		return err
	}
	c.busy += time.Since(began)
	if l.op.writes() {
		time.Sleep(lastReplicaWait)
	}
	c.micros = append(c.micros, microsEach(c.nodes.Usage().Since(before).CPU, requests))
	c.requests += requests
	c.latencies.Latencies = append(c.latencies.Latencies, slices.Concat(latencies...)...)
	return c.nodes.Check()
}

const tableHeader = "| load | system | µs in a turn | first ÷ this, in turns | µs with all later work | first ÷ this | a second | p50, ms | p99, ms |\n" +
	"|---|---|---|---|---|---|---|---|---|"

// tableRows has a row for each contender. A figure of turns is their median, and a ratio also has its quartiles.
func tableRows(l load, contenders []*contender) string {
	var rows strings.Builder
	for _, c := range contenders {
		first := contenders[0]
		millis := func(percent float64) float64 { return c.latencies.Percentile(percent).Seconds() * 1000 }
		fmt.Fprintf(&rows, "| %s | %s | %.1f | %s | %.1f | %.2f | %.0f | %.2f | %.2f |\n", l.name(), c.name,
			report.Median(c.micros), report.Ratio(first.micros, c.micros), c.allMicros, first.allMicros/c.allMicros,
			float64(c.requests)/c.busy.Seconds(), millis(50), millis(99))
	}
	return rows.String()
}
