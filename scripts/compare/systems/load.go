package systems

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"sync/atomic"
	"time"

	"github.com/dunlindb/dunlin/internal/bench"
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
	payload        payload
	// rate is the events a second of an open loop, and closed the name of the same load at the top rate.
	rate   float64
	closed string
	// statement, if there is one, replaces the reads and writes of events.
	statement *statement
}

// Reads come first, while all systems hold the same number of events.
var loads = []load{
	{name: "Read one event from one replica", mode: bench.Get, clients: 64, batch: 1},
	{name: "Read one event from a quorum", mode: bench.Get, clients: 64, batch: 1, quorum: true},
	{name: "Read a page of 100 from one replica", mode: bench.Read, clients: 64, batch: 1},
	{name: "Read a page of 100 from a quorum", mode: bench.Read, clients: 64, batch: 1, quorum: true},
	singles,
	singles.atRate(report.OpenPrefix+"single log events", 2000),
	{name: "Write single log events, one client", mode: bench.Write, clients: 1, batch: 1},
	batches,
	batches.atRate(report.SteadyBatches, 15_000),
	{name: "Write batches of 100, random text", mode: bench.Write, clients: 64, batch: 100, payload: randomEvents},
	scattered,
}

var (
	singles   = load{name: "Write single log events, 256 clients", mode: bench.Write, clients: clientsMax, batch: 1}
	batches   = load{name: report.Batches, mode: bench.Write, clients: 64, batch: 100}
	scattered = load{name: report.ScatteredBatches, mode: bench.Write, clients: 64, batch: 100, payload: scatteredLogs}
)

// atRate returns the load as an open loop of so many events a second.
func (l load) atRate(name string, rate float64) load {
	l.closed = l.name
	l.name, l.rate = name, rate
	return l
}

// choose returns the loads whose names match.
func choose(all []load, names *regexp.Regexp) []load {
	return slices.DeleteFunc(slices.Clone(all), func(l load) bool { return !names.MatchString(l.name) })
}

// seeds gives each turn other events than all before it.
var seeds atomic.Uint64

func (l load) config(d time.Duration) bench.Config {
	c := bench.DefaultConfig()
	c.Mode, c.Clients, c.Batch, c.Duration, c.Streams, c.Seed = l.mode, l.clients, l.batch, d, streams, seeds.Add(1)
	if l.payload != randomEvents && l.statement == nil {
		c.ValueSize = 2 // the least; the target makes its own events
	}
	return c
}

// contender is a system that takes part in a load, with the client that sends the load.
type contender struct {
	*system
	target bench.Target
}

// contenders leaves out the systems that cannot take the load.
func (l load) contenders(systems []*system) (all []contender) {
	for _, s := range systems {
		target := s.one
		switch {
		case !s.takes(l):
			continue
		case l.statement != nil:
			target = &fairTarget{Target: &statementTarget{cqlTarget{system: s}, *l.statement}, sent: new(ledger)}
		case l.quorum:
			target = s.quorum
		case l.payload == scatteredLogs:
			target = scatteredTarget{target, s.scattered, &s.sent}
		case l.payload == logEvents:
			target = logTarget{target}
		}
		if target != nil {
			all = append(all, contender{s, target})
		}
	}
	return all
}

// prepare gives a system the table or the events that the load needs.
func (l load) prepare(ctx context.Context, o *options, s *system) error {
	if l.statement != nil {
		return l.statement.prepare(ctx, s)
	}
	if l.mode == bench.Write || s.filled {
		return nil
	}
	if err := fill(ctx, logTarget{s.one}, o.stored); err != nil {
		return fmt.Errorf("fill: %w", err)
	}
	s.filled = true
	return s.finishWork(ctx, true)
}

// run gives the contenders their turns, and saves each result at once. A contender that fails
// leaves this load, and the others go on.
func (l load) run(ctx context.Context, o *options, systems []*system, all *report.Compared) (failures error) {
	contenders := l.contenders(systems)
	for round := 1; round <= o.rounds && len(contenders) > 0; round++ {
		fmt.Printf("== %s: round %d\n", l.name, round)
		contenders = slices.DeleteFunc(contenders, func(c contender) bool {
			if ctx.Err() != nil {
				return true
			}
			err := l.turn(ctx, o, c, systems, round, all)
			if err != nil {
				fmt.Printf("%s FAILED: %v\n", c.name, err)
				failures = errors.Join(failures, fmt.Errorf("%s: %s: %w", l.name, c.name, err))
			}
			return err != nil
		})
	}
	return failures
}

// turn measures a contender while the other systems are paused, and saves the result.
func (l load) turn(ctx context.Context, o *options, c contender, systems []*system, round int, all *report.Compared) error {
	resume, err := c.runAlone(ctx, systems)
	if err == nil && round == 1 {
		err = l.warmUp(ctx, o, c, all)
	}
	if err != nil {
		return err
	}
	var result report.Result
	if l.rate > 0 {
		result, err = l.measureAll(ctx, c.system, func() (report.Result, error) { return l.openLoop(ctx, c, o.open) })
	} else {
		result, err = l.topRate(ctx, o, c)
	}
	if err != nil {
		return err
	}
	result.Run, result.Round = all.Runs[0].Began, round
	result.Resume = resume.Seconds()
	fmt.Println(result)
	all.Results = append(all.Results, result)
	return report.Save(filepath.Join(o.out, report.ComparedFile), all)
}

// topRate measures a closed loop. A rate of writes pays for the work that the writes have left.
func (l load) topRate(ctx context.Context, o *options, c contender) (report.Result, error) {
	length := o.each
	if l.mode == bench.Write && l.statement == nil {
		length = cmp.Or(o.eachWrite, o.each)
	}
	result, err := l.measureAll(ctx, c.system, func() (report.Result, error) { return l.closedLoop(ctx, c, length) })
	if err != nil || l.mode != bench.Write || result.Count == 0 {
		return result, err
	}
	events := float64(result.Count)
	result.Burst = result.PerSecond
	result.PerSecond = report.SustainedRate(events, seconds(events/result.Burst), seconds(result.Deferred), runtime.NumCPU())
	return result, nil
}

func seconds(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }

// measureAll is measure until the events that a load writes are in their lasting form. It then counts them.
func (l load) measureAll(ctx context.Context, s *system, load func() (report.Result, error)) (report.Result, error) {
	if l.mode != bench.Write || l.statement != nil {
		return measure(ctx, s, false, load)
	}
	before, err := s.keptBytes()
	if err != nil {
		return report.Result{}, err
	}
	result, err := measure(ctx, s, true, load)
	if err != nil {
		return result, err
	}
	after, err := s.keptBytes()
	if err != nil {
		return result, err
	}
	result.Kept = (after - before) / float64(max(result.Count, 1))
	result.Counted, err = s.verify(ctx)
	return result, err
}

// measure runs a load, and adds to its result what the clients spent on it, and the servers then and afterwards.
// settles is as for finishWork.
func measure(ctx context.Context, s *system, settles bool, load func() (report.Result, error)) (report.Result, error) {
	sealedBefore, mergedBefore, err := s.sealing(ctx)
	if err := cmp.Or(s.nodes.Check(), err); err != nil {
		return report.Result{}, err
	}
	if err := s.nodes.ResetPeakMemory(); err != nil {
		return report.Result{}, err
	}
	before, clientsBefore := s.nodes.Usage(), servers.ProcessCPU(os.Getpid())
	result, err := load()
	clients := servers.ProcessCPU(os.Getpid()) - clientsBefore
	if err := cmp.Or(ctx.Err(), s.nodes.Check(), err); err != nil {
		return report.Result{}, err
	}
	underLoad := s.nodes.Usage().Since(before)
	sealed, merged, err := s.sealing(ctx)
	if err != nil {
		return report.Result{}, err
	}
	if err := s.finishWork(ctx, settles); err != nil {
		return report.Result{}, err
	}
	used, n := s.nodes.Usage().Since(before), float64(max(result.Count, 1))
	result.System = s.name
	result.Deferred = (used.CPU - underLoad.CPU).Seconds()
	result.Sealed, result.Merged = sealed-sealedBefore, merged-mergedBefore
	result.CPU, result.JIT = used.CPU.Seconds()*1e6/n, used.JIT.Seconds()*1e6/n
	result.ClientCPU = clients.Seconds() * 1e6 / n
	result.Written, result.Memory = float64(used.Written)/n, float64(used.Memory)/(1<<20)
	return result, nil
}

// closedLoop has each client send its next request as soon as it has a response.
func (l load) closedLoop(ctx context.Context, c contender, d time.Duration) (report.Result, error) {
	got, err := bench.Run(ctx, l.config(d), c.target, nil)
	if err := cmp.Or(err, ctx.Err()); err != nil {
		return report.Result{}, err
	}
	if got.InVain() {
		return report.Result{}, fmt.Errorf("no request succeeded in %s: %v", d, got.Errors)
	}
	for kind, n := range got.Errors {
		fmt.Printf("%s: %d requests failed: %s\n", c.name, n, kind)
	}
	o, count := got.Writes, int64(0)
	if o != nil {
		count = o.Events
	} else {
		o, count = got.Reads, got.Reads.Operations-got.Reads.Failed
	}
	return report.Result{
		Load:  l.name,
		Count: count, Failed: o.Failed, PerSecond: float64(count) / got.Seconds,
		P50: o.Latency.P50, P99: o.Latency.P99, P999: o.Latency.P999,
	}, nil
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
