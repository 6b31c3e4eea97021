package catalog

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/process/conc"
	"github.com/dunlindb/dunlin/ring"
)

const (
	// queuedEvery is how often a node looks at a queue that waits for a member, or after a failed proposal.
	queuedEvery = time.Second
	// queuedTakeOver is how much longer each voter waits than the one before it. Planning a step
	// can take a second of CPU, which only one of them should spend.
	queuedTakeOver = 5 * time.Second
)

// runQueued begins the queued changes of replication, a step at a time. It keeps no state, so the
// queue goes on as long as a majority is up.
func (c *Catalog) runQueued(ctx context.Context) {
	if c.cfg.CannotMoveRows {
		return
	}
	for c.local.await(ctx, func(d *document.Document) bool { return d.QueueDue(document.Everybody) }) {
		err := c.beginQueued(ctx)
		if err == nil {
			continue
		}
		if !errors.Is(err, document.ErrUnchanged) && ctx.Err() == nil {
			c.log.Warn("a queued change of replication could not be begun yet", "error", err)
		}
		if conc.Sleep(ctx, queuedEvery) != nil {
			return
		}
	}
}

// beginQueued gives the voters before this one their time, and then proposes the step that is due.
// The error is document.ErrUnchanged if this node can do nothing for now.
func (c *Catalog) beginQueued(ctx context.Context) error {
	alive := func(id ring.NodeID) bool { return id == c.self || c.env.Alive(id) }
	d := c.Document()
	voters := slices.DeleteFunc(d.Layout.Voters(), func(m ring.Member) bool { return !alive(m.ID) })
	rank := slices.IndexFunc(voters, func(m ring.Member) bool { return m.ID == c.self })
	if rank < 0 || !d.QueueDue(alive) {
		return document.ErrUnchanged
	}
	turn, cancel := context.WithTimeout(ctx, time.Duration(rank)*queuedTakeOver)
	defer cancel()
	if c.local.await(turn, func(d *document.Document) bool { return !d.QueueDue(alive) }) {
		return nil
	}
	if err := c.Proposer.Propose(ctx, func(d document.Document) (document.Document, error) { return d.BeginQueued(alive) }); err != nil {
		return err
	}
	c.reportQueued(d, c.Document())
	return nil
}

// reportQueued logs the steps that have begun, and the entries that were blocked, between two documents.
func (c *Catalog) reportQueued(before, after *document.Document) {
	for _, k := range after.Schema.Keyspaces {
		was := before.Schema.Keyspace(k.Name)
		switch {
		case was == nil || was.Queued == nil:
		case k.Replication.Next != nil:
			c.log.Info("a queued change of replication has begun a step", "keyspace", k.Name, "step", k.Replication.Next.String(), "to", k.Target().String())
		case k.Queued != nil && k.Queued.Blocked != was.Queued.Blocked:
			c.log.Warn("a queued change of replication is blocked", "keyspace", k.Name, "to", k.Target().String(), "why", k.Queued.Blocked)
		}
	}
}
