package query

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log"
	"os/exec"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/dunlindb/dunlin/scripts/compare/internal/loop"
)

const (
	batchEvents    = 100
	callers        = 32
	endlessQueries = 8
)

// appender continues a data set, after the time that the questions cover.
type appender struct {
	urls    []string
	data    *dataset
	batches atomic.Int64
	refused atomic.Int64 // or not sent in time
}

func (a *appender) appendBatch(ctx context.Context) error {
	batch := a.batches.Add(1)
	var lines []byte
	for i := range int64(batchEvents) {
		e := a.data.event((a.data.events/batchEvents+batch)*batchEvents + i)
		e.ms = end.UnixMilli() + batch
		lines = e.appendLine(lines)
	}
	err := post(ctx, a.urls[int(batch)%len(a.urls)]+"/v1/events", lines)
	if err != nil && a.refused.Add(1) == 1 {
		log.Print(err)
	}
	return err
}

// run appends for a time, or until ctx ends. The rate is in events a second; 0 is as fast as possible.
func (a *appender) run(ctx context.Context, rate float64, length time.Duration) loop.Result {
	got := loop.Schedule{Rate: rate / batchEvents, Length: length, Callers: callers}.Measure(ctx, a.appendBatch)
	a.refused.Add(got.Unsent)
	return got
}

// startClusterCopy starts a copy of the three nodes, so that appends do not change the kept store.
// Queries have the default throttle.
func (b *bench) startClusterCopy(ctx context.Context) (dunlin, error) {
	dir := filepath.Join(b.scratch, "copy")
	if out, err := exec.CommandContext(ctx, "cp", "-a", b.clusterStore().dir, dir).CombinedOutput(); err != nil {
		return dunlin{}, fmt.Errorf("copy a cluster: %w: %s", err, out)
	}
	return startDunlin(ctx, b.dunlin, dir, b.hosts(clusterHost, 3), b.budgetFlag())
}

// measureAppends compares the latency of appends with and without queries.
func (b *bench) measureAppends(ctx context.Context) error {
	cluster, err := b.startClusterCopy(ctx)
	if err != nil {
		return err
	}
	defer cluster.Kill()
	if err := awaitIdle(ctx, cluster, 500*time.Millisecond); err != nil {
		return err
	}
	a := &appender{urls: cluster.URLs(), data: b.data[0]}
	began := time.Now()
	accepted := int64(len(a.run(ctx, 0, 2*b.appendFor).Latencies)) - a.refused.Swap(0)
	rate := float64(accepted*batchEvents) / time.Since(began).Seconds() / 2

	alone := func(ctx context.Context, least time.Duration) (float64, error) {
		// Queries use up the throttle's burst in this time, as endless queries would have.
		a.run(ctx, rate, least/2)
		got := a.run(ctx, rate, least)
		if len(got.Latencies) == 0 {
			return 0, errors.New("no batch was sent")
		}
		return milliseconds(got.Percentile(99)), errors.Join(ctx.Err(), cluster.Check())
	}
	questions := b.questions(a.data)
	var answered atomic.Int64
	beside := func(ctx context.Context, least time.Duration) (float64, error) {
		stop := startQueries(ctx, cluster, questions, &answered)
		p99, err := alone(ctx, least)
		return p99, errors.Join(err, stop())
	}
	t := b.newTable("Appends to three nodes, ms", a.data, "beside queries", "alone")
	results, err := b.inTurns(ctx, b.appendFor, beside, alone)
	b.record(ctx, t, row{"p99", results}, err)
	peak := cluster.Usage().Memory >> 20
	t.notes = append(t.notes,
		fmt.Sprintf("At %.0f events a second, half the top rate, %d batches were refused. %d queries were answered.",
			rate, a.refused.Load(), answered.Load()),
		fmt.Sprintf("The peak memory of a node was %d of %d MiB.", peak, b.budget))
	return nil
}

// startQueries keeps some queries running, which take the questions in rotation. stop returns the first failure.
func startQueries(ctx context.Context, cluster dunlin, questions []question, answered *atomic.Int64) (stop func() error) {
	stopped := errors.New("the queries were stopped")
	ctx, cancel := context.WithCancelCause(ctx)
	first := answered.Load() // so that a short turn does not always ask the first questions
	ask := func(ctx context.Context, r loop.Request) error {
		node := cluster
		node.node = r.Caller % len(cluster.Hosts)
		err := askAndCheck(ctx, node, questions[(first+r.Number)%int64(len(questions))])
		if err := cmp.Or(context.Cause(ctx), err); err != nil {
			return err
		}
		answered.Add(1)
		return nil
	}
	ended := make(chan error, 1)
	go func() {
		_, err := loop.Schedule{Callers: endlessQueries}.Run(ctx, ask)
		ended <- err
	}()
	return func() error {
		cancel(stopped)
		if err := <-ended; !errors.Is(err, stopped) {
			return err
		}
		return nil
	}
}
