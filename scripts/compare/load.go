package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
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
	// sameMemory is for Cassandra and a Dunlin with as much memory. They have a load of their own, so
	// that most other systems have stopped by then: all together would need about 25 GB.
	sameMemory bool
	// statements replace the reads and writes of events. They take turns, as systems do, so that
	// their costs can be compared.
	statements []statement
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
	{name: "Write batches of 100" + report.SameMemorySuffix, mode: bench.Write, clients: 64, batch: 100, sameMemory: true},
}

var batches = load{name: "Write batches of 100, 64 clients", mode: bench.Write, clients: 64, batch: 100}

// seeds gives each turn other events than all before it.
var seeds atomic.Uint64

func (l load) config(d time.Duration) bench.Config {
	c := bench.DefaultConfig()
	c.Mode, c.Clients, c.Batch, c.Duration, c.Streams, c.Seed = l.mode, l.clients, l.batch, d, streams, seeds.Add(1)
	return c
}

// contender is what has a turn in each round of a load: a system, or one statement on a system.
type contender struct {
	name    string
	variant string // of the statement
	system  *system
	target  bench.Target
	prepare func(context.Context) error
}

// contenders leaves out the systems that cannot take the load.
func (l load) contenders(o *options, systems []*system) (all []contender) {
	for _, s := range systems {
		if !s.takes(l) {
			continue
		}
		for _, st := range l.statements {
			target := &statementTarget{cqlTarget{session: s.session}, st}
			all = append(all, contender{
				name:    strings.TrimSuffix(s.name+", "+st.variant, ", "),
				variant: st.variant,
				system:  s,
				target:  &fairTarget{Target: target},
				prepare: func(ctx context.Context) error { return st.prepare(ctx, s) },
			})
		}
		target := s.one
		if l.quorum {
			target = s.quorum
		}
		if l.statements == nil && target != nil {
			all = append(all, contender{s.name, "", s, target, func(ctx context.Context) error { return l.prepare(ctx, o, s) }})
		}
	}
	return all
}

// prepare gives a system the events that the load reads.
func (l load) prepare(ctx context.Context, o *options, s *system) error {
	if l.mode == bench.Write || s.filled {
		return nil
	}
	if err := fill(ctx, s.one, o.stored); err != nil {
		return fmt.Errorf("fill: %w", err)
	}
	s.filled = true
	return nil
}

// run warms up each contender, and then gives them turns. It saves each result at once. A contender
// that fails leaves this load, and the others go on.
func (l load) run(ctx context.Context, o *options, systems []*system, all *report.Compared) (failures error) {
	contenders := l.contenders(o, systems)
	each := func(step func(contender) error) {
		var left []contender
		for _, c := range contenders {
			if ctx.Err() != nil {
				break
			}
			if err := step(c); err != nil {
				fmt.Printf("%s FAILED: %v\n", c.name, err)
				failures = errors.Join(failures, fmt.Errorf("%s: %s: %w", l.name, c.name, err))
				continue
			}
			left = append(left, c)
		}
		contenders = left
	}
	fmt.Printf("== %s: warming up\n", l.name)
	each(func(c contender) error { return l.warmUp(ctx, o, c) })
	for round := 1; round <= o.rounds && len(contenders) > 0; round++ {
		fmt.Printf("== %s: round %d\n", l.name, round)
		each(func(c contender) error {
			others := nodesExcept(systems, c.system)
			before, began := others.Usage(), time.Now()
			result, err := l.measure(ctx, c, o.each)
			if err != nil {
				return err
			}
			used := others.Usage().Since(before)
			result.Round = round
			result.Others = float64(used.CPU+used.JIT) / float64(time.Since(began))
			fmt.Printf("%s; other systems %.2f cores\n", result, result.Others)
			all.Results = append(all.Results, result)
			return report.Save(filepath.Join(o.out, report.ComparedFile), all)
		})
	}
	return failures
}

func nodesExcept(systems []*system, except *system) (nodes servers.Group) {
	for _, s := range systems {
		if s != except {
			nodes = slices.Concat(nodes, s.nodes)
		}
	}
	return nodes
}

// measure puts the load on a system for one turn.
func (l load) measure(ctx context.Context, c contender, d time.Duration) (report.Result, error) {
	s, config := c.system, l.config(d)
	if err := cmp.Or(s.nodes.Check(), s.nodes.ResetPeakMemory()); err != nil {
		return report.Result{}, err
	}
	began := sync.OnceValue(s.nodes.Usage) // when the load begins, which may look for ids first
	config.CPU = func(context.Context) (time.Duration, error) { return began().CPU, nil }
	got, err := bench.Run(ctx, config, c.target, nil)
	if err := cmp.Or(err, ctx.Err()); err != nil {
		return report.Result{}, err
	}
	if got.InVain() {
		return report.Result{}, cmp.Or(s.nodes.Check(), fmt.Errorf("no request succeeded in %s: %v", d, got.Errors))
	}
	for kind, n := range got.Errors {
		fmt.Printf("%s: %d requests failed: %s\n", c.name, n, kind)
	}
	if err := s.nodes.AwaitQuiet(ctx, 30*time.Second); err != nil {
		return report.Result{}, err
	}
	result := newResult(&got, s.nodes.Usage().Since(began()))
	result.System, result.Load = s.name, strings.TrimSuffix(l.name+", "+c.variant, ", ")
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
