// Deployment measures the costs that a small machine hides: the bytes between nodes,
// a large memory budget, the work that follows a write, and a network with delays.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"maps"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/dunlindb/dunlin/scripts/compare/internal/report"
)

type options struct {
	dunlin, baseline, dir, profiles string

	parts   []string
	budgets string
	rounds  int
	events  int64

	network networkOptions
	life    lifeOptions
}

var parts = map[string]func(context.Context, *options) error{
	"traffic": measureTraffic,
	"budget":  measureBudget,
	"life":    measureLife,
	"reads":   measureReads,

	"network-zones": measureZones,
	"network-far":   measureFar,
}

func main() {
	log.SetFlags(0)
	o, err := parseOptions()
	if err != nil {
		log.Fatal("deployment: ", err)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err = run(ctx, o)
	stop()
	if err != nil {
		log.Fatal("deployment: ", err)
	}
}

func parseOptions() (*options, error) {
	o := new(options)
	all := strings.Join(slices.Sorted(maps.Keys(parts)), ",")
	flag.StringVar(&o.dunlin, "dunlin", "bin/dunlin", "the binary")
	flag.StringVar(&o.baseline, "baseline", "", "another binary to compare with; by default, traffic is compared with that without compression")
	flag.StringVar(&o.dir, "dir", "bin", "directory below which the nodes keep their data during the run")
	flag.StringVar(&o.profiles, "profiles", "", "directory for CPU profiles; by default none are kept")
	flag.IntVar(&o.rounds, "rounds", 15, "measurements of each cluster")
	flag.Int64Var(&o.events, "events", 30_000, "events in a measurement")
	flag.DurationVar(&o.network.turn, "network-turn", 1500*time.Millisecond, "length of a measurement of writes across a network")
	flag.Int64Var(&o.network.stored, "network-stored", 400_000, "events that network-far stores before its join; its other steps use a part of that number")
	flag.StringVar(&o.network.steps, "network-steps", farSteps, "what network-far measures after its join")
	flag.Int64Var(&o.life.events, "life-events", 1_200_000, "events that life writes")
	flag.IntVar(&o.life.nodes, "life-nodes", 3, "nodes of life: 1 or 3")
	flag.Float64Var(&o.life.rate, "life-rate", 0, "events a second of life; 0 is the top rate")
	flag.DurationVar(&o.life.length, "life-for", 0, "how long life writes, in place of -life-events")
	flag.StringVar(&o.budgets, "budgets", "160MiB,auto", "memory budgets of life and reads")
	flag.StringVar(&o.life.streams, "life-streams", "100000,2000", "over how many streams life writes")
	names := flag.String("parts", all, "what to measure")
	flag.Parse()
	if o.rounds < 1 || o.events < pushLines || flag.NArg() > 0 {
		return nil, fmt.Errorf("give -rounds of at least 1, -events of at least %d, and no arguments", pushLines)
	}
	o.parts = strings.Split(*names, ",")
	for _, name := range o.parts {
		if parts[name] == nil {
			return nil, fmt.Errorf("-parts: %q is not one of %s", name, all)
		}
	}
	return o, nil
}

func run(ctx context.Context, o *options) (err error) {
	if err := os.MkdirAll(o.dir, 0o755); err != nil {
		return err
	}
	o.dir, err = os.MkdirTemp(o.dir, "deployment-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(o.dir)) }()
	fmt.Printf("%d rounds of %d events on %s.\n", o.rounds, o.events, report.Machine())
	for _, name := range o.parts {
		if err := parts[name](ctx, o); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return nil
}
