// Groups measures the server CPU for delivering an event from a backlog: to a consumer group, to a
// plain tail, and to a durable pull consumer of NATS JetStream. Both clusters have three nodes and
// three replicas, and hold the same log events. The consumers take turns.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"
	"slices"
	"syscall"
	"time"

	"github.com/dunlindb/dunlin/internal/test/eventgen"
	"github.com/dunlindb/dunlin/scripts/compare/internal/servers"
)

type options struct {
	dunlin, nats, dir              string
	network, events, parts, rounds int
}

// consumer is one way to read the backlog.
type consumer struct {
	name    string
	servers servers.Group
	// consume returns when all events have come and are committed. The name is new in each turn.
	consume func(ctx context.Context, name string) error
}

// batchEvents is how many events are loaded at a time.
const batchEvents = 1000

func main() {
	log.SetFlags(0)
	o := new(options)
	flag.StringVar(&o.dunlin, "dunlin", "bin/dunlin", "the binary")
	flag.StringVar(&o.nats, "nats", "bin/compare/nats-server", "the binary of NATS")
	flag.StringVar(&o.dir, "dir", "bin", "directory below which the nodes keep their data during the run")
	flag.IntVar(&o.network, "network", 74, "the third part of the nodes' loopback addresses")
	flag.IntVar(&o.events, "events", 200_000, "events in the backlog")
	flag.IntVar(&o.parts, "parts", 8, "parts of the group")
	flag.IntVar(&o.rounds, "rounds", 5, "turns of each consumer")
	flag.Parse()
	if o.events < 1 || o.parts < 1 || o.rounds < 1 || flag.NArg() > 0 {
		log.Fatal("groups: give -events, -parts and -rounds of at least 1, and no arguments")
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, o)
	stop()
	if err != nil {
		log.Fatal("groups: ", err)
	}
}

func run(ctx context.Context, o *options) (err error) {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Minute) // a consumer that lacks an event would wait for ever
	defer cancel()
	dir, err := os.MkdirTemp(o.dir, "groups-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	cluster, err := servers.StartDunlin(ctx, o.dunlin, dir, o.network)
	if err != nil {
		return err
	}
	defer cluster.Kill()
	ours, err := loadDunlin(ctx, o, cluster)
	if err != nil {
		return err
	}
	var nats servers.Group
	urls, err := nats.LaunchNATS(o.nats, dir, false)
	defer nats.Kill()
	if err != nil {
		return err
	}
	theirs, err := loadJetStream(ctx, o, nats, urls[0])
	if err != nil {
		return err
	}
	if err := cluster.AwaitQuiet(ctx, time.Minute); err != nil {
		return err
	}
	return measure(ctx, o, append(ours, theirs...))
}

// logEvent returns the stream's number and the data of the nth event.
func logEvent(n int) (stream int, data []byte) {
	logs := eventgen.Grouped(1)
	data, _ = logs.AppendData(nil, int64(n))
	return logs.Stream(int64(n)), data
}

// measure prints medians over the rounds. Each ratio is that of the first consumer to another in one round.
func measure(ctx context.Context, o *options, consumers []consumer) error {
	costs := make([][]float64, len(consumers))
	ratios := make([][]float64, len(consumers))
	for round := range o.rounds {
		for i, c := range consumers {
			before := c.servers.Usage()
			if err := errors.Join(c.consume(ctx, fmt.Sprintf("turn-%d-%d", round, i)), c.servers.Check()); err != nil {
				return fmt.Errorf("%s: %w", c.name, err)
			}
			cost := float64(c.servers.Usage().Since(before).CPU.Microseconds()) / float64(o.events)
			log.Printf("round %d, %s: %.2f µs", round+1, c.name, cost)
			costs[i] = append(costs[i], cost)
			ratios[i] = append(ratios[i], costs[0][round]/cost)
		}
	}
	fmt.Println("| consumer | server CPU for an event | group ÷ this (range) |\n|---|---|---|")
	for i, c := range consumers {
		slices.Sort(costs[i])
		slices.Sort(ratios[i])
		fmt.Printf("| %s | %.1f µs | %.2f (%.2f–%.2f) |\n", c.name, costs[i][o.rounds/2], ratios[i][o.rounds/2], ratios[i][0], ratios[i][o.rounds-1])
	}
	return nil
}
