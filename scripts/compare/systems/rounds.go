package systems

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/dunlindb/dunlin/scripts/compare/internal/loop"
	"github.com/dunlindb/dunlin/scripts/compare/internal/report"
	"github.com/dunlindb/dunlin/scripts/compare/internal/servers"
	"github.com/dunlindb/dunlin/scripts/compare/internal/turns"
)

// backgroundLimit is how long a system gets to become quiet.
const backgroundLimit = 2 * time.Minute

// contender is a system under one load.
type contender struct {
	*system
	idleCores float64
	stored    storage         // before the next round
	results   []report.Result // of its rounds so far
	err       error           // has made it leave the load
}

type contenders []*contender

// remaining returns those that have not failed.
func (all contenders) remaining() contenders {
	return slices.DeleteFunc(slices.Clone(all), func(c *contender) bool { return c.err != nil })
}

// each runs a step for all remaining contenders at the same time.
func (all contenders) each(step func(*contender) error) {
	var running sync.WaitGroup
	for _, c := range all.remaining() {
		running.Go(func() { c.err = step(c) })
	}
	running.Wait()
}

// run measures the systems, which must take the load, and adds their results. A system that fails
// gets no result, and the others go on.
func (l load) run(ctx context.Context, o *options, systems []*system, into *report.Compared) (failures error) {
	var all contenders
	for _, s := range systems {
		all = append(all, &contender{system: s})
	}
	all.each(func(c *contender) error { return l.prepare(ctx, o, c.system) })
	for _, c := range all.remaining() {
		c.err = l.warmUp(ctx, o, c.system, &into.Runs[0])
	}
	all.each(func(c *contender) (err error) {
		if err := c.nodes.AwaitQuiet(ctx, backgroundLimit); err != nil {
			return err
		}
		if c.idleCores, err = turns.IdleCores(ctx, c.nodes); err != nil {
			return err
		}
		c.stored, err = c.storage(ctx)
		return err
	})
	for round := 1; round <= o.rounds; round++ {
		fmt.Printf("== %s: round %d\n", l.name, round)
		l.round(ctx, o, all.remaining(), round)
	}
	if l.writesEvents() { // only now, because a count takes memory and leaves work
		all.each(func(c *contender) error { return c.verifyResults(ctx) })
	}
	for _, c := range all {
		if c.err != nil {
			fmt.Printf("%s FAILED: %v\n", c.name, c.err)
			failures = errors.Join(failures, fmt.Errorf("%s: %s: %w", l.name, c.name, c.err))
			continue
		}
		for _, r := range c.results {
			r.Run = into.Runs[0].Began
			into.Results = append(into.Results, r)
		}
	}
	return failures
}

// prepare gives a system the table or the events that the load needs.
func (l load) prepare(ctx context.Context, o *options, s *system) error {
	if l.statement != nil {
		return l.statement.prepare(ctx, s)
	}
	if !l.reads() || s.filled {
		return nil
	}
	s.filled = true
	requests := (o.stored + batchSize - 1) / batchSize
	got := loop.Schedule{Callers: callers, Count: requests}.Measure(ctx, func(ctx context.Context) error { return batches.send(ctx, s) })
	if err := cmp.Or(ctx.Err(), got.Err); err != nil {
		return fmt.Errorf("fill: %w", err)
	}
	return s.finishWork(ctx, o.settle)
}

// round adds a result to each contender, or sets its error.
func (l load) round(ctx context.Context, o *options, all contenders, round int) {
	var entries []turns.Contender
	for _, c := range all {
		entries = append(entries, turns.Contender{
			Nodes: c.nodes, IdleCores: c.idleCores,
			Turn:   func(ctx context.Context) (loop.Result, error) { return l.turn(ctx, c.system, o.each) },
			Settle: func(ctx context.Context) error { return l.settle(ctx, o, c.system) },
		})
	}
	count := o.turns
	if l.merges {
		count = mergeTurns
	}
	for i, m := range turns.Round(ctx, entries, count) {
		if all[i].err = m.Err; m.Err == nil {
			all[i].err = all[i].addResult(ctx, l, &m, round)
		}
	}
}

func (l load) settle(ctx context.Context, o *options, s *system) error {
	switch {
	case l.reads():
		return nil
	case l.statement != nil: // its rows are not sealed, and their files are not counted
		return s.nodes.AwaitQuiet(ctx, backgroundLimit)
	}
	return s.finishWork(ctx, o.settle)
}

// finishWork waits for at least a time, and until the events are in their files and the nodes are quiet.
func (s *system) finishWork(ctx context.Context, least time.Duration) error {
	began := time.Now()
	if s.flush != nil {
		if err := s.flush(ctx); err != nil {
			return err
		}
	}
	if err := servers.Sleep(ctx, least-time.Since(began)); err != nil {
		return err
	}
	if s.dunlin != nil { // after the sleep, because each poll costs the nodes CPU
		if err := s.dunlin.AwaitLastSeal(ctx); err != nil {
			return err
		}
	}
	return s.nodes.AwaitQuiet(ctx, backgroundLimit)
}

func (l load) result(s *system, m *turns.Measurement) report.Result {
	return m.Result(s.name, turns.Load{Name: l.name, Batch: l.batch(), Rate: l.rate, Writes: !l.reads()})
}

func (c *contender) addResult(ctx context.Context, l load, m *turns.Measurement, round int) error {
	r := l.result(c.system, m)
	r.Round, r.IdleCores = round, c.idleCores
	if l.writesEvents() {
		now, err := c.storage(ctx)
		if err != nil {
			return err
		}
		r.Kept = (now.bytes - c.stored.bytes) / float64(r.Count)
		r.Sealed, r.Merged = now.sealedRows-c.stored.sealedRows, now.mergedRows-c.stored.mergedRows
		c.stored = now
	}
	fmt.Println(r)
	if m.Requests.Err != nil {
		fmt.Printf("%s: %d requests failed, such as: %v\n", c.name, r.Failed, m.Requests.Err)
	}
	c.results = append(c.results, r)
	return nil
}

func (c *contender) verifyResults(ctx context.Context) error {
	counted, err := c.verify(ctx)
	for i := range c.results {
		c.results[i].Counted = counted
	}
	return err
}
