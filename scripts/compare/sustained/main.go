// Sustained measures what ingest costs as the store grows, for this tree's binary and a
// release's. docs/benchmarks/README.md describes the method.
//
//	make bench-sustained SIZE=4GB LOADS=grouped,scattered,sensors:1GB,single,steady
//
// Machines drift, so a cluster of each binary stays up, and the two are loaded in turns.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/dunlindb/dunlin/internal/input/units"
	"github.com/dunlindb/dunlin/scripts/compare/internal/report"
	"github.com/dunlindb/dunlin/scripts/compare/internal/servers"
)

type options struct {
	// Indexed by report.Baseline and report.Candidate.
	binaries, appenders [2]string

	out, loads   string
	size, budget int64
	profile      bool
	appends      int64
	steadyFor    time.Duration
	steadyRows   int64
}

func main() {
	o := options{size: 4e9, budget: 160 << 20}
	flag.StringVar(&o.binaries[report.Candidate], "dunlin", "bin/dunlin", "the binary to measure")
	flag.StringVar(&o.binaries[report.Baseline], "baseline", "bin/sustained/baseline", "the binary to compare it with")
	flag.StringVar(&o.appenders[report.Candidate], "appender", "bin/sustained/appender", "the appender with this tree's client")
	flag.StringVar(&o.appenders[report.Baseline], "baseline-appender", "bin/sustained/baseline-appender", "the appender with the baseline's client")
	flag.StringVar(&o.out, "out", "bin/sustained", "directory for the results and, during the run, for the nodes' data")
	flag.StringVar(&o.loads, "loads", "scattered,grouped,sensors,single,steady", "what to run, in order; the first three take a size, as in sensors:1GB")
	flag.Var((*units.Size)(&o.size), "size", "JSON that each load writes")
	flag.Var((*units.Size)(&o.budget), "budget", "memory.budget of each node")
	flag.BoolVar(&o.profile, "profile", false, "save CPU profiles of one node of each cluster")
	flag.Int64Var(&o.appends, "appends", 50_000, "events in each turn of the load single")
	flag.DurationVar(&o.steadyFor, "steady-for", 20*time.Minute, "duration of the load steady")
	flag.Int64Var(&o.steadyRows, "steady-rows", 10_000_000, "rows in the larger store of the load steady; the smaller has a tenth")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, &o)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "sustained:", err)
		os.Exit(1)
	}
}

// step is one entry of -loads.
type step struct {
	name string
	size int64
}

func parseSteps(text string, size int64) (steps []step, err error) {
	for entry := range strings.SplitSeq(text, ",") {
		name, own, sized := strings.Cut(strings.TrimSpace(entry), ":")
		s := step{name, size}
		_, grows := loads[name]
		if !grows && (sized || name != "single" && name != "steady") {
			return nil, fmt.Errorf("unknown load %q: give grouped, scattered or sensors, each with an optional :SIZE, or single or steady", entry)
		}
		if sized {
			if s.size, err = units.ParseSize(own); err != nil {
				return nil, fmt.Errorf("size of the load %s: %w", name, err)
			}
		}
		if grows && s.size < 1e6 {
			return nil, fmt.Errorf("the load %s needs a size of at least 1MB", name)
		}
		if slices.ContainsFunc(steps, func(s step) bool { return s.name == name }) {
			return nil, fmt.Errorf("the load %s is named twice", name)
		}
		steps = append(steps, s)
	}
	return steps, nil
}

// session is one run of the program.
type session struct {
	*options
	dataDir  string
	clusters int // started so far; each has its own addresses

	mu      sync.Mutex // guards results and its file
	results report.Sustained
}

func run(ctx context.Context, o *options) error {
	steps, err := parseSteps(o.loads, o.size)
	if err != nil {
		return err
	}
	if o.appends < 1 || o.steadyFor < time.Second || o.steadyRows < 10*batchSize {
		return errors.New("give at least -appends 1, -steady-for 1s and -steady-rows 1000")
	}
	s := &session{options: o}
	s.results.Machine, s.results.Budget = report.Machine(), o.budget
	for i, binary := range o.binaries {
		if s.results.Versions[i], err = servers.DunlinVersion(binary); err != nil {
			return err
		}
	}
	if err := os.MkdirAll(o.out, 0o755); err != nil {
		return err
	}
	// Not in /tmp, which is often in memory, where a sync costs nothing.
	if s.dataDir, err = os.MkdirTemp(o.out, "data-"); err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(s.dataDir) }()
	fmt.Printf("This takes about %.0f min on two cores. Results are saved as they come, in %s.\n", s.estimate(steps).Minutes(), o.out)
	err = s.runSteps(ctx, steps)
	fmt.Print("\n", s.results.Table())
	return errors.Join(err, s.results.Render(o.out))
}

// runSteps runs one load after the other, and goes on after one that fails. The exception is
// steady, which takes long, needs little CPU and measures only counts: it runs beside the
// others, from as early as it can.
func (s *session) runSteps(ctx context.Context, steps []step) error {
	var background errgroup.Group
	var failures []error
	steadyDue := slices.ContainsFunc(steps, func(s step) bool { return s.name == "steady" })
	for _, step := range steps {
		var err error
		var loaded *side
		switch step.name {
		case "single":
			err = s.runSingle(ctx)
		case "steady":
		default:
			loaded, err = s.runLoad(ctx, step, steadyDue && step.name == "scattered")
		}
		if steadyDue && (loaded != nil || step.name == "steady") {
			steadyDue = false
			err = s.startSteady(ctx, &background, loaded)
		}
		if err != nil {
			fmt.Printf("%s failed: %v\n", step.name, err)
			failures = append(failures, fmt.Errorf("%s: %w", step.name, err))
		}
		if ctx.Err() != nil {
			break
		}
	}
	return errors.Join(append(failures, background.Wait())...)
}

// estimate returns a rough duration for two cores. Each load corrects it from its own turns.
func (s *session) estimate(steps []step) time.Duration {
	const perGB, afterLoad, perAppend = 150 * time.Second, 100 * time.Second, 600 * time.Microsecond
	var now, end, steadyFrom time.Duration
	for _, step := range steps {
		switch step.name {
		case "single":
			now += time.Duration(s.appends) * perAppend
		case "steady":
			if steadyFrom == 0 {
				now += time.Duration(float64(s.steadyRows) * 256 / 1e9 * float64(perGB) / 3)
				steadyFrom = now
			}
			end = steadyFrom + s.steadyFor + afterLoad
		default:
			now += time.Duration(float64(step.size)/1e9*float64(perGB)) + afterLoad
			if step.name == "scattered" && step.size/256 >= s.steadyRows {
				steadyFrom = now
			}
		}
	}
	return max(now, end)
}

// record changes the results and saves them, so that an interrupted run keeps what it has.
func (s *session) record(change func(*report.Sustained)) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	change(&s.results)
	return report.Save(filepath.Join(s.out, report.SustainedFile), &s.results)
}
