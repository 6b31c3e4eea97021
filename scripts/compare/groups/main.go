// Groups measures the server CPU for delivering an event from a backlog: to a consumer group, to a
// plain tail, and to a durable pull consumer of NATS JetStream. Both clusters have three nodes and
// three replicas, and hold the same log events. The consumers take turns. With -against, the same
// worker also reads from a cluster of another Dunlin binary.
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
	"syscall"
	"time"

	"github.com/dunlindb/dunlin/internal/measure/eventgen"
	"github.com/dunlindb/dunlin/scripts/compare/internal/loop"
	"github.com/dunlindb/dunlin/scripts/compare/internal/report"
	"github.com/dunlindb/dunlin/scripts/compare/internal/servers"
)

type options struct {
	dunlin, against, nats, dir     string
	network, events, parts, rounds int
	each                           time.Duration
}

// consumer is one way to read the backlog.
type consumer struct {
	name    string
	servers servers.Group
	// consume returns when all events have come and are committed. The name is new in each call.
	consume func(ctx context.Context, name string) error
}

// batchEvents is how many events are loaded at a time.
const batchEvents = 1000

func main() {
	log.SetFlags(0)
	o := new(options)
	flag.StringVar(&o.dunlin, "dunlin", "bin/dunlin", "the binary")
	flag.StringVar(&o.against, "against", "", "another binary, such as a release, whose group is measured too; it uses the next network")
	flag.StringVar(&o.nats, "nats", "bin/compare/nats-server", "the binary of NATS")
	flag.StringVar(&o.dir, "dir", "bin", "directory below which the nodes keep their data during the run")
	flag.IntVar(&o.network, "network", 74, "the third part of the nodes' loopback addresses")
	flag.IntVar(&o.events, "events", 200_000, "events in the backlog")
	flag.IntVar(&o.parts, "parts", 8, "parts of the group")
	flag.IntVar(&o.rounds, "rounds", 5, "measurements of each consumer")
	flag.DurationVar(&o.each, "each", 0, "least duration of a measurement; the backlog is read again until it has passed")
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
	cluster, err := servers.StartDunlin(ctx, o.dunlin, dir, o.network, servers.SmallBudget)
	if err != nil {
		return err
	}
	defer cluster.Kill()
	ours, err := loadDunlin(ctx, o, cluster)
	if err != nil {
		return err
	}
	clusters := []*servers.Dunlin{cluster}
	if o.against != "" {
		other, err := startOther(ctx, o, dir)
		if err != nil {
			return err
		}
		defer other.Kill()
		clusters = append(clusters, other)
		others, err := loadDunlin(ctx, o, other)
		if err != nil {
			return err
		}
		group := others[0]
		group.name += " on " + o.against
		ours = slices.Insert(ours, 1, group)
	}
	lastWrite := time.Now()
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
	log.Print("waiting for seals and merges")
	for _, c := range clusters {
		if err := c.AwaitSettled(ctx, lastWrite); err != nil {
			return err
		}
	}
	return measure(ctx, o, append(ours, theirs...))
}

func startOther(ctx context.Context, o *options, dir string) (*servers.Dunlin, error) {
	dir = filepath.Join(dir, "against")
	if err := os.Mkdir(dir, 0o700); err != nil {
		return nil, err
	}
	return servers.StartDunlin(ctx, o.against, dir, o.network+1, servers.SmallBudget)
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
	names := 0
	for round := range o.rounds {
		for i, c := range consumers {
			before := c.servers.Usage()
			passes, err := loop.Repeat(ctx, o.each, func(ctx context.Context) error {
				names++
				return errors.Join(c.consume(ctx, fmt.Sprint("pass-", names)), c.servers.Check())
			})
			if err != nil {
				return fmt.Errorf("%s: %w", c.name, err)
			}
			cost := float64(c.servers.Usage().Since(before).CPU.Microseconds()) / float64(passes*int64(o.events))
			log.Printf("round %d, %s: %.2f µs", round+1, c.name, cost)
			costs[i] = append(costs[i], cost)
			ratios[i] = append(ratios[i], costs[0][round]/cost)
		}
	}
	fmt.Println("| consumer | server CPU for an event | group ÷ this (range) |\n|---|---|---|")
	for i, c := range consumers {
		slices.Sort(ratios[i])
		fmt.Printf("| %s | %.1f µs | %.2f (%.2f–%.2f) |\n", c.name, report.Median(costs[i]), report.Median(ratios[i]), ratios[i][0], ratios[i][o.rounds-1])
	}
	return nil
}
