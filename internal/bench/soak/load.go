package soak

import (
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/dunlindb/dunlin/internal/input/units"
)

const (
	checkpointPause = time.Second
	refreshPause    = 15 * time.Second
	// lastBatchGrace is how long after the planned end the writers may still catch up.
	lastBatchGrace = 5 * time.Second

	// An event's bytes on one replica, roughly.
	sealedBytes   = 50
	unsealedBytes = 300
)

// prepare says what the load will do, and brings the ledger and the group up to date.
func (r *run) prepare(ctx context.Context) error {
	r.introduce()
	if err := r.guardSizeLimit(ctx); err != nil {
		return err
	}
	if !r.ledger.Watermark.IsZero() {
		if err := r.refuseOutdatedLedger(ctx, r.plan.ReadLevel); err != nil {
			return err
		}
		if err := r.findAcknowledged(ctx, r.plan.ReadLevel); err != nil {
			return err
		}
		return r.rewindGroup(ctx)
	}
	// The ledger comes first, so that a cleanup can find the group.
	if err := r.save(); err != nil {
		return err
	}
	return r.createGroup(ctx)
}

func (r *run) introduce() {
	p, c, log := &r.plan, r.cluster.Load(), r.cfg.Log
	events := p.events() - r.ledger.acknowledged()
	replicas := c.replication.total()
	log.Printf("This run will store about %s: %d events, %s, %d bytes each (%d until they are sealed).",
		units.Bytes(uint64(events)*uint64(replicas)*sealedBytes), events, units.Count(replicas, "replica", "replicas"), sealedBytes, unsealedBytes)
	log.Printf("%d events/s for %s at w=%s, r=%s. Streams %s*, bucket and group %s.",
		p.Rate, units.FormatDuration(p.Duration), p.WriteLevel, p.ReadLevel, p.prefix(), p.name())
	if r.ledger.Elapsed > 0 {
		log.Printf("Going on with %s after %s.", r.cfg.Ledger, r.ledger.Elapsed.Round(time.Second))
	}
	if len(r.cfg.Nodes) == 1 && c.members > 1 {
		log.Printf("The cluster has %d members, but the load has one address, and stalls if that fails. Give all nodes in --node.", c.members)
	}
	for _, caveat := range r.promises.caveats() {
		log.Print(caveat)
	}
}

// load runs until the planned end, or until ctx ends or a part of the load fails for good.
func (r *run) load(ctx context.Context) error {
	l := r.ledger
	l.Writing = true
	l.Consuming = true
	if err := r.save(); err != nil {
		return err
	}
	r.origin = time.Now().Add(-l.Elapsed)
	samples := make(chan int64, sampleReaders)
	err := r.guard.Run(ctx, func(ctx context.Context) error {
		return alongside(ctx,
			func(ctx context.Context) error { return r.appendEvents(ctx, samples) },
			func(ctx context.Context) error { return r.readSamples(ctx, samples) },
			r.writeKeys, r.raiseCounter, r.followCounts, r.consume, r.followWatermark,
			r.watchCluster, r.watchDisks, r.keepCheckpoints, r.progress(r.loadProgress()),
		)
	})
	r.origin = time.Time{}
	l.Writing = false
	l.Consuming = false
	l.Finished = err == nil
	if l.Finished {
		l.Elapsed = max(l.Elapsed, r.plan.Duration)
	}
	if err != nil {
		err = fmt.Errorf("the load ended early: %w", err)
	}
	return errors.Join(err, r.save())
}

func (r *run) keepCheckpoints(ctx context.Context) error {
	defer r.recordTime()
	return every(ctx, checkpointPause, func() error {
		r.recordTime()
		return r.save()
	})
}

// recordTime brings the length of the load, and of each present outage, up to now.
func (r *run) recordTime() {
	r.update(func(l *ledger) {
		l.Elapsed = time.Since(r.origin)
		if now := time.Now(); now.After(r.handover) {
			l.Services[deliveries.name].setWaiting(l.undelivered(), now)
		}
	})
	for _, s := range services {
		r.announce(func(l *ledger) string { return l.extendOutage(s, time.Now()) })
	}
}

// watchCluster notes cutoffs before they can move back.
func (r *run) watchCluster(ctx context.Context) error {
	return every(ctx, refreshPause, func() error { return r.refresh(ctx, forever) })
}

func (r *run) loadProgress() func(*ledger) string {
	before, at := r.ledger.acknowledged(), time.Now()
	return func(l *ledger) string {
		events := l.acknowledged()
		rate := float64(events-before) / time.Since(at).Seconds()
		before, at = events, time.Now()
		return fmt.Sprintf("%s of %s: %d events, %.0f/s, group behind by %d, %s", time.Since(r.origin).Round(time.Second),
			units.FormatDuration(r.plan.Duration), events, rate, l.undelivered(), units.Count(l.defects(), "defect", "defects"))
	}
}

// inParallel calls work for 0 to n − 1, with a limit of concurrent calls. The first error ends all calls.
func inParallel(ctx context.Context, n, limit int64, work func(context.Context, int64) error) error {
	calls, running := errgroup.WithContext(ctx)
	calls.SetLimit(int(limit))
	for i := int64(0); i < n && running.Err() == nil; i++ {
		calls.Go(func() error { return work(running, i) })
	}
	if err := calls.Wait(); err != nil {
		return err
	}
	return ctx.Err()
}
