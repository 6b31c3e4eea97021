// Compare runs the benchmarks that start real servers, each as a sub-command. It runs in the root
// of the repository, and the Makefile builds it as bin/benchmark, with the servers that it needs.
// docs/benchmarks/README.md describes the methods.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"os"
	"os/signal"
	"slices"
	"syscall"

	"github.com/dunlindb/dunlin/scripts/compare/breadth"
	"github.com/dunlindb/dunlin/scripts/compare/deployment"
	"github.com/dunlindb/dunlin/scripts/compare/query"
	"github.com/dunlindb/dunlin/scripts/compare/scale"
	"github.com/dunlindb/dunlin/scripts/compare/single"
	"github.com/dunlindb/dunlin/scripts/compare/systems"
	"github.com/dunlindb/dunlin/scripts/compare/wide"
)

type command struct {
	name, summary string
	// define adds the command's flags, and returns what runs it once they are parsed.
	define func(*flag.FlagSet) func(context.Context) error
}

var commands = []command{
	{"systems", "the same loads on Dunlin, Kafka, Cassandra, NATS JetStream and etcd", systems.Command},
	{"single", "requests for one key or event, beside NATS JetStream and etcd", single.Command},
	{"query", "the CPU of queries, beside ClickHouse and VictoriaLogs", query.Command},
	{"scale", "a node with many bytes, rows or files", scale.Command},
	{"wide", "the CPU for an event as a cluster grows", wide.Command},
	{"deployment", "an event's whole life, bytes between nodes, a large budget, and a network with delays", deployment.Command},
	{"breadth", "each feature through each interface, at two sizes", breadth.Command},
	{"charts", "tables and charts from the saved results of systems, single, scale and query", charts},
}

func main() {
	log.SetFlags(0)
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	status := run(ctx, os.Args[1:], os.Stderr)
	stop()
	os.Exit(status)
}

// run returns the exit status: 1 if a command has failed, and 2 if the arguments cannot be parsed.
func run(ctx context.Context, args []string, stderr io.Writer) int {
	top := flag.NewFlagSet("benchmark", flag.ContinueOnError)
	top.SetOutput(stderr)
	top.Usage = func() { usage(stderr) }
	if err := top.Parse(args); err != nil {
		return parseStatus(err)
	}
	i := slices.IndexFunc(commands, func(c command) bool { return c.name == top.Arg(0) })
	if i < 0 {
		usage(stderr)
		return 2
	}
	flags := flag.NewFlagSet("benchmark "+commands[i].name, flag.ContinueOnError)
	flags.SetOutput(stderr)
	measure := commands[i].define(flags)
	if err := flags.Parse(top.Args()[1:]); err != nil {
		return parseStatus(err)
	}
	if flags.NArg() > 0 {
		fmt.Fprintf(stderr, "%s: %q is not a flag: -h lists the flags\n", flags.Name(), flags.Arg(0))
		return 2
	}
	if err := measure(ctx); err != nil {
		fmt.Fprintf(stderr, "%s: %v\n", flags.Name(), err)
		return 1
	}
	return 0
}

// parseStatus prints nothing, because the flag set has already done so.
func parseStatus(err error) int {
	if errors.Is(err, flag.ErrHelp) {
		return 0
	}
	return 2
}

func usage(w io.Writer) {
	fmt.Fprint(w, "usage: benchmark COMMAND [FLAGS]\n\n")
	for _, c := range commands {
		fmt.Fprintf(w, "  %-11s %s\n", c.name, c.summary)
	}
	fmt.Fprint(w, "\nbenchmark COMMAND -h lists a command's flags.\n")
}
