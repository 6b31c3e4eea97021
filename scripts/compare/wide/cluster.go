package wide

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/bench/eventgen"
	"github.com/dunlindb/dunlin/scripts/compare/internal/servers"
)

const (
	replicas = 3
	// idlePeriod has one round of anti-entropy, and two of the connections' heartbeats.
	idlePeriod = 10 * time.Second
	// The cheapest of idlePeriods counts, since the first ones still have work of the joins.
	idlePeriods = 3
)

// cluster is the nodes of one size, and what was measured of them.
type cluster struct {
	*servers.Dunlin
	client *client.Client

	written int64             // events, which are numbered from 0
	idle    []float64         // cores, in each idle period
	turns   map[string][]turn // by load
}

// turn is what one load cost once.
type turn struct {
	cpu      float64 // of all nodes for an event, without the idle cost, µs
	rate     float64 // events a second
	p50, p99 float64 // of a call, ms
	// Of all nodes, for 100 events.
	frames, commits float64
}

func (t turn) String() string {
	return fmt.Sprintf("%5.1f µs an event, %5.0f a second, p50 %5.1f ms, p99 %5.1f ms; %5.1f frames and %5.1f commits for 100 events",
		t.cpu, t.rate, t.p50, t.p99, t.frames, t.commits)
}

func startCluster(ctx context.Context, o *options, parent string, firstHost, size int) (*cluster, error) {
	var hosts []string
	for i := range size {
		hosts = append(hosts, fmt.Sprintf("%s.%d", o.network, firstHost+i))
	}
	dir := filepath.Join(parent, hosts[0])
	nodes, err := servers.Cluster{Binary: o.dunlin, Dir: dir, Hosts: hosts, Flags: []string{servers.SmallBudget}}.Start(ctx)
	if err != nil {
		return nil, err
	}
	c := &cluster{Dunlin: nodes, turns: map[string][]turn{}}
	if c.client, err = client.New(client.Config{Nodes: nodes.URLs()}); err != nil {
		nodes.Kill()
		return nil, err
	}
	return c, nil
}

// warmUp lets the nodes open their connections and grow their heaps and memtables.
func (c *cluster) warmUp(ctx context.Context, o *options) error {
	s := newSchedule(o, c.written, 0)
	s.batches.Length = min(o.each, 5*time.Second)
	if _, err := postBatches(ctx, c, s); err != nil {
		return err
	}
	c.written += s.written
	_, err := c.awaitSealed(ctx)
	return err
}

// measureIdle notes what each cluster uses without requests.
func measureIdle(ctx context.Context, clusters []*cluster) error {
	var before []time.Duration
	began := time.Now()
	for _, c := range clusters {
		before = append(before, c.Usage().CPU)
	}
	if err := servers.Sleep(ctx, idlePeriod); err != nil {
		return err
	}
	took := time.Since(began)
	for i, c := range clusters {
		c.idle = append(c.idle, float64(c.Usage().CPU-before[i])/float64(took))
	}
	return nil
}

func (c *cluster) runTurn(ctx context.Context, o *options, l load, rate float64) (t turn, err error) {
	counted, err := c.Metrics(ctx)
	if err != nil {
		return t, err
	}
	profiles := c.startProfiles(ctx, o, l)
	cpu := c.Usage().CPU
	s := newSchedule(o, c.written, rate)
	began := time.Now()
	latencies, err := l.write(ctx, c, s)
	if err != nil {
		return t, err
	}
	c.written += s.written
	events := float64(s.written)
	t.rate = events / time.Since(began).Seconds()
	end, err := c.awaitSealed(ctx)
	if err != nil {
		return t, err
	}
	idle := slices.Min(c.idle) * end.at.Sub(began).Seconds()
	t.cpu = ((end.cpu - cpu).Seconds() - idle) * 1e6 / events
	if t.cpu <= 0 {
		return t, errors.New("the load took less CPU than the idle nodes did: give a higher -rate")
	}
	t.p50, t.p99 = quantile(latencies, 0.5), quantile(latencies, 0.99)
	if err := profiles.Wait(); err != nil {
		return t, err
	}
	per100 := func(metric string) float64 { return (end.metrics[metric] - counted[metric]) * 100 / events }
	t.frames, t.commits = per100(framesMetric), per100(commitsMetric)
	c.turns[l.name] = append(c.turns[l.name], t)
	return t, c.Check()
}

const (
	framesMetric  = "dunlin_transport_frame_items_count"
	commitsMetric = "dunlin_storage_commit_seconds_count"
	rowsMetric    = "dunlin_replica_applied_rows_total"
)

// startProfiles profiles all nodes during a turn, if the options ask for that.
func (c *cluster) startProfiles(ctx context.Context, o *options, l load) *errgroup.Group {
	g := new(errgroup.Group)
	if o.profiles == "" {
		return g
	}
	for node := range c.Hosts {
		name := fmt.Sprintf("%s-%dnodes-round%d-node%d.pprof", l.name, len(c.Hosts), len(c.turns[l.name])+1, node+1)
		g.Go(func() error {
			body, err := c.Admin(ctx, node, fmt.Sprintf("/debug/pprof/profile?seconds=%.0f", o.each.Seconds()))
			if err != nil {
				return err
			}
			return os.WriteFile(filepath.Join(o.profiles, name), body, 0o644)
		})
	}
	return g
}

// verify checks that the replicas have applied three rows for each event, and reads one stream
// in 199 back from all its replicas.
func (c *cluster) verify(ctx context.Context) error {
	counted, err := c.Metrics(ctx)
	if err != nil {
		return err
	}
	if applied := int64(counted[rowsMetric]); applied < replicas*c.written {
		return fmt.Errorf("%d events were acknowledged, but the replicas have applied only %d rows", c.written, applied)
	}
	sample := map[int][]int64{}
	for n := range c.written {
		if stream := logs.Stream(n); stream%199 == 0 {
			sample[stream] = append(sample[stream], n)
		}
	}
	for stream, numbers := range sample {
		name := string(eventgen.AppendStreamName(nil, stream))
		if err := c.verifyStream(ctx, name, numbers); err != nil {
			return fmt.Errorf("stream %s: %w", name, err)
		}
	}
	return nil
}

func (c *cluster) verifyStream(ctx context.Context, stream string, numbers []int64) error {
	missing := map[string]int{} // how often each content is still expected
	for _, n := range numbers {
		data, kind := logs.AppendData(nil, n)
		missing[kind+string(data)]++
	}
	found := 0
	for got, err := range c.client.Events(ctx, stream, client.ReadOptions{Level: "all"}) {
		if err != nil {
			return err
		}
		content := got.Type + string(got.Data)
		if missing[content] == 0 {
			return fmt.Errorf("event %s is a duplicate, or was never written: %s", got.ID, got.Data)
		}
		missing[content]--
		found++
	}
	if found != len(numbers) {
		return fmt.Errorf("%d events were acknowledged, but %d can be read", len(numbers), found)
	}
	return nil
}
