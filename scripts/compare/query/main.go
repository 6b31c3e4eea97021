// Query measures what queries cost, beside ClickHouse and release 0.3, and what they do to appends.
// docs/benchmarks/README.md describes the method. It runs in the root of the repository.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"text/tabwriter"
	"time"

	"github.com/dunlindb/dunlin/scripts/compare/internal/report"
)

type options struct {
	dunlin, baseline, keep, profiles string

	events  int64
	network int
	rounds  int
	each    time.Duration
	goals   []string
}

// goalNames are in the order of a run. The last two append events.
var goalNames = []string{"disk", "id", "field", "types", "recent", "quorum", "busy", "appends"}

func main() {
	log.SetFlags(log.Ltime)
	o, err := parseOptions()
	if err != nil {
		log.Fatal("query: ", err)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err = run(ctx, o)
	stop()
	if err != nil {
		log.Fatal("query: ", err)
	}
}

func parseOptions() (*options, error) {
	o := new(options)
	flag.StringVar(&o.dunlin, "dunlin", "bin/dunlin", "the binary")
	flag.StringVar(&o.baseline, "baseline", "bin/query/dunlin-0.3", "the binary of release 0.3")
	flag.StringVar(&o.keep, "keep", "", "directory that keeps the loaded events for later runs; each run works on a copy")
	flag.StringVar(&o.profiles, "profiles", "", "directory for a CPU profile of each query, taken in an extra turn")
	flag.Int64Var(&o.events, "events", 3_000_000, "number of sealed events")
	flag.IntVar(&o.network, "network", 84, "the clusters use 127.0.N.x, with this N and the next two")
	flag.IntVar(&o.rounds, "rounds", 3, "turns of each side of a goal")
	flag.DurationVar(&o.each, "each", 4*time.Second, "least duration of a turn; a query is repeated, and its cost is the mean")
	goals := flag.String("goals", strings.Join(goalNames, ","), "the goals to measure")
	flag.Parse()
	if o.events < 50_000 || o.rounds < 1 || o.each < time.Second || flag.NArg() > 0 {
		return nil, errors.New("give -events of at least 50000, -rounds of at least 1, -each of at least 1s, and no arguments")
	}
	o.goals = strings.Split(*goals, ",")
	for _, name := range o.goals {
		if !slices.Contains(goalNames, name) {
			return nil, fmt.Errorf("-goals: %q is not one of %s", name, strings.Join(goalNames, ", "))
		}
	}
	return o, nil
}

func run(ctx context.Context, o *options) (err error) {
	scratch, err := os.MkdirTemp("bin", "query-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(scratch)) }()
	if o.keep == "" {
		o.keep = scratch
	}
	b := &bench{options: o, scratch: scratch}
	b.stored, err = filepath.Abs(filepath.Join(o.keep, fmt.Sprintf("events-%d-net%d", o.events, o.network)))
	if err != nil {
		return err
	}
	if err := b.prepare(ctx); err != nil {
		return err
	}
	defer b.print() // also the goals before a failure
	return b.measure(ctx)
}

// comparison is the turns of the two sides of a goal.
type comparison struct {
	title               string
	limit               float64
	measured, reference []float64 // milliseconds
}

func (b *bench) print() {
	table := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	fmt.Fprintf(table, "%d events, medians of %d turns\tms\t÷ ms\tratio\trange\tgoal\n", b.events, b.rounds)
	for _, c := range b.results {
		var ratios []float64
		for i := range c.measured {
			ratios = append(ratios, c.measured[i]/c.reference[i])
		}
		outcome := verdict(report.Median(ratios) <= c.limit)
		if slices.Min(slices.Concat(c.measured, c.reference)) <= 0 {
			outcome = "UNKNOWN: the queries cost less than the noise of the appends; use more events"
		}
		fmt.Fprintf(table, "%s\t%.1f\t%.1f\t%.2f\t%.2f–%.2f\t≤ %g: %s\n", c.title, report.Median(c.measured), report.Median(c.reference),
			report.Median(ratios), slices.Min(ratios), slices.Max(ratios), c.limit, outcome)
	}
	_ = table.Flush() // there is nowhere else to report to
	fmt.Println(strings.Join(b.notes, "\n"))
}

func verdict(met bool) string {
	if met {
		return "met"
	}
	return "MISSED"
}
