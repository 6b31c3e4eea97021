package catalog

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring"
)

// publishMax is how long a schema change waits for the other nodes once it is decided.
const publishMax = time.Second

// Define has a change of the schema decided, together with others that wait. It returns when all
// nodes that are alive have adopted that, or after publishMax.
//
// A change that fails or finds nothing to do has seen all that was decided before the call, so
// that needs a majority too. Another replication of a keyspace is only begun or queued: rows move
// afterwards. What cannot be queued waits for the topology change in progress, and if ctx ends
// first the error is ring.ErrChanging.
func (c *Catalog) Define(ctx context.Context, change schema.Change) (changed bool, err error) {
	return c.Enact(ctx, func(d document.Document) (document.Document, error) { return d.Define(change) })
}

// Enact is Define for any change that Propose takes.
func (c *Catalog) Enact(ctx context.Context, change func(document.Document) (document.Document, error)) (changed bool, err error) {
	ctx, cancel := withDefaultTimeout(ctx, proposeTimeout)
	defer cancel()
	p := newProposal(0, func(d document.Document) (document.Document, error) {
		next, err := change(d)
		if err == nil && c.cfg.CannotMoveRows && d.Layout.Change == nil && next.Layout.Change != nil {
			err = document.Conflictf("moving data to other replicas needs anti-entropy: set antientropy.enabled to true on all nodes")
		}
		if err != nil {
			return d, &declinedError{err}
		}
		return next, nil
	})
	err = c.proposeOnNewest(ctx, p)
	for errors.Is(err, ring.ErrChanging) && c.local.awaitStableLayout(ctx) {
		err = c.proposeOnNewest(ctx, p)
	}
	changed = err == nil || errors.Is(err, errApplied)
	if err := c.Proposer.count(err); err != nil {
		return false, err
	}
	c.publish(ctx)
	return changed, nil
}

// declinedError is the error of a change itself, which nobody has voted on.
type declinedError struct{ error }

// proposeOnNewest is propose for a change that is tried again on the newest version if it declines.
func (c *Catalog) proposeOnNewest(ctx context.Context, p *proposal) error {
	var declined *declinedError
	before := c.local.current()
	if err := c.Proposer.propose(ctx, p); !errors.As(err, &declined) {
		return err
	}
	if err := c.AwaitNewest(ctx); err != nil {
		return err
	}
	if c.local.current() != before {
		if err := c.Proposer.propose(ctx, p); !errors.As(err, &declined) {
			return err
		}
	}
	return declined.error
}

// publish has all nodes that are alive adopt what this one has. Who is too slow for that finds
// out by Refresh.
func (c *Catalog) publish(ctx context.Context) {
	ctx, cancel := publishContext(ctx)
	defer cancel()
	err := c.publishing.do(ctx, func() error {
		c.Learner.announceTo(ctx, slices.DeleteFunc(c.Learner.others(ring.NodeID{}), func(m ring.Member) bool { return !c.env.Alive(m.ID) }), nil)
		return ctx.Err()
	})
	if err != nil {
		c.log.Debug("schema change acknowledged before all nodes have applied it", "catalog_version", c.Version(), "error", err)
	}
}

// publishContext limits the wait for other nodes to a third of the time that is left: of its two
// seconds, the Java driver needs more than one to read the schema afterwards.
func publishContext(ctx context.Context) (context.Context, context.CancelFunc) {
	wait := publishMax
	if deadline, ok := ctx.Deadline(); ok {
		wait = min(wait, time.Until(deadline)/3)
	}
	return context.WithTimeout(ctx, wait)
}
