// Package single measures the CPU that three nodes of Dunlin, NATS JetStream and etcd take for a request
// with one key or one event.
//
//	make compare-single
//
// A shared machine's speed changes within seconds, so the systems take shuffled turns of a fraction of a
// second. No system is paused: all that it does until it is idle again counts, except what an idle one does.
//
// The Python and Node clients take turns with the Go client on the same nodes, in place of the other systems.
package single

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/scripts/compare/internal/report"
	"github.com/dunlindb/dunlin/scripts/compare/internal/servers"
)

type options struct {
	dunlin, baseline, servers, out string
	python                         string
	only, loads                    *regexp.Regexp
	rounds, turns, keys            int
	each, settle                   time.Duration
	budget                         int64
}

// Command defines the benchmark's flags, and returns what runs it once they are parsed.
func Command(flags *flag.FlagSet) func(context.Context) error {
	o := options{only: regexp.MustCompile(""), loads: regexp.MustCompile(""), budget: 1536 << 20}
	flags.StringVar(&o.dunlin, "dunlin", "bin/dunlin", "Dunlin's binary")
	flags.StringVar(&o.baseline, "baseline", "", "an older binary of Dunlin, which is measured too")
	flags.StringVar(&o.python, "python", "bin/.breadth/python/bin/python", "an interpreter that has the dependencies of sdk/python")
	flags.StringVar(&o.servers, "servers", "bin/compare", "directory with the binaries of NATS and etcd")
	flags.StringVar(&o.out, "out", "bin/compare", "directory for the servers' data during the run")
	servers.BudgetFlag(flags, &o.budget, "memory.budget of Dunlin")
	flags.TextVar(o.only, "only", regexp.MustCompile(""), "compare only the systems that match this `regexp`: Dunlin, Baseline, JetStream, etcd")
	flags.TextVar(o.loads, "loads", regexp.MustCompile(""), "run only the loads that match this `regexp`:\n"+loadHelp())
	flags.IntVar(&o.keys, "keys", 50_000, "keys that are read and written")
	flags.IntVar(&o.rounds, "rounds", 1, "measurements of each load; the published tables have their medians")
	flags.IntVar(&o.turns, "turns", 25, "turns of each system in a round")
	flags.DurationVar(&o.each, "each", 250*time.Millisecond, "duration of a turn")
	flags.DurationVar(&o.settle, "settle", 70*time.Second, "how long the work after a load of writes is counted; Dunlin repacks events after a minute")
	return func(ctx context.Context) error { return run(ctx, &o) }
}

func run(ctx context.Context, o *options) error {
	if o.keys < 1 || o.rounds < 1 || o.turns < 1 || o.each <= 0 || o.settle < 0 {
		return errors.New("-keys, -rounds, -turns and -each must be above 0, and -settle must not be below 0")
	}
	chosen := slices.DeleteFunc(allLoads(), func(l load) bool { return !o.loads.MatchString(l.name()) })
	if len(chosen) == 0 {
		return fmt.Errorf("no load matches -loads %s", o.loads)
	}
	if err := checkLibraries(ctx, o, chosen); err != nil {
		return err
	}
	dir, err := servers.NewDir(o.out, "single-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	systems := slices.DeleteFunc(allSystems(o), func(s *system) bool { return !o.only.MatchString(s.name) })
	if len(systems) == 0 {
		return fmt.Errorf("no system matches -only %s", o.only)
	}
	for _, s := range systems {
		defer s.stop()
		if err := s.launch(ctx, dir); err != nil {
			return fmt.Errorf("start %s: %w%s", s.name, err, s.nodes.LastLines())
		}
	}
	if err := fill(ctx, o, systems, chosen); err != nil {
		return err
	}
	if err := measureIdle(ctx, systems, o.settle); err != nil {
		return err
	}
	fmt.Printf("Three nodes of each system, and their clients, on one machine: %s. %d keys, %d turns of %s.\n\n", report.Machine(), o.keys, o.turns, o.each)
	fmt.Println(tableHeader)
	saved := newResults(ctx, o, systems)
	for _, l := range chosen {
		for round := 1; round <= o.rounds; round++ {
			contenders, err := l.contest(ctx, o, systems)
			if err != nil {
				return fmt.Errorf("%s: %w", l.name(), err)
			}
			fmt.Print(tableRows(l, contenders))
			if l.protocol.isLibrary() { // it has no figure with all later work
				continue
			}
			if err := saved.add(contenders, round); err != nil {
				return err
			}
		}
	}
	return nil
}
