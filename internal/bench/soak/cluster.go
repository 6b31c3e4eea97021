package soak

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/client/nodehttp"
	"github.com/dunlindb/dunlin/internal/bench/headroom"
	"github.com/dunlindb/dunlin/internal/frontend/admin"
)

// adminTimeout exceeds the time after which a node without a majority says so.
const adminTimeout = 10 * time.Second

// cluster is what the admin ports report.
type cluster struct {
	id             string
	catalogVersion uint64
	members        int
	replication    replication
	events, values admin.Table
	rules          []client.RetentionRule
	// eventBytes is the size of dunlin.events on all members, extrapolated from those that responded.
	eventBytes int64
}

// describeCluster asks all ports at once, and believes the node with the newest catalog.
func describeCluster(ctx context.Context, ports []Admin) (*cluster, error) {
	ctx, cancel := context.WithTimeout(ctx, adminTimeout)
	defer cancel()
	views := make([]*cluster, len(ports))
	failures := make([]error, len(ports))
	var asking sync.WaitGroup
	for i, port := range ports {
		asking.Go(func() { views[i], failures[i] = askNode(ctx, port) })
	}
	asking.Wait()
	views = slices.DeleteFunc(views, func(c *cluster) bool { return c == nil })
	if len(views) == 0 {
		return nil, explainFailures(failures)
	}
	newest := slices.MaxFunc(views, func(a, b *cluster) int { return cmp.Compare(a.catalogVersion, b.catalogVersion) })
	var bytes int64
	for _, c := range views {
		if c.id != newest.id {
			return nil, errors.New("the nodes belong to different clusters: check --node")
		}
		bytes += int64(c.events.Bytes)
	}
	newest.eventBytes = bytes * int64(newest.members) / int64(len(views))
	return newest, nil
}

// explainFailures prefers a refusal, since the other nodes may only be down.
func explainFailures(failures []error) error {
	err := failures[max(slices.IndexFunc(failures, isRefusal), 0)]
	if p, ok := errors.AsType[*client.Problem](err); ok && p.Denied() {
		// The node advises --data-dir, whose key cannot write events.
		p.Detail = "access is denied: set DUNLIN_USER and DUNLIN_PASSWORD to an administrator's login, and DUNLIN_CA to the cluster's CA"
	}
	return fmt.Errorf("read the cluster's status from an admin port: %w", err)
}

func askNode(ctx context.Context, port Admin) (*cluster, error) {
	status, err := nodehttp.Decode[admin.Status](port.Status(ctx))
	if err != nil {
		return nil, err
	}
	c := &cluster{id: status.ClusterID, catalogVersion: status.CatalogVersion, members: len(status.Members)}
	for _, table := range status.Tables {
		switch table.Name {
		case "dunlin.events":
			c.events = table
		case "dunlin.kv":
			c.values = table
		}
	}
	for _, keyspace := range status.Keyspaces {
		for _, datacenter := range keyspace.Replicas {
			if keyspace.Name == "dunlin" && datacenter.Max > 0 {
				c.replication = append(c.replication, datacenter.Max)
			}
		}
	}
	if c.events.Name == "" || c.replication == nil {
		return nil, errors.New("the node reports no replicas of dunlin.events: it has not joined a cluster, or its release is too old")
	}
	retention, err := port.StreamRetention(ctx)
	if err != nil {
		return nil, err
	}
	c.rules = retention.Rules
	return c, nil
}

// cutoff is the time before which a stream's events may be gone. The table's cutoff covers its
// period and its size limit. The run sets no TTL, and dunlin.events cannot have a default TTL.
func (c *cluster) cutoff(stream string) time.Time {
	var longest client.RetentionRule
	for _, rule := range c.rules {
		matches := strings.HasPrefix(stream, strings.TrimSuffix(rule.Streams, "*"))
		if matches && len(rule.Streams) > len(longest.Streams) {
			longest = rule
		}
	}
	if c.events.Floor != nil && c.events.Floor.After(longest.Cutoff) {
		return *c.events.Floor
	}
	return longest.Cutoff
}

// refresh asks for the cluster's state. A check calls it after a read has missed events, and before
// the verdict on that read, because the events may have expired a moment ago.
func (r *run) refresh(ctx context.Context, patience time.Duration) error {
	return retry(ctx, patience, func() error {
		c, err := describeCluster(ctx, r.cfg.Admins)
		if err == nil {
			r.adopt(c)
		}
		return err
	})
}

func (r *run) adopt(c *cluster) {
	r.cluster.Store(c)
	r.update(func(l *ledger) {
		for stream := range r.plan.streams() {
			cutoff := r.plan.firstAt(c.cutoff(r.plan.streamName(stream)))
			l.Cutoffs[stream] = max(l.Cutoffs[stream], cutoff)
		}
	})
}

// guardSizeLimit refuses a load for which a size limit leaves no room.
func (r *run) guardSizeLimit(ctx context.Context) (err error) {
	if r.cfg.IgnoreSizeLimit {
		return nil
	}
	cfg := headroom.Config{
		Nodes:     r.cfg.Nodes,
		Transport: r.cfg.Transport,
		Cleanup:   `To remove the data of a run: dunlin bench soak --cleanup, with the run's --ledger`,
	}
	for _, port := range r.cfg.Admins {
		cfg.Admins = append(cfg.Admins, port)
	}
	r.guard, err = headroom.New(ctx, cfg)
	if errors.As(err, new(*headroom.Stop)) {
		return FlagError(err.Error())
	}
	if notice := r.guard.Notice(); notice != "" {
		r.cfg.Log.Print(notice)
	}
	return err
}
