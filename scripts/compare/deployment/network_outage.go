package deployment

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"
)

// missEvents stops the far node, has the first node coordinate events, and starts the far node again.
func (c *linked) missEvents(ctx context.Context, events int64) error {
	c.Group[farNode:].Stop()
	if err := c.store(ctx, events, 1, "local_quorum"); err != nil {
		return err
	}
	return c.StartAgain(farNode)
}

// replayHints times a replay from its first acknowledged chunk, which leaves out the far node's start.
// A replay that is over at the first look has no figure.
func replayHints(events int64) turn {
	return func(ctx context.Context, c *linked) ([]figure, error) {
		const replayed = "dunlin_hinted_replayed_bytes_total"
		before, err := c.NodeMetrics(ctx, 0)
		if err != nil {
			return nil, err
		}
		if err := c.missEvents(ctx, events); err != nil {
			return nil, err
		}
		var began time.Time
		var first, bytes float64 // that were replayed at began, and by now
		err = c.await(ctx, 50*time.Millisecond, func(ctx context.Context) error {
			now, err := c.NodeMetrics(ctx, 0)
			if err != nil {
				return err
			}
			if bytes = now[replayed] - before[replayed]; first == 0 {
				began, first = time.Now(), bytes
			}
			if left := now["dunlin_hinted_stored_hints"]; bytes == 0 || left > 0 {
				return fmt.Errorf("%.0f hints are left, after a replay of %.0f bytes", left, bytes)
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
		var figures []figure
		if bytes > first {
			figures = []figure{{"Hint replay, MB a second", (bytes - first) / 1e6 / time.Since(began).Seconds()}}
		}
		return figures, c.awaitVerified(ctx, farNode)
	}
}

// repairMissed has anti-entropy alone bring events to the far node. It lasts from that node's start
// until the node has verified all ranges with all peers.
func repairMissed(events int64) turn {
	return func(ctx context.Context, c *linked) ([]figure, error) {
		if err := c.Restart(ctx, "--hints-enabled=false"); err != nil {
			return nil, err
		}
		if err := c.missEvents(ctx, events); err != nil {
			return nil, err
		}
		began := time.Now()
		if err := c.awaitVerified(ctx, farNode); err != nil {
			return nil, err
		}
		took := time.Since(began)
		got, err := c.NodeMetrics(ctx, farNode)
		if err != nil {
			return nil, err
		}
		if pulled := int64(got["dunlin_antientropy_pulled_rows_total"]); pulled < events-events%batchEvents {
			return nil, fmt.Errorf("the far node has pulled only %d of %d events", pulled, events)
		}
		if err := c.Restart(ctx); err != nil {
			return nil, err
		}
		// Nodes that have started verify all ranges at once, which must not fall into a later turn.
		for node := range c.Hosts {
			if err := c.awaitVerified(ctx, node); err != nil {
				return nil, err
			}
		}
		return []figure{{fmt.Sprintf("Repair of %d events without hints, s", events), took.Seconds()}}, nil
	}
}

// awaitVerified waits until a node has verified each range with each peer since its start.
func (c *linked) awaitVerified(ctx context.Context, node int) error {
	return c.await(ctx, 250*time.Millisecond, func(ctx context.Context) error {
		body, err := c.Admin(ctx, node, "/v1/repair")
		if err != nil {
			return err
		}
		var status struct {
			Ranges int
			Tables []struct {
				Never int `json:"never_verified"`
			}
		}
		if err := json.Unmarshal(body, &status); err != nil {
			return err
		}
		if status.Ranges == 0 {
			return errors.New("the node does not know its ranges yet")
		}
		for _, table := range status.Tables {
			if table.Never > 0 {
				return fmt.Errorf("node %d has not verified %d ranges", node+1, table.Never)
			}
		}
		return nil
	})
}
