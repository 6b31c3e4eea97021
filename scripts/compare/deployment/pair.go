package deployment

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/bench/eventgen"
	"github.com/dunlindb/dunlin/scripts/compare/internal/loop"
	"github.com/dunlindb/dunlin/scripts/compare/internal/report"
)

// tailedPrefix has the events of the trickle, and no others.
const tailedPrefix = "tailed/"

const loneAppend = "A lone append"

// side says how one node of a pair starts.
type side struct{ title, binary, budget string }

// pair is two nodes, each a cluster of its own, that do the same work in turns.
type pair struct {
	*options
	nodes    [2]*pairNode
	requests int64 // that have filled the nodes so far
}

type pairNode struct {
	cluster
	client *client.Client
}

// operation is one request of a kind, or a short piece of work.
type operation struct {
	title string
	do    func(ctx context.Context, n *pairNode, number int64) error
}

// measurePair starts two nodes, and prints the head of their table.
func measurePair(ctx context.Context, o *options, sides [2]side, measure func(*pair) error) error {
	p := &pair{options: o}
	for i, s := range sides {
		v := variant{s.title, s.binary, 1, []string{"--replication-factor=1", "--query-cpu-percent=100", "--memory-budget=" + s.budget}}
		nodes, err := v.start(ctx, o, i)
		if err != nil {
			return err
		}
		defer func() { nodes.Kill() }() // a join and a crash change its processes
		c, err := client.New(client.Config{Nodes: nodes.URLs()})
		if err != nil {
			return err
		}
		p.nodes[i] = &pairNode{cluster{Dunlin: nodes, title: v.title}, c}
	}
	fmt.Printf("\nOne node, filled with %d log events over 100,000 streams at a time:\n\n", int64(o.rounds)*p.fillRound())
	fmt.Printf("| CPU, ms | %s | %s | %[2]s ÷ %[1]s (quartiles) |\n|---|---|---|---|\n", sides[0].title, sides[1].title)
	return measure(p)
}

// trickling gives both nodes 100 events a second during some work, since an idle node would seal its rows.
func (p *pair) trickling(ctx context.Context, work func() error) error {
	ctx, stop := context.WithCancel(ctx)
	var trickle errgroup.Group
	for _, n := range p.nodes {
		trickle.Go(func() error { return n.trickle(ctx) })
	}
	err := work()
	stop()
	return errors.Join(err, trickle.Wait())
}

// repeatAll measures each operation. remark follows its title.
func (p *pair) repeatAll(ctx context.Context, remark string) error {
	for _, op := range operations {
		op.title += remark
		if err := p.repeat(ctx, op); err != nil {
			return fmt.Errorf("%s: %w", op.title, err)
		}
	}
	return nil
}

func (p *pair) crash(ctx context.Context) error {
	var waited [2][]float64
	err := p.once(ctx, "A start after a crash", func(n *pairNode) (time.Duration, error) {
		began := time.Now()
		err := n.CrashAll(ctx)
		waited[slices.Index(p.nodes[:], n)] = []float64{time.Since(began).Seconds()}
		return n.Usage().CPU, err
	})
	if err != nil {
		return err
	}
	printPairRow("… time until the node is ready", waited)
	return nil
}

var operations = []operation{
	{loneAppend, func(ctx context.Context, n *pairNode, number int64) error {
		_, err := n.client.Append(ctx, scatteredStream(number), client.Event{Data: []byte(`{"lone":true}`)}, "")
		return err
	}},
	{"A stream's newest page", func(ctx context.Context, n *pairNode, number int64) error {
		return expectSome(n.client.Events(ctx, scatteredStream(number%batchEvents), client.ReadOptions{Limit: 100, Desc: true}))
	}},
	{"A caught-up tail, for a second", func(ctx context.Context, n *pairNode, _ int64) error {
		until := time.Now().Add(time.Second)
		return n.tail(ctx, client.TailOptions{Prefix: tailedPrefix}, func() bool { return time.Now().After(until) })
	}},
	{"A tail's backlog of 10,000 events", func(ctx context.Context, n *pairNode, _ int64) error {
		left := 10_000
		return n.tail(ctx, client.TailOptions{After: "start"}, func() bool { left--; return left == 0 })
	}},
	{"A search for a word that no event has", func(ctx context.Context, n *pairNode, _ int64) error {
		for _, err := range n.client.Query(ctx, `{stream=~".+"} |= "zqxjkvbw"`, client.QueryOptions{Limit: 100}) {
			return errors.Join(errors.New("the search has a result"), err)
		}
		return nil
	}},
	{"A count of all events by type", func(ctx context.Context, n *pairNode, _ int64) error {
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
func (n *pairNode) tail(ctx context.Context, o client.TailOptions, enough func() bool) error {
	for x, err := range n.client.Tail(ctx, o) {
		if err != nil || (x.Mark == nil && enough()) {
			return err
		}
	}
	return errors.New("the tail has ended")
}

// trickle writes until ctx ends, which is no error.
func (n *pairNode) trickle(ctx context.Context) error {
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
func (p *pair) fillRound() int64 { return p.events * 3 / 2 }

func (p *pair) fill(ctx context.Context, title string) error {
	var cpu [2][]float64
	for range p.rounds {
		var bodies [][]byte
		for range p.fillRound() / batchEvents {
			body, _ := batches.body(p.requests)
			bodies = append(bodies, body)
			p.requests++
		}
		for i, n := range p.nodes {
			if err := n.measure(ctx, batches, bodies); err != nil {
				return err
			}
			cpu[i] = append(cpu[i], n.cpu[len(n.cpu)-1]/float64(len(bodies)))
		}
	}
	// A seal falls into one round, so only the sums compare.
	printPairRow(title, [2][]float64{{mean(cpu[0])}, {mean(cpu[1])}})
	return nil
}

// repeat has the nodes do an operation for half a second each, in turns.
func (p *pair) repeat(ctx context.Context, op operation) error {
	var cpu, latency [2][]float64
	for range p.rounds {
		for i, n := range p.nodes {
			before := n.Usage()
			var took []float64
			_, err := loop.Schedule{Callers: 1, Length: time.Second / 2}.Run(ctx, func(ctx context.Context, r loop.Request) error {
				err := op.do(ctx, n, r.Number)
				took = append(took, time.Since(r.Due).Seconds())
				return err
			})
			if err != nil {
				return err
			}
			cpu[i] = append(cpu[i], n.Usage().Since(before).CPU.Seconds()/float64(len(took)))
			latency[i] = append(latency[i], report.Median(took))
			if err := n.AwaitQuiet(ctx, time.Minute); err != nil {
				return err
			}
		}
	}
	printPairRow(op.title, cpu)
	if strings.HasPrefix(op.title, loneAppend) {
		printPairRow("… its median latency", latency)
	}
	if slices.Max(cpu[1]) > 3*report.Median(cpu[1]) {
		fmt.Printf("| … in the first round | %.2f | %.2f | |\n", cpu[0][0]*1e3, cpu[1][0]*1e3)
	}
	for _, n := range p.nodes {
		err := p.profileRepeated(ctx, &n.cluster, op.title, 1, func(ctx context.Context, number int64) error { return op.do(ctx, n, number) })
		if err != nil {
			return err
		}
	}
	return nil
}

// once measures what cannot be repeated.
func (p *pair) once(ctx context.Context, title string, do func(*pairNode) (cpu time.Duration, err error)) error {
	var cpu [2][]float64
	for i, n := range slices.Backward(p.nodes[:]) { // the large memtable first, before it is sealed for lack of writes
		took, err := do(n)
		if err != nil {
			return fmt.Errorf("%s: %w", title, err)
		}
		cpu[i] = []float64{took.Seconds()}
	}
	printPairRow(title, cpu)
	return ctx.Err()
}

// printPairRow takes each node's seconds, by round.
func printPairRow(title string, cpu [2][]float64) {
	fmt.Printf("| %s | %.2f | %.2f | %s |\n", title, report.Median(cpu[0])*1e3, report.Median(cpu[1])*1e3, report.Ratio(cpu[1], cpu[0]))
}

func mean(values []float64) (sum float64) {
	for _, v := range values {
		sum += v
	}
	return sum / float64(len(values))
}
