package catalog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/conc"
	"github.com/dunlindb/dunlin/ring"
)

const (
	upgradeEvery  = time.Second // members are asked for their versions, until all run this one
	upgradeRemind = time.Minute // the log says who is waited for
)

// FeatureLevel is the cluster's feature level as far as this node knows. It never falls.
func (c *Catalog) FeatureLevel() schema.FeatureLevel {
	d := c.Document()
	if d == nil {
		return schema.FeatureBase
	}
	return d.FeatureLevel()
}

// Upgraded reports whether all members run a version that has CQL. Until then nothing may be
// written or asked that the version before does not understand. Once true, it stays so.
func (c *Catalog) Upgraded() bool { return c.FeatureLevel() >= schema.FeatureCQL }

// supportedLevel is the highest feature level that this node lets the cluster have.
func (c *Catalog) supportedLevel() schema.FeatureLevel {
	return min(cmp.Or(c.env.MaxFeatureLevel, schema.NewestFeatureLevel()), schema.NewestFeatureLevel())
}

// runUpgrade raises the feature level until it is this binary's. Members are asked anew each
// time: until the level rises, any of them may be rolled back to an older release.
func (c *Catalog) runUpgrade(ctx context.Context) {
	select {
	case <-c.entered:
	case <-ctx.Done():
	}
	var (
		behind ring.NodeID
		logged time.Time
		err    error
	)
	for c.FeatureLevel() < c.supportedLevel() && conc.Sleep(ctx, upgradeEvery) == nil {
		behind, err = c.upgrade(ctx, behind)
		switch {
		case err == nil:
			c.log.Info("feature level raised: releases that do not support it can no longer run in this cluster", "feature_level", c.FeatureLevel())
		case ctx.Err() == nil && !errors.Is(err, document.ErrUnchanged) && time.Since(logged) >= upgradeRemind:
			logged = time.Now()
			c.log.Info("new features are off until all members run this release", "feature_level", c.FeatureLevel(), "why", err)
		}
	}
}

// upgrade asks each member which level it supports, and proposes the lowest. It stops at the
// first member that holds the level back, and returns it. That one is asked first the next
// time, so waiting costs one call.
func (c *Catalog) upgrade(ctx context.Context, first ring.NodeID) (behind ring.NodeID, err error) {
	current := c.FeatureLevel()
	target := c.supportedLevel()
	if current >= target {
		return first, document.ErrUnchanged // another member has just raised it
	}
	var supporters []ring.NodeID
	me, _ := c.Document().Member(c.self)
	for _, m := range append(c.others(first), me) {
		s, err := c.standingOf(ctx, m)
		switch {
		case wire.RefusalKind(err) == kindInvalid, err == nil && document.LevelOf(s.Format) <= current:
			return m.ID, fmt.Errorf("node %s at %s runs an older release", m.ID, m.Internode)
		case err != nil:
			return m.ID, err
		case s.CQL != m.CQL: // drivers would not find it
			return m.ID, fmt.Errorf("the catalog does not have the CQL address of node %s yet", m.ID)
		}
		target = min(target, document.LevelOf(s.Format))
		supporters = append(supporters, m.ID)
	}
	return first, c.Propose(ctx, func(d document.Document) (document.Document, error) {
		return d.RaiseFeatureLevel(target, supporters)
	})
}
