package catalog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/model/schema"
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
		return 0
	}
	return d.FeatureLevel()
}

// supportedLevel is the highest feature level that this node lets the cluster have.
func (c *Catalog) supportedLevel() schema.FeatureLevel {
	return min(cmp.Or(c.env.MaxFeatureLevel, schema.NewestFeatureLevel()), schema.NewestFeatureLevel())
}

// AwaitsUpgrade says why this node serves nothing, and what to do, if its cluster or the one that it
// is to join is below schema.OldestFeatureLevel. Otherwise it returns nil.
func (c *Catalog) AwaitsUpgrade() error {
	d, obstacle := c.Document(), c.obstacle.get()
	if d == nil {
		return c.Joiner.obstacle.get()
	}
	err := d.CheckLevel()
	if err != nil && obstacle != nil {
		return fmt.Errorf("%w; %v", err, obstacle)
	}
	return err
}

// lastError holds the outcome of the latest attempt, for other goroutines.
type lastError struct{ err atomic.Pointer[error] }

func (l *lastError) set(err error) { l.err.Store(&err) }

func (l *lastError) get() error {
	if err := l.err.Load(); err != nil {
		return *err
	}
	return nil
}

// runUpgrade raises the feature level until it is this binary's. Members are asked anew each
// time: until the level rises, any of them may be rolled back to an older release.
func (c *Catalog) runUpgrade(ctx context.Context) {
	select {
	case <-c.local.entered:
	case <-ctx.Done():
	}
	var (
		behind ring.NodeID
		logged time.Time
		err    error
	)
	for c.FeatureLevel() < c.supportedLevel() && conc.Sleep(ctx, upgradeEvery) == nil {
		behind, err = c.upgrade(ctx, behind)
		if err == nil {
			c.log.Info("feature level raised: releases that do not support it can no longer run in this cluster", "feature_level", c.FeatureLevel())
			continue
		}
		if ctx.Err() != nil || errors.Is(err, document.ErrUnchanged) {
			continue
		}
		c.obstacle.set(err)
		if time.Since(logged) < upgradeRemind {
			continue
		}
		logged = time.Now()
		if why := c.AwaitsUpgrade(); why != nil {
			c.log.Warn("waiting for all members to run this release", "why", why)
		} else {
			c.log.Info("new features are off until all members run this release", "feature_level", c.FeatureLevel(), "why", err)
		}
	}
}

// upgrade asks each member which level it supports, and proposes the lowest. It stops at the
// first member that holds the level back, and returns it. That one is asked first the next
// time, so waiting costs one call.
//
// It proposes no level below schema.OldestFeatureLevel. That would only close the way back.
func (c *Catalog) upgrade(ctx context.Context, first ring.NodeID) (behind ring.NodeID, err error) {
	current := c.FeatureLevel()
	target := c.supportedLevel()
	if current >= target {
		return first, document.ErrUnchanged // another member has just raised it
	}
	least := max(current+1, schema.OldestFeatureLevel)
	supporters := []ring.NodeID{c.self}
	for _, m := range c.Learner.others(first) {
		if !document.MustSupport(m) {
			continue
		}
		s, err := c.statusOf(ctx, m)
		if err != nil {
			return m.ID, silentMember(m, current, err)
		}
		c.Learner.enqueue(announcement{m.ID, s.Has}) // a node that waits has no gossip to tell it
		if document.LevelOf(s.Format) < least {
			return m.ID, fmt.Errorf("node %s at %s runs an older release", m.ID, m.Internode)
		}
		target = min(target, document.LevelOf(s.Format))
		supporters = append(supporters, m.ID)
	}
	rise := newProposal(0, func(d document.Document) (document.Document, error) {
		return d.RaiseFeatureLevel(target, supporters)
	})
	rise.raisesLevel = true
	return first, c.Proposer.count(c.Proposer.propose(ctx, rise))
}

// silentMember explains that the rise from a level waits for a member which did not respond.
func silentMember(m ring.Member, level schema.FeatureLevel, err error) error {
	remedy := "start it, or replace or remove it"
	if level < schema.OldestFeatureLevel {
		remedy += " while the others run the earlier release"
	}
	return fmt.Errorf("node %s at %s does not respond: %s (%w)", m.ID, m.Internode, remedy, err)
}
