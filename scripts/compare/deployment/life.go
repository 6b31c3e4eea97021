package deployment

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/internal/bench/eventgen"
	"github.com/dunlindb/dunlin/scripts/compare/internal/loop"
	"github.com/dunlindb/dunlin/scripts/compare/internal/report"
	"github.com/dunlindb/dunlin/scripts/compare/internal/servers"
)

// lifeOptions say which events go through their whole life.
type lifeOptions struct {
	events  int64
	nodes   int
	rate    float64
	length  time.Duration
	streams string
}

var lifeStreams = map[string]eventgen.Logs{"100000": eventgen.Scattered(1), "2000": eventgen.Grouped(1)}

// lifeCost is what a cluster has used for its events.
type lifeCost struct {
	servers.Usage
	events, stored float64
	writing, p99   time.Duration
	writingCPU     time.Duration // the part of the CPU time until the last response
}

// measureLife gives the cost of an event until it is sealed, merged, has its synopsis and is verified.
// The clusters run one after the other, since a pause between two turns would have the rows sealed.
func measureLife(ctx context.Context, o *options) error {
	fmt.Printf("\nLog events in batches of %d, on %d nodes:\n\n", batchEvents, o.life.nodes)
	fmt.Println("| streams | budget | binary | events | CPU for an event, µs | bytes that a replica writes | and keeps | events a second | with the work that follows | p99 of a batch, ms | peak memory, MiB |")
	fmt.Println("|---|---|---|---|---|---|---|---|---|---|---|")
	for streams := range strings.SplitSeq(o.life.streams, ",") {
		for budget := range strings.SplitSeq(o.budgets, ",") {
			if err := compareLives(ctx, o, streams, budget); err != nil {
				return fmt.Errorf("%s streams at %s: %w", streams, budget, err)
			}
		}
	}
	return nil
}

func compareLives(ctx context.Context, o *options, streams, budget string) error {
	logs, known := lifeStreams[streams]
	if !known {
		return errors.New("-life-streams: give 100000 or 2000")
	}
	flags := []string{"--memory-budget=" + budget, fmt.Sprint("--replication-factor=", o.life.nodes)}
	var figures [][8]float64
	for _, v := range []variant{{"baseline", o.baseline, o.life.nodes, flags}, {"this", o.dunlin, o.life.nodes, flags}} {
		if v.binary == "" {
			continue
		}
		c, err := live(ctx, o, v, logs, strings.Join([]string{"life", streams, budget, v.title}, " "))
		if err != nil {
			return fmt.Errorf("%s: %w", v.title, err)
		}
		rows := c.events * float64(v.nodes)
		sustained := report.SustainedRate(c.events, c.writing, c.CPU-c.writingCPU, runtime.NumCPU())
		f := [8]float64{
			c.events, float64(c.CPU.Microseconds()) / c.events, float64(c.Written) / rows, c.stored / rows,
			c.events / c.writing.Seconds(), sustained, milliseconds(c.p99), float64(c.Memory >> 20),
		}
		figures = append(figures, f)
		fmt.Printf("| %s | %s | %s | %.0f | %.1f | %.0f | %.1f | %.0f | %.0f | %.0f | %.0f |\n", streams, budget, v.title, f[0], f[1], f[2], f[3], f[4], f[5], f[6], f[7])
	}
	if len(figures) == 1 {
		return nil
	}
	fmt.Print("| | | ratio |")
	for i := range figures[0] {
		fmt.Printf(" %s |", report.Ratio(figures[1][i:i+1], figures[0][i:i+1]))
	}
	fmt.Println()
	return nil
}

// live starts a cluster, writes the events, and waits for all work that follows.
func live(ctx context.Context, o *options, v variant, logs eventgen.Logs, title string) (c lifeCost, err error) {
	nodes, err := v.start(ctx, o, 0)
	if err != nil {
		return c, err
	}
	defer nodes.Kill()
	// Replicas that have been in step before have baselines, as in any cluster that has run for a while.
	if err := awaitVerified(ctx, nodes, time.Now()); err != nil {
		return c, err
	}
	before := nodes.Usage()
	work := func() error {
		began := time.Now()
		latencies, err := writeLife(ctx, o, nodes, logs)
		if err != nil {
			return err
		}
		c.writing, c.events, c.p99 = time.Since(began), float64(len(latencies)*batchEvents), latencies[len(latencies)*99/100]
		c.writingCPU = nodes.Usage().Since(before).CPU
		if err := nodes.AwaitSettled(ctx, time.Now()); err != nil {
			return err
		}
		return errors.Join(awaitVerified(ctx, nodes, began.Add(c.writing)), nodes.AwaitQuiet(ctx, 5*time.Minute))
	}
	if err := o.maybeProfile(ctx, nodes, title, work); err != nil {
		return c, err
	}
	c.Usage = nodes.Usage().Since(before)
	metrics, err := nodes.Metrics(ctx)
	if err != nil {
		return c, err
	}
	if sealed := metrics["dunlin_storage_sealed_rows_total"]; sealed < 0.99*c.events*float64(v.nodes) {
		return c, fmt.Errorf("only %.0f rows were sealed", sealed)
	}
	stored, err := nodes.DiskBytes()
	c.stored = float64(stored) + metrics["dunlin_storage_kept_log_bytes"]
	return c, err
}

// attemptsMax limits how often a batch is sent. The cost of each attempt counts.
const attemptsMax = 30

// writeLife returns the sorted latencies of the batches, each from when it was due.
func writeLife(ctx context.Context, o *options, nodes *servers.Dunlin, logs eventgen.Logs) ([]time.Duration, error) {
	schedule := loop.Schedule{Callers: batches.callers, Length: o.life.length, Rate: o.life.rate / batchEvents}
	if o.life.length == 0 {
		schedule.Count = max(o.life.events/batchEvents, 1)
	}
	urls := nodes.URLs()
	byCaller := make([][]time.Duration, schedule.Callers)
	_, err := schedule.Run(ctx, func(ctx context.Context, r loop.Request) error {
		err := postUntilTaken(ctx, urls[r.Number%int64(len(urls))], appendBatch(nil, logs, r.Number))
		byCaller[r.Caller] = append(byCaller[r.Caller], time.Since(r.Due))
		return err
	})
	latencies := slices.Concat(byCaller...)
	slices.Sort(latencies)
	return latencies, err
}

func postUntilTaken(ctx context.Context, url string, body []byte) error {
	for attempt := 1; ; attempt++ {
		err := batches.post(ctx, url, body)
		if err == nil || attempt == attemptsMax {
			return err
		}
		if err := servers.Sleep(ctx, time.Second); err != nil {
			return err
		}
	}
}
