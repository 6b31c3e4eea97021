// Package wide measures what an event costs the nodes as the cluster grows. It starts clusters of several
// sizes on this machine, and gives them the same loads at the same total rate, in turns. Unless a
// rate is given, the largest cluster goes first, as fast as it can, and the others get its rate.
//
// Each cluster has three replicas, and each write waits for a quorum. The cost is the CPU time of
// all nodes until the events are sealed, without what they use when idle.
package wide

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/scripts/compare/internal/servers"
)

type options struct {
	dunlin, dir, network, profiles string

	sizes   []int // ascending
	loads   []load
	rate    float64
	callers int
	rounds  int
	each    time.Duration
}

// Command defines the benchmark's flags, and returns what runs it once they are parsed.
func Command(flags *flag.FlagSet) func(context.Context) error {
	o := new(options)
	flags.StringVar(&o.dunlin, "dunlin", "bin/scale/dunlin", "the binary")
	flags.StringVar(&o.dir, "dir", "bin", "directory below which the nodes keep their data during the run")
	flags.StringVar(&o.network, "network", "127.0.70", "the first three parts of the nodes' loopback addresses")
	flags.StringVar(&o.profiles, "profiles", "", "directory for the nodes' CPU profiles; they add to the measured cost")
	flags.Float64Var(&o.rate, "rate", 0, "events a second, for all nodes together; 0 is the most that the largest cluster takes")
	flags.IntVar(&o.callers, "callers", 64, "most batches in flight")
	flags.IntVar(&o.rounds, "rounds", 3, "measurements of each load on each cluster; 0 measures only the idle nodes")
	flags.DurationVar(&o.each, "each", 5*time.Second, "how long a measurement writes")
	sizes := flags.String("nodes", "3,12,30", "sizes of the clusters; ratios are to the smallest")
	names := flags.String("loads", "http,batch", "the loads, from "+strings.Join(loadNames(), ", "))
	return func(ctx context.Context) error {
		if err := o.parse(*sizes, *names); err != nil {
			return err
		}
		return run(ctx, o)
	}
}

// parse checks the options, and completes them with the lists of sizes and loads.
func (o *options) parse(sizes, names string) error {
	if o.rate < 0 || o.callers < 1 || o.rounds < 0 || o.each < time.Second {
		return errors.New("give -rate and -rounds of at least 0, -callers of at least 1, and -each of at least 1s")
	}
	hosts := 0
	for text := range strings.SplitSeq(sizes, ",") {
		size, err := strconv.Atoi(text)
		hosts += size
		if err != nil || size < replicas || hosts > 254 {
			return fmt.Errorf("-nodes %s: give sizes of at least %d, and at most 254 nodes in all", sizes, replicas)
		}
		o.sizes = append(o.sizes, size)
	}
	slices.Sort(o.sizes)
	for name := range strings.SplitSeq(names, ",") {
		i := slices.Index(loadNames(), name)
		if i < 0 {
			return fmt.Errorf("-loads: %q is not one of %s", name, strings.Join(loadNames(), ", "))
		}
		o.loads = append(o.loads, loads[i])
	}
	return nil
}

func run(ctx context.Context, o *options) (err error) {
	if err := configureSealing(o.dunlin); err != nil {
		return err
	}
	dir, err := servers.NewDir(o.dir, "wide-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()

	var clusters []*cluster
	firstHost := 1
	for _, size := range o.sizes {
		began := time.Now()
		c, err := startCluster(ctx, o, dir, firstHost, size)
		if err != nil {
			return err
		}
		defer c.Kill()
		log.Printf("%d nodes formed a cluster in %.0f s", size, time.Since(began).Seconds())
		clusters = append(clusters, c)
		firstHost += size
	}
	err = measure(ctx, o, clusters)
	fmt.Print(table(o, clusters)) // also the turns before a failure
	if err != nil || o.rounds == 0 {
		return err
	}
	return readBack(ctx, clusters)
}

// readBack verifies the clusters, smallest first. It stops each afterward, which leaves the cores to the larger ones.
func readBack(ctx context.Context, clusters []*cluster) (failures error) {
	for _, c := range clusters {
		reading, cancel := context.WithTimeout(ctx, 5*time.Minute)
		err := c.verify(reading)
		cancel()
		c.Kill()
		if err != nil {
			failures = errors.Join(failures, fmt.Errorf("read back from %d nodes: %w", len(c.Hosts), err))
			continue
		}
		fmt.Printf("%d nodes have applied all %d events, and returned the sampled streams whole.\n", len(c.Hosts), c.written)
	}
	return failures
}

// measure runs the rounds. It takes the idle cost before the first write: a node that has been
// written uses a pause to seal and hash, and that work belongs to the events.
func measure(ctx context.Context, o *options, clusters []*cluster) error {
	for range idlePeriods {
		if err := measureIdle(ctx, clusters); err != nil {
			return err
		}
	}
	if o.rounds == 0 {
		return nil
	}
	for _, c := range clusters {
		if err := c.warmUp(ctx, o); err != nil {
			return err
		}
	}
	for round := range o.rounds {
		for _, l := range o.loads {
			rate := o.rate
			for _, c := range slices.Backward(clusters) {
				t, err := c.runTurn(ctx, o, l, rate)
				if err != nil {
					return fmt.Errorf("%s on %d nodes: %w", l.name, len(c.Hosts), err)
				}
				log.Printf("round %d, %-6s %3d nodes: %s", round+1, l.name, len(c.Hosts), t)
				if rate == 0 {
					rate = t.rate
				}
			}
		}
	}
	return nil
}
