package catalog

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/google/uuid"

	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/ring"
)

// Found makes a new cluster with this node as its only member. first adds to its document;
// it may be nil. If the node is a member already nothing happens, and founded is false.
//
// The nodes at seeds have to answer, and to be in no cluster: if one is, this node joins it.
// Two nodes that know of each other never both found one: each tells the other what it is at.
func (c *Catalog) Found(ctx context.Context, seeds []string, first func(document.Document) (document.Document, error)) (founded bool, err error) {
	if d := c.local.lastDocument(); d != nil {
		c.log.Info("this node is already a member of a cluster: bootstrap is ignored", "cluster", d.Name, "id", d.Cluster)
		return false, nil
	}
	if !c.founding.CompareAndSwap(false, true) {
		return false, document.Conflictf("this node is already bootstrapping a cluster")
	}
	defer c.founding.Store(false)
	for _, seed := range seeds {
		err := c.joinAt(ctx, seed, c.joinRequest())
		switch kind := wire.RefusalKind(err); {
		case err == nil:
			return false, nil
		case errors.Is(err, errSelf), kind == kindMember:
		case kind == kindFounding:
			return false, document.Conflictf("the node at %s is bootstrapping a cluster: bootstrap only one node, and let the others join it", seed)
		case kind != "":
			return false, document.Conflictf("the node at %s already belongs to a cluster, which refuses this node: %s", seed, said(err))
		default:
			return false, document.Conflictf("the node at %s does not respond, and may belong to a cluster: start it, or remove it from the join setting (%v)", seed, err)
		}
	}
	return c.found(ctx, first)
}

func (c *Catalog) found(ctx context.Context, first func(document.Document) (document.Document, error)) (founded bool, err error) {
	d := &document.Document{
		Format: document.FormatOf(c.supportedLevel()), Name: c.cfg.Name, Version: schema.Version{Number: 1},
		Settings: document.Settings{ReplicationFactor: c.cfg.ReplicationFactor},
		Layout:   ring.Bootstrap(c.member(), 1),
		Schema:   schema.Builtin(c.cfg.ReplicationFactor, c.member().Datacenter),
	}
	if first != nil {
		if *d, err = first(*d); err != nil {
			return false, err
		}
	}
	d.Format = d.OldestFormat()
	for _, id := range []*uuid.UUID{&d.Cluster, &d.Proposal} {
		if *id, err = uuid.NewRandomFromReader(c.env.Entropy); err != nil {
			return false, fmt.Errorf("catalog: generate the cluster's ids: %w", err)
		}
	}
	if d.GossipKey, err = newGossipKey(c.env.Entropy); err != nil {
		return false, err
	}
	e, err := document.Encode(d, nil)
	if err != nil {
		return false, err
	}
	if err := c.Learner.adopt(ctx, e.Bundle(nil, 0), ""); err != nil {
		return false, err
	}
	c.log.Info("new cluster", "name", d.Name, "id", d.Cluster, "replication_factor", c.cfg.ReplicationFactor)
	return true, nil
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
