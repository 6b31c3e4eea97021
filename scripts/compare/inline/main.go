// Inline measures what a node saves by running a point read of CQL on the statement's own goroutine.
// It starts two nodes of one binary, of which only the first reads inline, and reads from them in
// short turns. docs/benchmarks/README.md describes the method.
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
	"strings"
	"syscall"
	"time"

	gocql "github.com/apache/cassandra-gocql-driver/v2"

	"github.com/dunlindb/dunlin/internal/conc/watchdog"
	"github.com/dunlindb/dunlin/scripts/compare/internal/loop"
	"github.com/dunlindb/dunlin/scripts/compare/internal/report"
	"github.com/dunlindb/dunlin/scripts/compare/internal/servers"
)

const (
	rows         = 2000
	readsInATurn = 500

	// A read runs inline only if its timeout leaves time for a takeover, which is twice the
	// watchdog's patience. So the timeout is the switch.
	inlineTimeout    = 3 * watchdog.Patience
	notInlineTimeout = 2*watchdog.Patience - time.Millisecond
)

var value = strings.Repeat("x", 256)

type options struct {
	dunlin          string
	network, rounds int
}

// node is a cluster of one, with its client.
type node struct {
	*servers.Dunlin
	session *gocql.Session
}

func main() {
	log.SetFlags(0)
	o := new(options)
	flag.StringVar(&o.dunlin, "dunlin", "../../bin/dunlin", "the binary")
	flag.IntVar(&o.network, "network", 76, "the third part of the nodes' loopback addresses")
	flag.IntVar(&o.rounds, "rounds", 31, "measurements of each node, for each number of clients")
	flag.Parse()
	if o.rounds < 1 || flag.NArg() > 0 {
		log.Fatal("inline: give -rounds of at least 1, and no arguments")
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, o)
	stop()
	if err != nil {
		log.Fatal("inline: ", err)
	}
}

func run(ctx context.Context, o *options) (err error) {
	hosts, err := servers.FreeHosts(o.network, "7483")
	if err != nil {
		return err
	}
	parent, err := os.MkdirTemp("", "inline-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(parent)) }()
	var nodes [2]node
	for i, timeout := range []time.Duration{inlineTimeout, notInlineTimeout} {
		dir, err := os.MkdirTemp(parent, "")
		if err != nil {
			return err
		}
		n := &nodes[i]
		n.Dunlin, err = servers.StartDunlinOn(ctx, o.dunlin, dir, hosts[i:i+1], "--replication-factor=1", "--timeouts-cql="+timeout.String())
		if err != nil {
			return err
		}
		defer n.Kill()
		cluster := gocql.NewCluster(n.Hosts...)
		cluster.Consistency = gocql.One
		if n.session, err = cluster.CreateSession(); err != nil {
			return err
		}
		defer n.session.Close()
		if err := n.fill(ctx); err != nil {
			return err
		}
	}
	fmt.Println("| clients | CPU for a read, µs: inline | not inline | inline ÷ not inline (quartiles) |\n|---|---|---|---|")
	for _, clients := range []int{1, 4, 64} {
		if err := compare(ctx, nodes, clients, o.rounds); err != nil {
			return err
		}
	}
	return nil
}

// fill writes the rows, and reads them once to warm the node.
func (n *node) fill(ctx context.Context) error {
	for _, statement := range []string{
		"CREATE KEYSPACE bench WITH replication = {'class': 'NetworkTopologyStrategy', 'datacenter1': 1}",
		"CREATE TABLE bench.rows (k int PRIMARY KEY, v text)",
	} {
		if err := n.session.Query(statement).ExecContext(ctx); err != nil {
			return fmt.Errorf("%s: %w", statement, err)
		}
	}
	return loop.Each(ctx, 64, rows, func(ctx context.Context, _ int, key int64) error {
		if err := n.session.Query("INSERT INTO bench.rows (k, v) VALUES (?, ?)", key, value).ExecContext(ctx); err != nil {
			return fmt.Errorf("write row %d: %w", key, err)
		}
		return n.read(ctx, key)
	})
}

func (n *node) read(ctx context.Context, key int64) error {
	var got string
	if err := n.session.Query("SELECT v FROM bench.rows WHERE k = ?", key).ScanContext(ctx, &got); err != nil {
		return fmt.Errorf("read row %d: %w", key, err)
	}
	if got != value {
		return fmt.Errorf("row %d has %q, which was not written", key, got)
	}
	return nil
}

// turn returns the node's CPU for a read, in microseconds.
func (n *node) turn(ctx context.Context, clients, round int) (float64, error) {
	before := n.Usage()
	err := loop.Each(ctx, clients, readsInATurn, func(ctx context.Context, _ int, i int64) error {
		return n.read(ctx, (int64(round)*readsInATurn+i)%rows)
	})
	return n.Usage().Since(before).CPU.Seconds() * 1e6 / readsInATurn, errors.Join(err, n.Check())
}

// compare prints a row of medians. A ratio is taken within each round.
func compare(ctx context.Context, nodes [2]node, clients, rounds int) error {
	var costs [2][]float64
	var ratios []float64
	for round := range rounds {
		for place := range nodes {
			i := (round + place) % len(nodes) // each node goes first in every other round
			cost, err := nodes[i].turn(ctx, clients, round)
			if err != nil {
				return err
			}
			costs[i] = append(costs[i], cost)
		}
		ratios = append(ratios, costs[0][round]/costs[1][round])
	}
	slices.Sort(ratios)
	fmt.Printf("| %d | %.0f | %.0f | %.2f (%.2f–%.2f) |\n",
		clients, report.Median(costs[0]), report.Median(costs[1]), report.Median(ratios), ratios[rounds/4], ratios[rounds*3/4])
	return nil
}
