package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/test/eventgen"
	"github.com/dunlindb/dunlin/scripts/compare/internal/loop"
	"github.com/dunlindb/dunlin/scripts/compare/internal/report"
)

// tailedPrefix has the events of the trickle, and no others.
const tailedPrefix = "tailed/"

// budgets is one node with the least budget, and one with that of the packages on a machine of 32 GB.
// Both get a trickle of 100 events a second all the time, since an idle node would seal its memtable.
type budgets struct {
	*options
	nodes    [2]*budgetNode
	requests int64 // that have filled the nodes so far
}

type budgetNode struct {
	cluster
	client *client.Client
}

// operation is one request of a kind, or a short piece of work.
type operation struct {
	title string
	do    func(ctx context.Context, n *budgetNode, number int64) error
}

// measureBudget compares the server's CPU for the same work, at two budgets.
func measureBudget(ctx context.Context, o *options) error {
	b := budgets{options: o}
	for i, budget := range []string{"160MiB", "8GiB"} {
		v := variant{budget, o.dunlin, 1, []string{"--replication-factor=1", "--query-cpu-percent=100", "--memory-budget=" + budget}}
		nodes, err := v.start(ctx, o, i)
		if err != nil {
			return err
		}
		defer func() { nodes.Kill() }() // a join and a crash change its processes
		c, err := client.New(client.Config{Nodes: nodes.URLs()})
		if err != nil {
			return err
		}
		b.nodes[i] = &budgetNode{cluster{Dunlin: nodes, title: v.title}, c}
	}
	fmt.Printf("\nOne node, filled with %d log events over 100,000 streams before the reads, the join and the crash:\n\n", int64(o.rounds)*b.fillRound())
	fmt.Println("| | CPU at 160 MiB, ms | CPU at 8 GiB, ms | 8 GiB ÷ 160 MiB (quartiles) |\n|---|---|---|---|")

	trickling, stop := context.WithCancel(ctx)
	var trickle errgroup.Group
	for _, n := range b.nodes {
		trickle.Go(func() error { return n.trickle(trickling) })
	}
	err := b.measureRunning(ctx)
	stop()
	if err := errors.Join(err, trickle.Wait()); err != nil {
		return err
	}
	return b.once(ctx, "A start after a crash", func(n *budgetNode) (time.Duration, error) {
		err := n.CrashAll(ctx)
		return n.Usage().CPU, err
	})
}

func (b *budgets) measureRunning(ctx context.Context) error {
	if err := b.fill(ctx, "A batch of 100 events, with its seals"); err != nil {
		return err
	}
	for _, op := range budgetOperations {
		if err := b.repeat(ctx, op); err != nil {
			return fmt.Errorf("%s: %w", op.title, err)
		}
	}
	if err := b.fill(ctx, "The same, after the searches"); err != nil {
		return err
	}
	err := b.once(ctx, "A join, which takes half of the events", func(n *budgetNode) (time.Duration, error) {
		before := n.Usage()
		err := n.Join(ctx, strings.TrimSuffix(n.Hosts[0], "1")+"2")
		return n.Usage().Since(before).CPU, errors.Join(err, n.AwaitQuiet(ctx, time.Minute))
	})
	if err != nil {
		return err
	}
	return b.fill(ctx, "A batch of 100 events, on the two nodes")
}

var budgetOperations = []operation{
	{"A lone append", func(ctx context.Context, n *budgetNode, number int64) error {
		_, err := n.client.Append(ctx, scatteredStream(number), client.Event{Data: []byte(`{"lone":true}`)}, "")
		return err
	}},
	{"A stream's newest page", func(ctx context.Context, n *budgetNode, number int64) error {
		return expectSome(n.client.Events(ctx, scatteredStream(number%batchEvents), client.ReadOptions{Limit: 100, Desc: true}))
	}},
	{"A caught-up tail, for a second", func(ctx context.Context, n *budgetNode, _ int64) error {
		until := time.Now().Add(time.Second)
		return n.tail(ctx, client.TailOptions{Prefix: tailedPrefix}, func() bool { return time.Now().After(until) })
	}},
	{"A tail's backlog of 10,000 events", func(ctx context.Context, n *budgetNode, _ int64) error {
		left := 10_000
		return n.tail(ctx, client.TailOptions{After: "start"}, func() bool { left--; return left == 0 })
	}},
	{"A search for a word that no event has", func(ctx context.Context, n *budgetNode, _ int64) error {
		for _, err := range n.client.Query(ctx, `{stream=~".+"} |= "zqxjkvbw"`, client.QueryOptions{Limit: 100}) {
			return errors.Join(errors.New("the search has a result"), err)
		}
		return nil
	}},
	{"A count of all events by type", func(ctx context.Context, n *budgetNode, _ int64) error {
		series, err := n.client.QueryMetric(ctx, `sum by (type) (count_over_time({stream=~".+"} [1h]))`, client.QueryOptions{})
		if err == nil && len(series) == 0 {
			return errors.New("the count is empty")
		}
		return err
	}},
}

// scatteredStream is the stream of an event of batchBody.
func scatteredStream(event int64) string {
	return string(eventgen.AppendStreamName(nil, eventgen.Scattered(1).Stream(event)))
}

func expectSome(events func(yield func(client.Event, error) bool)) error {
	missing := errors.New("no event was read")
	for _, err := range events {
		if err != nil {
			return err
		}
		missing = nil
	}
	return missing
}

// tail reads until enough, which is called for each event, says so.
func (n *budgetNode) tail(ctx context.Context, o client.TailOptions, enough func() bool) error {
	for x, err := range n.client.Tail(ctx, o) {
		if err != nil || (x.Mark == nil && enough()) {
			return err
		}
	}
	return errors.New("the tail has ended")
}

// trickle writes until ctx ends, which is no error.
func (n *budgetNode) trickle(ctx context.Context) error {
	events := make([]client.Event, 25)
	_, err := loop.Schedule{Callers: 1, Rate: 4}.Run(ctx, func(ctx context.Context, r loop.Request) error {
		for i := range events {
			events[i] = client.Event{Stream: fmt.Sprint(tailedPrefix, (r.Number*25+int64(i))%2000), Data: []byte(`{"trickle":true}`)}
		}
		_, err := n.client.AppendBatch(ctx, events, "")
		return err
	})
	if ctx.Err() != nil {
		return nil
	}
	return err
}

// fillRound is how many events a round of fill has. By default all rounds fill a memtable of 256 MiB.
func (b *budgets) fillRound() int64 { return b.events * 3 / 2 }

func (b *budgets) fill(ctx context.Context, title string) error {
	var cpu [2][]float64
	for range b.rounds {
		var bodies [][]byte
		for range b.fillRound() / batchEvents {
			body, _ := batches.body(b.requests)
			bodies = append(bodies, body)
			b.requests++
		}
		for i, n := range b.nodes {
			if err := n.measure(ctx, batches, bodies); err != nil {
				return err
			}
			cpu[i] = append(cpu[i], n.cpu[len(n.cpu)-1]/float64(len(bodies)))
		}
	}
	// A seal falls into one round, so only the sums compare.
	printBudgetRow(title, [2][]float64{{mean(cpu[0])}, {mean(cpu[1])}})
	return nil
}

// repeat has the nodes do an operation for half a second each, in turns.
func (b *budgets) repeat(ctx context.Context, op operation) error {
	var cpu [2][]float64
	for range b.rounds {
		for i, n := range b.nodes {
			before := n.Usage()
			schedule := loop.Schedule{Callers: 1, Length: time.Second / 2}
			done, err := schedule.Run(ctx, func(ctx context.Context, r loop.Request) error { return op.do(ctx, n, r.Number) })
			if err != nil {
				return err
			}
			cpu[i] = append(cpu[i], n.Usage().Since(before).CPU.Seconds()/float64(done))
			if err := n.AwaitQuiet(ctx, time.Minute); err != nil {
				return err
			}
		}
	}
	printBudgetRow(op.title, cpu)
	if slices.Max(cpu[1]) > 3*report.Median(cpu[1]) {
		fmt.Printf("| … in the first round | %.2f | %.2f | |\n", cpu[0][0]*1e3, cpu[1][0]*1e3)
	}
	for _, n := range b.nodes {
		err := b.profileRepeated(ctx, &n.cluster, op.title, 1, func(ctx context.Context, number int64) error { return op.do(ctx, n, number) })
		if err != nil {
			return err
		}
	}
	return nil
}

// once measures what cannot be repeated.
func (b *budgets) once(ctx context.Context, title string, do func(*budgetNode) (cpu time.Duration, err error)) error {
	var cpu [2][]float64
	for i, n := range slices.Backward(b.nodes[:]) { // the large memtable first, before it is sealed for lack of writes
		took, err := do(n)
		if err != nil {
			return fmt.Errorf("%s: %w", title, err)
		}
		cpu[i] = []float64{took.Seconds()}
	}
	printBudgetRow(title, cpu)
	return ctx.Err()
}

// printBudgetRow takes each node's seconds, by round.
func printBudgetRow(title string, cpu [2][]float64) {
	var ratios []float64
	for round := range cpu[0] {
		ratios = append(ratios, cpu[1][round]/cpu[0][round])
	}
	slices.Sort(ratios)
	fmt.Printf("| %s | %.2f | %.2f | %.2f", title, report.Median(cpu[0])*1e3, report.Median(cpu[1])*1e3, report.Median(ratios))
	if len(ratios) > 1 {
		fmt.Printf(" (%.2f–%.2f)", ratios[len(ratios)/4], ratios[len(ratios)*3/4])
	}
	fmt.Println(" |")
}

func mean(values []float64) (sum float64) {
	for _, v := range values {
		sum += v
	}
	return sum / float64(len(values))
}
