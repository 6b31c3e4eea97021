package catalog

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/process/hlc"
)

// SetTable changes settings of a table, "keyspace.table". What a retention has
// retired stays so.
func (c *Catalog) SetTable(ctx context.Context, table string, change schema.Settings) error {
	keyspace, name, ok := strings.Cut(table, ".")
	if !ok || keyspace == "" || name == "" {
		return fmt.Errorf("catalog: table is %q: give keyspace.table", table)
	}
	return c.Proposer.Propose(ctx, func(doc document.Document) (document.Document, error) {
		next, changed, err := doc.Schema.WithSettings(keyspace, name, change)
		if err != nil {
			return doc, err
		}
		if !changed {
			return doc, document.ErrUnchanged
		}
		doc.Schema = next
		return doc, nil
	})
}

// AdvanceFloors retires the windows of all tables whose retention has passed at a
// time, which has to have passed by the clocks of most voters: else the error is a
// *document.ClockError. Only voters propose it; the others, and calls with nothing to do, return
// at once.
func (c *Catalog) AdvanceFloors(ctx context.Context, now time.Time) error {
	d := c.Document()
	if d == nil {
		return nil
	}
	if me, ok := d.Member(c.self); !ok || !me.Voter {
		return nil
	}
	if _, due := d.Schema.RaiseFloors(now); !due {
		return nil
	}
	return c.Proposer.proposeAt(ctx, hlc.FromTime(now), func(d document.Document) (document.Document, error) {
		next, due := d.Schema.RaiseFloors(now)
		if !due {
			return d, document.ErrUnchanged
		}
		d.Schema = next
		return d, nil
	})
}

// runReplaced takes orders to replace this node back: it is alive. They were given while it
// was down or cut off.
func (c *Catalog) runReplaced(ctx context.Context) {
	wait := backoff{}
	for {
		for d := c.Document(); d != nil && d.Replaces(c.self); d = c.Document() {
			err := c.cancelReplacement(ctx)
			if err == nil {
				c.metrics.takenBack.Inc()
				c.log.Warn("this node was marked for replacement, but is alive: the replacement is cancelled")
				break
			}
			c.log.Warn("this node is marked for replacement, and could not cancel that yet", "error", err)
			if !c.jitter.pause(ctx, &wait) {
				return
			}
		}
		if !c.local.await(ctx, func(d *document.Document) bool { return d.Replaces(c.self) }) {
			return
		}
		wait = backoff{}
	}
}

// cancelReplacement ends an order to replace this node.
func (c *Catalog) cancelReplacement(ctx context.Context) error {
	return c.Proposer.proposeUndated(ctx, func(d document.Document) (document.Document, error) {
		if !d.Replaces(c.self) {
			return d, document.ErrUnchanged
		}
		d.EndReplacing()
		return d, nil
	})
}

// runAddresses proposes this node's addresses if they differ from those in the document: it was
// restarted with others. It can be reached meanwhile, since it tells everybody that it meets.
//
// It does so once in each generation, because a later generation is adopted without votes and may
// lack what was agreed in an earlier one.
func (c *Catalog) runAddresses(ctx context.Context) {
	due := func(*document.Document) bool { return true }
	for c.local.await(ctx, due) {
		generation := c.Document().Generation
		c.agreeAddresses(ctx)
		due = func(d *document.Document) bool { return d.Generation > generation }
	}
}

// Moved returns nil unless this node runs at another internode address than the catalog has for it.
func (c *Catalog) Moved() *document.Moved {
	d := c.Document()
	if d == nil {
		return nil
	}
	me, ok := d.Member(c.self)
	if !ok || me.Internode == c.cfg.Addresses.Internode {
		return nil
	}
	return &document.Moved{From: me.Internode, To: c.cfg.Addresses.Internode}
}

// agreeAddresses repeats proposeAddresses until it succeeds or ctx ends.
func (c *Catalog) agreeAddresses(ctx context.Context) {
	wait := backoff{}
	for ctx.Err() == nil {
		err := c.proposeAddresses(ctx)
		if err == nil {
			return
		}
		log := c.log
		if moved := c.Moved(); moved != nil && errors.As(err, new(*document.NoMajorityError)) {
			log = log.With("advice", moved.Advice())
		}
		log.Warn("this node's new addresses are not agreed yet", "error", err)
		if !c.jitter.pause(ctx, &wait) {
			return
		}
	}
}

// proposeAddresses makes this node's addresses those in the document. An address
// belongs to the member that answers there, whoever else is recorded with it: that one
// has moved, or is down and cannot come back there. If nobody answers at all, the
// address has to be free.
func (c *Catalog) proposeAddresses(ctx context.Context) error {
	if me, ok := c.local.current().doc.Member(c.self); ok && me.Addresses == c.cfg.Addresses {
		return nil
	}
	silent := c.joins.checkAddress(ctx, c.member())
	if other := (*document.RefusedError)(nil); errors.As(silent, &other) {
		return silent
	}
	return c.Proposer.proposeUndated(ctx, func(d document.Document) (document.Document, error) {
		me, ok := d.Member(c.self)
		if !ok || me.Addresses == c.cfg.Addresses {
			return d, document.ErrUnchanged
		}
		if err := document.CheckFree(&d, c.member()); err != nil && silent != nil {
			return d, errors.Join(err, silent)
		}
		var err error
		d.Layout, err = d.Layout.WithAddresses(c.self, c.cfg.Addresses)
		return d, err
	})
}

// Invite lets nodes join that know a token.
func (c *Catalog) Invite(ctx context.Context, i document.Invitation, now time.Time) error {
	return c.Proposer.Propose(ctx, func(d document.Document) (document.Document, error) { return d.Invite(i, now) })
}

// RevokeInvitations ends all of them.
func (c *Catalog) RevokeInvitations(ctx context.Context) error {
	return c.Proposer.Propose(ctx, func(d document.Document) (document.Document, error) {
		d.Invitations = nil
		return d, nil
	})
}
