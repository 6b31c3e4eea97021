package node

import (
	"context"
	"errors"
	"time"

	"github.com/dunlindb/dunlin/antientropy"
	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/hinted"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/node/custody"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/query/survey"
	"github.com/dunlindb/dunlin/internal/replica/scrub"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/storage"
)

// openHealing builds what makes replicas equal again, one way or the other.
func (n *Node) openHealing() error {
	n.Healing.replica = n.replica
	store := n.engine.Hints()
	if err := errors.Join(n.openHints(store), n.openBatchLog(store)); err != nil {
		return err
	}
	n.custody = custody.New(custody.Env{
		Cluster: n.cluster, Hints: n.Healing.hints, Batches: n.batches, Store: n.engine.Hints,
		BeforePending: n.replica.Proposals.Before,
	})
	n.openScrub()
	return errors.Join(n.openAntiEntropy(), n.openSurvey())
}

// openAntiEntropy builds what makes replicas equal in the background.
func (n *Node) openAntiEntropy() error {
	if !n.cfg.AntiEntropy.Enabled {
		return nil
	}
	env := antientropy.Env{
		Self: n.catalog.Self(), Replica: n.replica, Leaves: n.replica.Leaves, Fence: n.replica.Fence, Purger: n.replica.Purger,
		Gaps: n.replica.Quarantine, Watermark: n.replica.Watermark, Sums: n.replica.Sums,
		WantedBaselines: n.replica.Sums.WantedBaselines,
		ReceivePacks:    func(v *schema.View) (antientropy.Reception, error) { return n.replica.ReceivePacks(v) },
		Engine:          n.engine, Clock: n.clock,
		Call: n.transport.ControlTo, Alive: n.peers.Alive, OnCorrupt: n.replica.Quarantine.Note, Outdated: n.replica.CountOutdated,
		Pace: n.pace, Hints: n.custody, Abstains: n.replica.Abstentions.Until, LostLog: n.replica.Abstentions.LostLog, RecordLoss: n.recordLostRows,
		Logger: n.log, Registerer: n.env.Registry,
	}
	var err error
	n.Healing.antientropy, err = antientropy.New(n.cfg.antientropy(), env)
	return err
}

// openScrub builds what reads everything again, slowly.
func (n *Node) openScrub() {
	n.Healing.scrub = scrub.New(n.cfg.scrub(), scrub.Env{
		Engine: n.engine, Report: n.replica.Quarantine.Note, Bytes: n.rowBytes, Registerer: n.env.Registry,
	})
}

// openSurvey builds what asks all members about streams.
func (n *Node) openSurvey() (err error) {
	n.survey, err = survey.New(survey.Env{
		Panics:  n.panics,
		Cluster: n.cluster, Store: n.replica.Eraser, Names: n.replica.Eraser,
		Writes: n.replica.Writes, Reads: n.metrics.reads, Largest: n.replica.Largest,
		Wipe: wipeOf(n.engine, n.sortSpace), Horizon: n.Healing.Horizon, Blocked: n.purgeBlocked,
		WindowSizes: n.engine.Estimator.WindowSizes, Disk: n.disk, Synopses: n.engine.Sealed.BackfillSynopses, Undelivered: n.custody.UndeliveredUntil,
		Events: n.replica.Eraser,
		Timestamps: &survey.Timestamps{
			Clock:   func() hlc.Timestamp { return n.coordinator.Clock() }, // which is built later
			MaxSkew: n.cfg.Clock.MaxSkew,
			Newest: func(ctx context.Context, q storage.NewestRequest) (storage.NewestWrite, error) {
				return q.Run(ctx, n.engine)
			},
		},
		Alone: &survey.Alone{DropHidden: n.replica.Eraser.DropHidden, Lag: n.cfg.AntiEntropy.PurgeLag, Now: n.clock.Physical},
	})
	return err
}

// purgeBlocked lists whom the horizon waits for.
func (n *Node) purgeBlocked() (all []survey.Waiting) {
	if n.Healing.antientropy == nil {
		return []survey.Waiting{{Node: n.Self(), Why: "has anti-entropy turned off, so tombstones are never removed"}}
	}
	for _, b := range n.Healing.antientropy.Status().Purge.Blockers {
		all = append(all, survey.Waiting{Node: b.Node, Why: b.Why})
	}
	if why := n.fitness.ExplainDelay(); why != "" {
		all = append(all, survey.Waiting{Node: n.Self(), Why: why})
	}
	return all
}

// Top lists the heaviest partitions of a table, or of all tables if its name is empty.
func (n *Node) Top(ctx context.Context, table string, by survey.Measure, most int) (client.Top, error) {
	return n.survey.Top(ctx, table, by, most)
}

// openHints finds what is kept for replicas that missed writes.
func (n *Node) openHints(store *storage.Hints) (err error) {
	if !n.cfg.Hints.Enabled {
		return nil
	}
	n.Healing.hints, err = hinted.New(n.cfg.hints(), hinted.Env{
		Hints: store, Self: n.catalog.Self(), View: n.catalog.View, Alive: n.peers.Alive,
		Apply: func(to ring.NodeID, g *wire.Group, deadline time.Time, sink wire.Sink, tag uint32) {
			n.transport.Apply(to, g, deadline, sink, tag)
		},
		AppendAgain: func(ctx context.Context, groups []wire.Group) error { return n.coordinator.AppendAgain(ctx, groups) },
		OnDrop:      n.Healing.onDroppedHints, Physical: n.wall.Now, Logger: n.log, Registerer: n.diskRegisterer(),
	})
	return err
}
