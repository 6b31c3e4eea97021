package catalog

import (
	"context"
	"sync/atomic"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/ring"
)

// Change begins a change of the layout that somebody asks for, or finds that it was begun
// or is done. alive tells whether a member is.
func (c *Catalog) Change(ctx context.Context, r *client.ChangeRequest, alive func(ring.NodeID) bool) error {
	if r.Kind == client.KindReplace || r.Kind == client.KindRemove {
		// One version cannot both end a change and announce another.
		err := c.Proposer.Propose(ctx, func(d document.Document) (document.Document, error) { return d.MakeWay(r, alive) })
		if err != nil {
			return err
		}
	}
	return c.Proposer.Propose(ctx, func(d document.Document) (document.Document, error) { return d.Begin(r, alive) })
}

// Advance takes a change on to its next phase, from the one it is in as far as the
// caller knows. fence is that of ring.Change.
func (c *Catalog) Advance(ctx context.Context, change uint64, from ring.Phase, fence hlc.Timestamp) error {
	return c.Proposer.Propose(ctx, func(d document.Document) (document.Document, error) {
		if now := d.Layout.Change; now == nil || now.ID != change || now.Phase != from {
			return d, document.ErrUnchanged
		}
		return d.Advance(fence)
	})
}

// Confirm has a version decided that changes nothing, unless one that was decided
// already comes to light.
func (c *Catalog) Confirm(ctx context.Context) error {
	from := c.Version()
	return c.Proposer.Propose(ctx, func(d document.Document) (document.Document, error) {
		if d.Number != from {
			return d, document.ErrUnchanged
		}
		return d, nil
	})
}

// Abort drops a change, if it is still on its way.
func (c *Catalog) Abort(ctx context.Context, change uint64) error {
	return c.Proposer.Propose(ctx, func(d document.Document) (document.Document, error) {
		if now := d.Layout.Change; now == nil || now.ID != change {
			return d, document.ErrUnchanged
		}
		return d.Abort()
	})
}

// AbortPending drops what document.Document.AbortPending drops, and returns that.
func (c *Catalog) AbortPending(ctx context.Context) (client.Aborted, error) {
	var dropped atomic.Pointer[client.Aborted] // another proposal of this node may call the change
	dropped.Store(&client.Aborted{})
	err := c.Proposer.Propose(ctx, func(d document.Document) (document.Document, error) {
		next, aborted, err := d.AbortPending()
		if err == nil { // else an earlier try may have been decided: what it dropped is returned
			dropped.Store(&aborted)
		}
		return next, err
	})
	aborted := *dropped.Load()
	aborted.Aborted = err == nil && aborted.Kind != ""
	return aborted, err
}

// ClearRecoveryLoss removes the record of the ranges that recoveries have lost, and counts them.
func (c *Catalog) ClearRecoveryLoss(ctx context.Context) (ranges int, err error) {
	err = c.Proposer.Propose(ctx, func(d document.Document) (document.Document, error) {
		if d.RecoveryLoss == nil {
			return d, document.ErrUnchanged
		}
		ranges = d.RecoveryLoss.Ranges.Len()
		d.RecoveryLoss = nil
		return d, nil
	})
	return ranges, err
}
