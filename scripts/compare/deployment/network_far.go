package deployment

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
)

const (
	// farSteps may follow the join, in this order.
	farSteps = "query,tail,hints,repair,writes"
	// unsealedEvents stay below the megabyte from which an idle node seals.
	unsealedEvents = 2000
	// storedMin gives each step at least one batch.
	storedMin = 10 * batchEvents
	stepLimit = 10 * time.Minute
)

// measureFar compares what crosses the link to a second datacenter of one node. The first datacenter
// has no delay in either cluster, so that the figures show the long link alone.
func measureFar(ctx context.Context, o *options) error {
	n := o.network
	known := strings.Split(farSteps, ",")
	wanted := strings.FieldsFunc(n.steps, func(r rune) bool { return r == ',' })
	for _, name := range wanted {
		if !slices.Contains(known, name) {
			return fmt.Errorf("-network-steps: %q is not one of %s", name, farSteps)
		}
	}
	type repeated struct {
		rounds int
		turn
	}
	few := min(o.rounds, 3)
	steps := map[string][]repeated{
		"query":  {{1, askForBaselines}, {few, countAll}},
		"tail":   {{few, tailBacklog(n.stored / 10)}},
		"hints":  {{1, replayHints(n.stored / 4)}},
		"repair": {{1, repairMissed(n.stored / 10)}},
		"writes": {{o.rounds, topRate("local_quorum", n.turn)}, {1, backlog(5 * n.turn)}},
	}
	all := []repeated{{1, roundTripTo(farNode)}, {1, joinFar}}
	for _, name := range known {
		if slices.Contains(wanted, name) {
			all = append(all, steps[name]...)
		}
	}
	title := fmt.Sprintf("Three nodes with %d events, and a fourth in a datacenter 60 ms away", n.stored)
	return compareLinked(ctx, o, title, 0, farRoundTrip, func(r *rivals) error {
		preparing, preparingCtx := errgroup.WithContext(ctx)
		for _, c := range r.clusters {
			preparing.Go(func() error { return c.prepareJoin(preparingCtx, n.stored) })
		}
		err := preparing.Wait()
		for i := 0; err == nil && i < len(all); i++ {
			err = r.inTurns(ctx, all[i].rounds, all[i].turn)
		}
		return err
	})
}

// prepareJoin fills the first datacenter, and adds the far node, which holds nothing yet.
func (c *linked) prepareJoin(ctx context.Context, events int64) error {
	if err := c.replicate(ctx, `{"datacenter1":3}`); err != nil {
		return err
	}
	if err := c.store(ctx, events, nearNodes, "all"); err != nil {
		return err
	}
	if err := c.Join(ctx, networkHosts[farNode]); err != nil {
		return err
	}
	return c.AwaitLastSeal(ctx)
}

// joinFar gives the far node a replica of all events. It lasts until the topology change has ended.
func joinFar(ctx context.Context, c *linked) ([]figure, error) {
	if err := c.store(ctx, unsealedEvents, nearNodes, "all"); err != nil {
		return nil, err
	}
	began := time.Now()
	if err := c.beginReplication(ctx, `{"datacenter1":3,"datacenter2":1}`); err != nil {
		return nil, err
	}
	const packBytes, rowBytes = "dunlin_antientropy_received_pack_bytes_total", "dunlin_antientropy_pulled_bytes_total"
	var packed float64
	var lastPack time.Time
	err := c.await(ctx, 250*time.Millisecond, func(ctx context.Context) error {
		now, err := c.NodeMetrics(ctx, farNode)
		if err != nil {
			return err
		}
		if now[packBytes] > packed {
			packed, lastPack = now[packBytes], time.Now()
		}
		// The progress of a change asks all members, so it is left alone until this node is complete.
		if now["dunlin_rebalance_complete_ranges"] < now["dunlin_rebalance_ranges"] {
			return errors.New("the far node is not complete")
		}
		return c.changeEnded(ctx)
	})
	if err != nil {
		return nil, err
	}
	took := time.Since(began).Seconds()
	got, err := c.NodeMetrics(ctx, farNode)
	if err != nil {
		return nil, err
	}
	rows := got["dunlin_antientropy_received_pack_rows_total"] + got["dunlin_antientropy_pulled_rows_total"]
	if written := float64(c.batches * batchEvents); rows < written {
		return nil, fmt.Errorf("the far node has received %.0f of %.0f events", rows, written)
	}
	figures := []figure{
		{"Join, s", took},
		{"Join, MB of packs", got[packBytes] / 1e6},
		{"Join, MB of rows", got[rowBytes] / 1e6},
		{"Join, MB a second", (got[packBytes] + got[rowBytes]) / 1e6 / took},
	}
	if packed > 0 {
		figures = append(figures, figure{"Join until its last pack, MB a second", packed / 1e6 / lastPack.Sub(began).Seconds()})
	}
	return figures, nil
}

// replicate changes the replication factors of the events, and waits for the end of the change.
func (c *linked) replicate(ctx context.Context, factors string) error {
	if err := c.beginReplication(ctx, factors); err != nil {
		return err
	}
	return c.await(ctx, 250*time.Millisecond, c.changeEnded)
}

func (c *linked) beginReplication(ctx context.Context, factors string) error {
	change := `{"kind":"replication","keyspace":"dunlin","strategy":"NetworkTopologyStrategy","factors":` + factors + `}`
	_, err := c.AdminRequest(ctx, 0, http.MethodPost, "/v1/layout/changes", change)
	return err
}

func (c *linked) changeEnded(ctx context.Context) error {
	progress, err := c.Admin(ctx, 0, "/v1/layout/change")
	if err == nil && len(progress) > 0 {
		return fmt.Errorf("the topology change has not ended: %s", progress)
	}
	return err
}

// await repeats try until it succeeds, for at most stepLimit.
func (c *linked) await(ctx context.Context, pause time.Duration, try func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, stepLimit)
	defer cancel()
	return c.Until(ctx, pause, try)
}
