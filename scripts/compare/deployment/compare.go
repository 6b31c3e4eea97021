package deployment

import (
	"context"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/scripts/compare/internal/loop"
	"github.com/dunlindb/dunlin/scripts/compare/internal/report"
	"github.com/dunlindb/dunlin/scripts/compare/internal/servers"
)

// variant is a way to start a cluster.
type variant struct {
	title, binary string
	nodes         int
	flags         []string
}

func measureTraffic(ctx context.Context, o *options) error {
	compressed := variant{"compressed", o.dunlin, 3, []string{servers.SmallBudget}}
	plain := variant{"not compressed", o.dunlin, 3, []string{servers.SmallBudget, "--internode-compression=false"}}
	if o.baseline != "" {
		plain = variant{"baseline", o.baseline, 3, compressed.flags}
	}
	if err := compare(ctx, o, batches, plain, compressed); err != nil {
		return err
	}
	return compare(ctx, o, pushes, plain, compressed)
}

// cluster is a variant that runs, and what was measured of it.
type cluster struct {
	*servers.Dunlin
	title  string
	before map[string]float64 // metrics
	cpu    []float64          // by round, in seconds
}

func (v variant) start(ctx context.Context, o *options, number int) (*servers.Dunlin, error) {
	const firstNetwork = 90
	dir, err := os.MkdirTemp(o.dir, "")
	if err != nil {
		return nil, err
	}
	hosts := servers.Hosts(firstNetwork+number, 1, v.nodes)
	return servers.Cluster{Binary: v.binary, Dir: dir, Hosts: hosts, Flags: v.flags}.Start(ctx)
}

// compare gives each variant the same requests in turns, and prints the costs as ratios to the first.
func compare(ctx context.Context, o *options, l load, variants ...variant) error {
	var clusters []*cluster
	for i, v := range variants {
		nodes, err := v.start(ctx, o, i)
		if err != nil {
			return err
		}
		defer nodes.Kill()
		before, err := nodes.Metrics(ctx)
		if err != nil {
			return err
		}
		clusters = append(clusters, &cluster{Dunlin: nodes, title: v.title, before: before})
	}
	var requests, lineBytes int64
	order := slices.Clone(clusters)
	for range o.rounds {
		var bodies [][]byte
		for range o.events / l.events {
			body, lines := l.body(requests)
			bodies = append(bodies, body)
			requests++
			lineBytes += int64(lines)
		}
		for _, c := range order {
			if err := c.measure(ctx, l, bodies); err != nil {
				return fmt.Errorf("%s: %w", c.title, err)
			}
		}
		slices.Reverse(order)
	}
	events := requests * l.events
	fmt.Printf("\n%s, of %d bytes each:\n\n", l.title, lineBytes/events)
	if err := printCosts(ctx, clusters, float64(events)); err != nil {
		return err
	}
	for _, c := range clusters {
		err := o.profileRepeated(ctx, c, l.path, l.callers, func(ctx context.Context, i int64) error {
			body, _ := l.body(requests + i)
			return l.post(ctx, c.URLs()[int(i)%len(c.Hosts)], body)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// measure sends requests to all nodes in rotation, and waits for the work that follows at once.
func (c *cluster) measure(ctx context.Context, l load, bodies [][]byte) error {
	urls := c.URLs()
	before := c.Usage()
	err := loop.Each(ctx, l.callers, int64(len(bodies)), func(ctx context.Context, _ int, i int64) error {
		return l.post(ctx, urls[int(i)%len(urls)], bodies[i])
	})
	if err != nil {
		return err
	}
	err = c.AwaitQuiet(ctx, time.Minute)
	c.cpu = append(c.cpu, c.Usage().Since(before).CPU.Seconds())
	return err
}

func printCosts(ctx context.Context, clusters []*cluster, events float64) error {
	fmt.Println("| | bytes between nodes for an event | CPU for an event, µs | CPU ÷ the first row (quartiles) |\n|---|---|---|---|")
	for _, c := range clusters {
		after, err := c.Metrics(ctx)
		if err != nil {
			return err
		}
		each := func(metric string) float64 { return (after[metric] - c.before[metric]) / events }
		if copies := each("dunlin_replica_applied_rows_total"); copies < float64(len(c.Hosts)) {
			return fmt.Errorf("%s: the %d replicas have applied only %.3f rows for an event", c.title, len(c.Hosts), copies)
		}
		var total float64
		for _, cpu := range c.cpu {
			total += cpu
		}
		fmt.Printf("| %s | %.0f | %.1f | %s |\n", c.title, each("dunlin_transport_sent_bytes_total"), total*1e6/events,
			report.Ratio(c.cpu, clusters[0].cpu))
	}
	return nil
}
