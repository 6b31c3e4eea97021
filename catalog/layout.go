package catalog

import (
	"context"

	"github.com/dunlindb/dunlin/catalog/document"
	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/hlc"
	"github.com/dunlindb/dunlin/ring"
)

// Change begins a change of the layout that somebody asks for, or finds that it was begun
// or is done. alive tells whether a member is.
func (c *Catalog) Change(ctx context.Context, r *client.ChangeRequest, alive func(ring.NodeID) bool) error {
	return c.Propose(ctx, func(d document.Document) (document.Document, error) { return d.Begin(r, alive) })
}

// Advance takes a change on to its next phase, from the one it is in as far as the
// caller knows. fence is that of ring.Change.
func (c *Catalog) Advance(ctx context.Context, change uint64, from ring.Phase, fence hlc.Timestamp) error {
	return c.Propose(ctx, func(d document.Document) (document.Document, error) {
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
	return c.Propose(ctx, func(d document.Document) (document.Document, error) {
		if d.Number != from {
			return d, document.ErrUnchanged
		}
		return d, nil
	})
}

// Abort drops a change, if it is still on its way.
func (c *Catalog) Abort(ctx context.Context, change uint64) error {
	return c.Propose(ctx, func(d document.Document) (document.Document, error) {
		if now := d.Layout.Change; now == nil || now.ID != change {
			return d, document.ErrUnchanged
		}
		return d.Abort()
	})
}

// AbortAny drops the change on its way, or what Replace prepared if there is none. It
// returns what it dropped: its kind, empty if there was nothing, and its id, 0 if it was
// only prepared.
func (c *Catalog) AbortAny(ctx context.Context) (kind string, id uint64, err error) {
	err = c.Propose(ctx, func(d document.Document) (document.Document, error) {
		now := d.Layout.Change
		switch {
		case now != nil:
			kind, id = now.Kind, now.ID
			return d.Abort()
		case d.Replacing != nil:
			kind, id = client.KindReplace, 0
			d.EndReplacing()
			return d, nil
		}
		return d, document.ErrUnchanged // an earlier try may have been decided: what it dropped is returned
	})
	return kind, id, err
}
