package deployment

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/scripts/compare/internal/report"
	"github.com/dunlindb/dunlin/scripts/compare/internal/servers"
	"github.com/dunlindb/dunlin/scripts/compare/internal/wan"
)

const (
	zoneRoundTrip = 2 * time.Millisecond
	farRoundTrip  = 60 * time.Millisecond

	nearNodes = 3
	farNode   = nearNodes // its number
)

var networkFlags = []string{"--memory-budget=1GiB"}

// networkHosts exist only in the benchmark's namespaces. RFC 2544 reserves these addresses for benchmarks.
var networkHosts = []string{"198.18.0.1", "198.18.0.2", "198.18.0.3", "198.18.0.4"}

// networkOptions are the flags of the parts that measure across a network.
type networkOptions struct {
	turn   time.Duration
	stored int64
	steps  string
}

// linked is a cluster whose nodes reach each other through a relay.
type linked struct {
	*servers.Dunlin
	network *wan.Network
	client  *http.Client
	batches int64 // that were written
}

// rivals compares a cluster with delays and one without. Each keeps its delays for life, since TCP
// remembers a connection's least round trip.
type rivals struct {
	*options
	clusters []*linked // without delays, and with
	rows     []figureRow
}

// figure is one result of a turn.
type figure struct {
	title string
	value float64
}

// figureRow has a figure's values by cluster and round.
type figureRow struct {
	title  string
	values [2][]float64
}

// turn measures one cluster once.
type turn func(context.Context, *linked) ([]figure, error)

// compareLinked starts both clusters, calls measure, and prints what it has found, also after a failure.
// Only the far node's links have a delay of far.
func compareLinked(ctx context.Context, o *options, title string, near, far time.Duration, measure func(*rivals) error) error {
	if o.network.turn <= 0 || o.network.stored < storedMin {
		return fmt.Errorf("give -network-turn above 0, and -network-stored of at least %d", storedMin)
	}
	r := &rivals{options: o}
	delayed := func(a, b int) time.Duration {
		if a == farNode || b == farNode {
			return far
		}
		return near
	}
	for _, roundTrip := range []func(a, b int) time.Duration{func(_, _ int) time.Duration { return 0 }, delayed} {
		c, err := startLinked(ctx, o, roundTrip)
		if err != nil {
			return err
		}
		defer c.close()
		r.clusters = append(r.clusters, c)
	}
	err := measure(r)
	r.print(title)
	for _, c := range r.clusters {
		if dropped := c.network.Dropped(); dropped > 0 {
			err = errors.Join(err, fmt.Errorf("the relay has dropped %d packets, so the figures are void: run on a quieter machine", dropped))
		}
	}
	return err
}

func startLinked(ctx context.Context, o *options, roundTrip func(a, b int) time.Duration) (*linked, error) {
	dir, err := os.MkdirTemp(o.dir, "")
	if err != nil {
		return nil, err
	}
	network, err := wan.New(networkHosts, roundTrip)
	if err != nil {
		return nil, err
	}
	transport := &http.Transport{DialContext: network.DialContext, MaxIdleConnsPerHost: 256, DisableCompression: true}
	c := &linked{network: network, client: &http.Client{Timeout: stepLimit, Transport: transport}}
	placement := servers.Placement{
		Enter: network.Enter, Client: c.client,
		Flags: map[string][]string{networkHosts[farNode]: {"--datacenter=datacenter2"}},
	}
	hosts := slices.Clone(networkHosts[:nearNodes])
	c.Dunlin, err = servers.Cluster{Binary: o.dunlin, Dir: dir, Hosts: hosts, Flags: networkFlags, Placement: &placement}.Start(ctx)
	if err != nil {
		network.Close()
		return nil, err
	}
	return c, nil
}

func (c *linked) close() {
	c.Kill()
	c.client.CloseIdleConnections()
	c.network.Close()
}

// inTurns measures each cluster so many times. A turn begins when both clusters are quiet.
func (r *rivals) inTurns(ctx context.Context, rounds int, measure turn) error {
	const quietLimit = 5 * time.Second
	order := []int{0, 1}
	for range rounds {
		for _, i := range order {
			if err := slices.Concat(r.clusters[0].Group, r.clusters[1].Group).AwaitQuiet(ctx, quietLimit); err != nil {
				return err
			}
			figures, err := measure(ctx, r.clusters[i])
			if err != nil {
				return fmt.Errorf("%w%s", err, r.clusters[i].LastLines())
			}
			for _, f := range figures {
				r.record(i, f)
			}
		}
		slices.Reverse(order)
	}
	return nil
}

func (r *rivals) record(cluster int, f figure) {
	at := slices.IndexFunc(r.rows, func(row figureRow) bool { return row.title == f.title })
	if at < 0 {
		at, r.rows = len(r.rows), append(r.rows, figureRow{title: f.title})
	}
	r.rows[at].values[cluster] = append(r.rows[at].values[cluster], f.value)
}

func (r *rivals) print(title string) {
	// A new namespace inherits this setting.
	congestion, _ := os.ReadFile("/proc/sys/net/ipv4/tcp_congestion_control")
	fmt.Printf("\n%s, with TCP's congestion control %s:\n\n", title, strings.TrimSpace(string(congestion)))
	fmt.Println("| | no delay | delay | delay ÷ no delay (quartiles) |\n|---|---|---|---|")
	for _, row := range r.rows {
		plain, delayed := row.values[0], row.values[1]
		if len(plain) > 0 && len(delayed) > 0 {
			fmt.Printf("| %s | %s | %s | %s |\n", row.title, rounded(report.Median(plain)), rounded(report.Median(delayed)), report.Ratio(delayed, plain))
		}
	}
}

func rounded(value float64) string {
	if value == 0 || value >= 100 {
		return fmt.Sprintf("%.0f", value)
	}
	return fmt.Sprintf("%.2f", value)
}

// roundTripTo measures the link from the first node to another.
func roundTripTo(node int) turn {
	const echoes = 15
	return func(ctx context.Context, c *linked) ([]figure, error) {
		times, err := c.network.RoundTrips(ctx, networkHosts[0], networkHosts[node], echoes)
		if err != nil {
			return nil, err
		}
		slices.Sort(times)
		return []figure{{"Round trip of an idle link, ms", milliseconds(times[echoes/2])}}, nil
	}
}

func milliseconds(d time.Duration) float64 { return d.Seconds() * 1e3 }
