// Package deployment measures the costs that a small machine hides: the bytes between nodes,
// a large memory budget, the work that follows a write, and a network with delays.
package deployment

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/scripts/compare/internal/report"
	"github.com/dunlindb/dunlin/scripts/compare/internal/servers"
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

// Command defines the benchmark's flags, and returns what runs it once they are parsed.
func Command(flags *flag.FlagSet) func(context.Context) error {
	o := new(options)
	all := strings.Join(slices.Sorted(maps.Keys(parts)), ",")
	flags.StringVar(&o.dunlin, "dunlin", "bin/dunlin", "the binary")
	flags.StringVar(&o.baseline, "baseline", "", "another binary to compare with; by default, traffic is compared with that without compression")
	flags.StringVar(&o.dir, "dir", "bin", "directory below which the nodes keep their data during the run")
	flags.StringVar(&o.profiles, "profiles", "", "directory for CPU profiles; by default none are kept")
	flags.IntVar(&o.rounds, "rounds", 15, "measurements of each cluster")
	flags.Int64Var(&o.events, "events", 30_000, "events in a measurement")
	flags.DurationVar(&o.network.turn, "network-turn", 1500*time.Millisecond, "length of a measurement of writes across a network")
	flags.Int64Var(&o.network.stored, "network-stored", 400_000, "events that network-far stores before its join; its other steps use a part of that number")
	flags.StringVar(&o.network.steps, "network-steps", farSteps, "what network-far measures after its join")
	flags.Int64Var(&o.life.events, "life-events", 1_200_000, "events that life writes")
	flags.IntVar(&o.life.nodes, "life-nodes", 3, "nodes of life: 1 or 3")
	flags.Float64Var(&o.life.rate, "life-rate", 0, "events a second of life; 0 is the top rate")
	flags.DurationVar(&o.life.length, "life-for", 0, "how long life writes, in place of -life-events")
	flags.StringVar(&o.budgets, "budgets", "160MiB,auto", "memory budgets of life and reads")
	flags.StringVar(&o.life.streams, "life-streams", "100000,2000", "over how many streams life writes")
	names := flags.String("parts", all, "what to measure")
	return func(ctx context.Context) error {
		if err := o.parse(*names, all); err != nil {
			return err
		}
		return run(ctx, o)
	}
}

// parse checks the options, and completes them with the list of parts.
func (o *options) parse(names, all string) error {
	if o.rounds < 1 || o.events < pushLines {
		return fmt.Errorf("give -rounds of at least 1, and -events of at least %d", pushLines)
	}
	o.parts = strings.Split(names, ",")
	for _, name := range o.parts {
		if parts[name] == nil {
			return fmt.Errorf("-parts: %q is not one of %s", name, all)
		}
	}
	return nil
}

func run(ctx context.Context, o *options) (err error) {
	o.dir, err = servers.NewDir(o.dir, "deployment-")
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
