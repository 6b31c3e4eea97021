// Query measures what queries cost beside ClickHouse and VictoriaLogs, and how they slow appends.
// It checks every answer against the generator of the events.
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
	"time"
)

type options struct {
	dunlin, baseline, release, victoriaLogs string // binaries
	keep, profiles                          string // directories

	parts, shapeNames, questionNames []string

	events, budget              int64
	network, rounds, coldRounds int
	each, appendFor, profileFor time.Duration
	reuse                       bool
}

// bench is one run.
type bench struct {
	*options
	scratch string
	data    []*dataset // one for each chosen shape
	lines   *dataset

	tables   []*table
	failures error
}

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
	flag.StringVar(&o.baseline, "against", "", "another binary of Dunlin, whose ingest, disk space and point reads are compared too")
	flag.StringVar(&o.release, "release", "", "a binary that answers the questions on pushed lines in place of -against")
	flag.StringVar(&o.victoriaLogs, "victoria-logs", "bin/query/victoria-logs", "the binary of VictoriaLogs; empty leaves it out")
	flag.StringVar(&o.keep, "keep", "", "directory that keeps the stores; a later run loads only those whose program or settings changed")
	flag.BoolVar(&o.reuse, "reuse", false, "use kept stores that another build of -dunlin has loaded; ingest and disk are then that build's")
	flag.StringVar(&o.profiles, "profiles", "", "directory for a CPU profile of each question, taken in an extra measurement")
	flag.DurationVar(&o.profileFor, "profile-for", 3*time.Second, "duration of a profile")
	flag.Int64Var(&o.events, "events", 3_000_000, "number of sealed events")
	flag.Int64Var(&o.budget, "budget", 1024, "memory budget of a node, in MiB")
	flag.IntVar(&o.network, "network", 84, "the servers use 127.0.N.x")
	flag.IntVar(&o.rounds, "rounds", 3, "measurements of each side of a comparison")
	flag.IntVar(&o.coldRounds, "cold-rounds", 3, "the same with cold caches, where each measurement takes a restart")
	flag.DurationVar(&o.each, "each", 250*time.Millisecond, "least duration of a measurement; a question is repeated, and its cost is the mean")
	flag.DurationVar(&o.appendFor, "append-for", 4*time.Second, "duration of a measurement of appends")
	listFlag(&o.parts, "parts", "what to measure; writes needs -against", []string{"search", "lines", "writes", "quorum", "scale", "appends"})
	listFlag(&o.shapeNames, "shapes", "shapes of the events; quorum, scale and appends use only the first", namesOf(shapes, func(s shape) string { return s.name }))
	listFlag(&o.questionNames, "questions", "what to ask; those from trace on are of the part lines", slices.Concat(
		namesOf(newDataset(shapes[0], leastEvents).questions(), func(q question) string { return q.name }),
		namesOf(newDataset(pushedShape, leastEvents).lineQuestions(), func(q lineQuestion) string { return q.name })))
	flag.Parse()
	if o.baseline == "" {
		o.parts = slices.DeleteFunc(o.parts, func(part string) bool { return part == "writes" })
	}
	switch {
	case flag.NArg() > 0:
		return nil, errors.New("give no arguments, only flags")
	case len(o.parts) == 0:
		return nil, errors.New("the part writes needs -against")
	case (o.has("quorum") || o.has("appends")) && len(o.questions(newDataset(shapes[0], leastEvents))) == 0:
		return nil, errors.New("the parts quorum and appends need a question that is not on pushed lines")
	case o.events < leastEvents || o.rounds < 1 || o.coldRounds < 0 || min(o.profileFor, o.appendFor) < time.Second:
		return nil, fmt.Errorf("give -events of at least %d, -rounds of at least 1, and -profile-for and -append-for of at least 1s", leastEvents)
	}
	return o, nil
}

// leastEvents covers the 15 minutes of the shortest question.
const leastEvents = 50_000

func namesOf[T any](all []T, name func(T) string) (names []string) {
	for _, item := range all {
		names = append(names, name(item))
	}
	return names
}

// listFlag defines a flag that chooses among names, with commas. The default is all of them.
func listFlag(chosen *[]string, name, usage string, all []string) {
	*chosen = all
	flag.Func(name, usage+" (default "+strings.Join(all, ",")+")", func(list string) error {
		*chosen = strings.Split(list, ",")
		for _, item := range *chosen {
			if !slices.Contains(all, item) {
				return fmt.Errorf("%q is not one of %s", item, strings.Join(all, ", "))
			}
		}
		return nil
	})
}

func (o *options) has(part string) bool { return slices.Contains(o.parts, part) }

// questions returns the chosen questions.
func (o *options) questions(d *dataset) []question {
	return slices.DeleteFunc(d.questions(), func(q question) bool { return !slices.Contains(o.questionNames, q.name) })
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
	o.keep, err = filepath.Abs(o.keep)
	if err != nil {
		return err
	}
	b := &bench{options: o, scratch: scratch, lines: newDataset(pushedShape, o.events)}
	for _, name := range o.shapeNames {
		chosen := slices.IndexFunc(shapes, func(s shape) bool { return s.name == name })
		b.data = append(b.data, newDataset(shapes[chosen], o.events))
	}
	if err := b.load(ctx); err != nil {
		return err
	}
	b.measure(ctx)
	for _, t := range b.tables {
		if len(t.rows) > 0 {
			t.print(os.Stdout)
		}
	}
	return errors.Join(b.failures, ctx.Err())
}

// measure runs the chosen parts. A part that fails does not stop the others.
func (b *bench) measure(ctx context.Context) {
	part := func(name string, d *dataset, measure func() error) {
		if !b.has(name) || ctx.Err() != nil {
			return
		}
		log.Printf("measuring %s (%s)", name, d)
		if err := measure(); err != nil {
			log.Printf("%s FAILED: %v", name, err)
			b.failures = errors.Join(b.failures, fmt.Errorf("%s: %w", name, err))
		}
	}
	for _, d := range b.data {
		part("search", d, func() error { return b.measureSearch(ctx, d) })
	}
	for _, d := range b.data {
		part("writes", d, func() error { return b.measureWrites(ctx, d) })
	}
	part("lines", b.lines, func() error { return b.measureLines(ctx) })
	part("quorum", b.data[0], func() error { return b.measureQuorum(ctx) })
	part("scale", b.data[0], func() error { return b.measureScale(ctx) })
	part("appends", b.data[0], func() error { return b.measureAppends(ctx) })
}
