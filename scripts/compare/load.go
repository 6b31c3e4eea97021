package main

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dunlindb/dunlin/bench"
	"github.com/dunlindb/dunlin/scripts/compare/internal/report"
	"github.com/dunlindb/dunlin/scripts/compare/internal/servers"
)

const (
	clientsMax = 256
	streams    = 2000
)

type load struct {
	name           string
	mode           bench.Mode
	clients, batch int
	quorum         bool // of reads
}

// Reads come first, while all systems hold the same number of events.
var loads = []load{
	{name: "Read one event from one replica", mode: bench.Get, clients: 64, batch: 1},
	{name: "Read one event from a quorum", mode: bench.Get, clients: 64, batch: 1, quorum: true},
	{name: "Read a page of 100 from one replica", mode: bench.Read, clients: 64, batch: 1},
	{name: "Read a page of 100 from a quorum", mode: bench.Read, clients: 64, batch: 1, quorum: true},
	{name: "Write single events, 256 clients", mode: bench.Write, clients: clientsMax, batch: 1},
	{name: "Write single events, one client", mode: bench.Write, clients: 1, batch: 1},
	batches,
}

var batches = load{name: "Write batches of 100, 64 clients", mode: bench.Write, clients: 64, batch: 100}

// seeds gives each turn other events than all before it.
var seeds atomic.Uint64

func (l load) config(d time.Duration) bench.Config {
	c := bench.DefaultConfig()
	c.Mode, c.Clients, c.Batch, c.Duration, c.Streams, c.Seed = l.mode, l.clients, l.batch, d, streams, seeds.Add(1)
	return c
}

// target returns nil if the system cannot take the load.
func (l load) target(s *system) bench.Target {
	if l.quorum {
		return s.quorum
	}
	return s.one
}

// run warms up each system, and then gives them turns. It saves each result at once.
func (l load) run(ctx context.Context, o *options, systems []*system, all *report.Compared) error {
	for round := range o.rounds + 1 {
		fmt.Printf("== %s: %s\n", l.name, roundName(round))
		for _, s := range systems {
			if l.target(s) == nil {
				continue
			}
			if round == 0 {
				if err := l.warmUp(ctx, o, s); err != nil {
					return fmt.Errorf("%s: %w", s.name, err)
				}
				continue
			}
			result, err := l.measure(ctx, s, o.each)
			if err != nil {
				return fmt.Errorf("%s: %w", s.name, err)
			}
			result.Round = round
			fmt.Println(result)
			all.Results = append(all.Results, result)
			if err := report.Save(filepath.Join(o.out, report.ComparedFile), all); err != nil {
				return err
			}
		}
	}
	return nil
}

func roundName(round int) string {
	if round == 0 {
		return "warming up"
	}
	return fmt.Sprint("round ", round)
}

func (l load) warmUp(ctx context.Context, o *options, s *system) error {
	if l.mode != bench.Write && !s.filled {
		if err := fill(ctx, s.one, o.stored); err != nil {
			return fmt.Errorf("fill: %w", err)
		}
		s.filled = true
	}
	d := min(o.each, time.Second)
	if s.jvm {
		d = o.warmup
	}
	result, err := l.measure(ctx, s, d)
	if err == nil && s.jvm {
		fmt.Println(result)
	}
	return err
}

// measure puts the load on a system for one turn.
func (l load) measure(ctx context.Context, s *system, d time.Duration) (report.Result, error) {
	config := l.config(d)
	began := sync.OnceValue(s.nodes.Usage) // when the load begins, which may look for ids first
	config.CPU = func(context.Context) (time.Duration, error) { return began().CPU, nil }
	got, err := bench.Run(ctx, config, l.target(s), nil)
	if err := cmp.Or(err, ctx.Err()); err != nil {
		return report.Result{}, err
	}
	if got.InVain() {
		return report.Result{}, cmp.Or(s.nodes.Check(), fmt.Errorf("no request succeeded in %s: %v", d, got.Errors))
	}
	for kind, n := range got.Errors {
		fmt.Printf("%s: %d requests failed: %s\n", s.name, n, kind)
	}
	if err := s.nodes.AwaitQuiet(ctx, 30*time.Second); err != nil {
		return report.Result{}, err
	}
	result := newResult(&got, s.nodes.Usage().Since(began()))
	result.System, result.Load = s.name, l.name
	return result, nil
}

func newResult(got *bench.Result, used servers.Usage) report.Result {
	o, count := got.Writes, int64(0)
	if o != nil {
		count = o.Events
	} else {
		o, count = got.Reads, got.Reads.Operations-got.Reads.Failed
	}
	n := float64(max(count, 1))
	return report.Result{
		Count: count, Failed: o.Failed, PerSecond: n / got.Seconds,
		P50: o.Latency.P50, P99: o.Latency.P99, P999: o.Latency.P999,
		CPU: used.CPU.Seconds() * 1e6 / n, JIT: used.JIT.Seconds() * 1e6 / n,
		Written: float64(used.Written) / n, Memory: float64(used.Memory) / (1 << 20),
	}
}

// fill writes batches until so many events are stored.
func fill(ctx context.Context, target bench.Target, events int64) error {
	filling, cancel := context.WithCancel(ctx)
	defer cancel()
	counted := &countdown{Target: target, done: cancel}
	counted.left.Store(events)
	got, err := bench.Run(filling, batches.config(10*time.Minute), counted, nil)
	if err := cmp.Or(err, ctx.Err()); err != nil {
		return err
	}
	if left := counted.left.Load(); left > 0 {
		return fmt.Errorf("%d of %d events are still missing: %v", left, events, got.Errors)
	}
	return nil
}

// countdown calls done when enough events are acknowledged.
type countdown struct {
	bench.Target
	left atomic.Int64
	done func()
}

func (c *countdown) Append(ctx context.Context, stream string, data [][]byte) (int, error) {
	n, err := c.Target.Append(ctx, stream, data)
	if c.left.Add(int64(-n)) <= 0 {
		c.done()
	}
	return n, err
}
