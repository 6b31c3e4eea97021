// Package systems puts the same loads on three nodes of Dunlin, Kafka, Cassandra, NATS JetStream and etcd,
// and measures what clients see and what they and the servers spend.
//
//	make compare ROUNDS=3
//
// The systems share this machine with the clients. In a round they take short turns, as package turns
// describes. Work that the turns leave, such as compactions, is awaited and counted.
package systems

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/scripts/compare/internal/report"
	"github.com/dunlindb/dunlin/scripts/compare/internal/servers"
)

type options struct {
	dunlin, baseline, servers, out string
	cassandra, kafka               string // directories of jars
	only, loads                    *regexp.Regexp
	budget                         string // of a node of Dunlin
	rounds, turns, nodes           int
	each, settle, warmup           time.Duration
	stored                         int64
}

// Command defines the benchmark's flags, and returns what runs it once they are parsed.
func Command(flags *flag.FlagSet) func(context.Context) error {
	o := options{only: regexp.MustCompile(""), loads: regexp.MustCompile("")}
	flags.StringVar(&o.dunlin, "dunlin", "bin/dunlin", "Dunlin's binary")
	flags.StringVar(&o.baseline, "baseline", "", "an older binary of Dunlin, which is measured too, with the same budget and clients")
	flags.StringVar(&o.budget, "budget", "", "memory.budget of Dunlin, except in the load with merges, which has "+smallBudget+" (default: Dunlin's own)")
	flags.IntVar(&o.nodes, "nodes", 3, "nodes and replicas of each system: 3, or 1 for Dunlin alone")
	flags.StringVar(&o.servers, "servers", "bin/compare", "directory with the binaries of NATS and etcd")
	flags.StringVar(&o.cassandra, "cassandra", "bin/drivers/cassandra", "directory with Cassandra's jars")
	flags.StringVar(&o.kafka, "kafka", "bin/drivers/kafka", "directory with Kafka's jars")
	flags.StringVar(&o.out, "out", "bin/compare", "directory for the results and, during the run, for the servers' data")
	flags.TextVar(o.only, "only", regexp.MustCompile(""), "compare only the systems that match this `regexp`:\n"+systemHelp())
	flags.TextVar(o.loads, "loads", regexp.MustCompile(""), "run only the loads that match this `regexp`:\n"+loadHelp())
	flags.IntVar(&o.rounds, "rounds", 3, "measurements of each system under each load")
	flags.IntVar(&o.turns, "turns", 20, "turns of each system in a round; the load with merges has a fixed number of events instead")
	flags.DurationVar(&o.each, "each", 300*time.Millisecond, "duration of a turn")
	flags.DurationVar(&o.settle, "settle", 65*time.Second, "least wait for later work after a round of writes; Dunlin's last seal, after 10 s, is always awaited, but it repacks events only after a minute")
	flags.DurationVar(&o.warmup, "warmup", 4*time.Minute, "longest warm-up of a JVM under each load; it ends sooner once the JIT compiler is nearly idle")
	flags.Int64Var(&o.stored, "stored", 600_000, "events that each system holds when it is read")
	return func(ctx context.Context) error { return run(ctx, &o) }
}

func run(ctx context.Context, o *options) (err error) {
	if o.rounds < 1 || o.turns < 1 || o.each <= 0 || o.warmup <= 0 || o.stored < 1 || o.settle < 0 {
		return errors.New("-rounds, -turns, -each, -warmup and -stored must be above 0, and -settle must not be below 0")
	}
	if o.nodes != 1 && o.nodes != 3 {
		return fmt.Errorf("-nodes is %d: give 1 or 3", o.nodes)
	}
	chosen := choose(o.loads)
	if len(chosen) == 0 {
		return fmt.Errorf("no load matches -loads %s", o.loads)
	}
	compared := slices.DeleteFunc(systems(o), func(s *system) bool { return !o.only.MatchString(s.name) || !slices.ContainsFunc(chosen, s.takes) })
	if len(compared) == 0 {
		return fmt.Errorf("no system that matches -only %s takes these loads", o.only)
	}
	if o.budget == "" { // a baseline's own default may differ
		if o.budget, err = servers.DefaultBudget(o.dunlin); err != nil {
			return err
		}
	}
	dir, err := servers.NewDir(o.out, "data-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	for _, s := range compared {
		defer s.stop()
	}
	all := &report.Compared{Runs: []report.Run{describe(ctx, o, compared)}}
	for i, l := range chosen {
		running, failed := launchFor(ctx, o, compared, chosen[i:], dir)
		if failed != nil {
			err = errors.Join(err, failed)
			break
		}
		if len(running) > 0 {
			err = errors.Join(err, l.run(ctx, o, running, all), report.Save(filepath.Join(o.out, report.ComparedFile), all))
		}
		if ctx.Err() != nil {
			break
		}
	}
	if len(all.Results) == 0 {
		return err
	}
	fmt.Print("\n", all.Summary())
	return errors.Join(err, all.Render(o.out))
}

// launchFor returns the systems that take the first of the remaining loads, and starts those that do not run.
//
// A load of writes gets empty clusters, because the memory and the later work of earlier loads would
// count for it. A JVM goes on until its last load: a restart would discard its compiled code.
func launchFor(ctx context.Context, o *options, all []*system, remaining []load, dir string) (running []*system, err error) {
	l := remaining[0]
	for _, s := range all {
		if !slices.ContainsFunc(remaining, s.takes) || !s.jvm && !l.reads() {
			s.stop()
		}
	}
	for _, s := range all {
		if !s.takes(l) {
			continue
		}
		if s.dir == "" {
			if err := s.launch(ctx, o, l, dir); err != nil {
				return nil, err
			}
		}
		running = append(running, s)
	}
	return running, nil
}

func systemHelp() string {
	var names []string
	for _, s := range systems(&options{baseline: "any", nodes: 3}) {
		names = append(names, "  "+s.name)
	}
	return strings.Join(names, "\n")
}

func loadHelp() string {
	var names []string
	for _, l := range loads {
		names = append(names, "  "+l.name)
	}
	return strings.Join(names, "\n")
}

// describe returns the circumstances of this run.
func describe(ctx context.Context, o *options, compared []*system) report.Run {
	run := report.NewRun(ctx, o.turns, o.each, o.settle)
	run.Nodes, run.Budget = o.nodes, o.budget
	var names []string
	for _, s := range compared {
		names = append(names, s.name)
	}
	run.Versions = servers.Binaries{Dunlin: o.dunlin, Baseline: o.baseline, Dir: o.servers}.Versions(names)
	if slices.ContainsFunc(names, func(name string) bool { return strings.HasPrefix(name, "Kafka") }) {
		run.Versions = append(run.Versions, "Kafka "+jarVersion(o.kafka, kafkaJar))
	}
	if slices.Contains(names, "Cassandra") {
		run.Versions = append(run.Versions, "Cassandra "+jarVersion(o.cassandra, cassandraJar))
	}
	return run
}

// The names of the servers' jars, before their versions.
const (
	cassandraJar = "cassandra-all-"
	kafkaJar     = "kafka_2.13-"
)

// jarVersion returns "" if the directory has no such jar.
func jarVersion(dir, name string) string {
	jars, _ := filepath.Glob(filepath.Join(dir, name+"*.jar"))
	if len(jars) == 0 {
		return ""
	}
	return strings.TrimSuffix(strings.TrimPrefix(filepath.Base(jars[0]), name), ".jar")
}
