package soak

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/dunlindb/dunlin/client/nodehttp"
	"github.com/dunlindb/dunlin/internal/frontend/admin"
)

// The other replicas hide a disk that loses synced writes from all reads. So the run asks the members,
// each of which learns of such a loss from its peers (ADR 98).

// askMembers returns the members that have reported to any admin port.
func (r *run) askMembers(ctx context.Context) (members []admin.Member, err error) {
	ctx, cancel := context.WithTimeout(ctx, adminTimeout)
	defer cancel()
	statuses := make([]admin.Status, len(r.cfg.Admins))
	failures := make([]error, len(r.cfg.Admins))
	var asking sync.WaitGroup
	for i, port := range r.cfg.Admins {
		asking.Go(func() { statuses[i], failures[i] = nodehttp.Decode[admin.Status](port.ClusterStatus(ctx)) })
	}
	asking.Wait()
	if !slices.Contains(failures, nil) {
		return nil, explainFailures(failures)
	}
	seen := map[string]bool{}
	for _, status := range statuses {
		for _, m := range status.Members {
			if m.Ready != nil && !seen[m.ID] {
				seen[m.ID] = true
				members = append(members, m)
			}
		}
	}
	return members, nil
}

// judgeDisks records the losses since the run's start that the ledger does not have yet.
func (r *run) judgeDisks(members []admin.Member) {
	for _, m := range members {
		var lost admin.LostSyncedWrites
		if m.LostSyncedWrites != nil {
			lost = *m.LostSyncedWrites
		}
		var fresh int64
		r.update(func(l *ledger) {
			before, isKnown := l.LostSyncs[m.ID]
			// The time decides only at the first sight of a member, since a power cut may upset its clock.
			if isKnown || lost.AgeSeconds < time.Since(r.plan.Start).Seconds() {
				fresh = lost.Count - before
			}
			l.LostSyncs[m.ID] = lost.Count
		})
		if fresh > 0 {
			r.found(checkDisks, unsynced, fresh, fmt.Sprintf("node %.36s at %.100s came back without synced writes that it had acknowledged", m.ID, m.Internode))
		}
	}
}

// watchDisks notes a loss before its node can be replaced.
func (r *run) watchDisks(ctx context.Context) error {
	step := func() error {
		members, _ := r.askMembers(ctx) // the final check insists
		r.judgeDisks(members)
		return nil
	}
	_ = step()
	return every(ctx, refreshPause, step)
}

func (r *run) verifyDisks(ctx context.Context) error {
	var members []admin.Member
	err := r.patiently(ctx, func() (err error) {
		members, err = r.askMembers(ctx)
		return err
	})
	if err != nil {
		return fmt.Errorf("check the disks: %w", err)
	}
	r.judgeDisks(members)
	c := r.cluster.Load()
	switch {
	case c.members == 1:
		r.unchecked = "The disk was not checked by itself: only a peer can tell that a node has lost synced writes."
	case len(members) < c.members:
		r.unchecked = fmt.Sprintf("Only %d of %d members have responded, so the disks were not checked. A node that refuses to start after a power cut has lost synced writes.", len(members), c.members)
	default:
		r.countChecked(checkDisks, int64(len(members)))
		r.completed = append(r.completed, checkDisks)
	}
	return nil
}
