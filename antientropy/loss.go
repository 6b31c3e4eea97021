package antientropy

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/storage"
)

// This file decides when unreadable blocks are dropped, and what is lost with them.

// witness is what other replicas say of damaged keys.
type witness int

const (
	witnessed  witness = iota // another replica has just read the keys, or this node does not hold them
	allDamaged                // every other replica is up, and is damaged among the keys too
	noReplica                 // this node is their only replica
	undecided                 // a replica that may have them does not respond
)

// These count passes, which are Config.Rebuild apart.
const (
	// stalematePasses is how long all replicas must be damaged in one place, before they stop waiting
	// for each other. Mostly one of them is about to be whole.
	stalematePasses = 10
	// rereadPasses is how often blocks are read again that cannot be dropped. Each failed read is logged.
	rereadPasses = 30
)

// drop removes unreadable blocks once other replicas have read all keys that are in doubt. What only
// this replica had is lost.
//
// Doubt is wider than damage, so all replicas may doubt a key that each of them can read. None would
// ever be a witness then. So they drop their blocks without one, and exchange the rest. fill finds out
// whether that has brought anything back.
func (p *pass) drop(ctx context.Context, g storage.Gap) error {
	parts, err := p.a.env.Leaves.Parts(ctx, g)
	if err != nil {
		return err
	}
	if g.Damage != nil && g.Damage.Unreadable && !p.accept && !p.isSoleReplica(parts) {
		return p.dropUnreadable(ctx, g, parts)
	}
	progress := p.progressOf(g)
	seen := p.witnesses(ctx, parts, progress)
	if !seen[allDamaged] || seen[undecided] {
		progress.refused = time.Now()
	}
	stalemate := time.Since(progress.refused) >= stalematePasses*p.a.cfg.Rebuild
	switch {
	case seen[noReplica] && !p.accept:
		if !p.a.Lost(g) {
			p.a.env.Logger.Error(`this node is the only replica of damaged rows: reads of the rows in doubt fail `+
				`until "dunlin repair accept-loss" gives them up`, "ranges", g.Ranges, "error", g.Reason)
		}
		p.lost[g.ID] = true
		return p.reread(ctx, g, progress)
	case seen[noReplica] && seen[undecided]:
		p.lost[g.ID] = true
		return nil
	case seen[undecided], seen[allDamaged] && !stalemate && !p.accept:
		return p.reread(ctx, g, progress)
	}
	if (seen[allDamaged] || seen[noReplica]) && !p.mayGiveUp(ctx, g) {
		return nil
	}
	g.Unwitnessed = g.Unwitnessed || seen[allDamaged]
	dropped, err := p.a.env.Gaps.Drop(ctx, g)
	if dropped && seen[allDamaged] {
		p.a.env.Logger.Error("all replicas are damaged among the same keys, and exchange what they can read: "+
			"a row that was damaged on all of them is lost", "ranges", g.Ranges, "error", g.Reason)
		p.a.atRisk.Add(int64(len(g.Ranges)))
		p.a.metrics.atRisk.Add(float64(len(g.Ranges)))
	}
	if dropped && seen[noReplica] {
		p.reportLoss(g)
	}
	return err
}

// witnesses asks about the parts of a gap, up to the first that is undecided. The next pass begins
// with that part, so that waiting for a replica does not have the others read again and again.
func (p *pass) witnesses(ctx context.Context, parts []storage.Gap, progress *gapProgress) (seen [undecided + 1]bool) {
	seen[noReplica] = p.isSoleReplica(parts)
	if seen[noReplica] && !p.accept {
		return seen
	}
	first := progress.blocked
	for i := 0; i < len(parts) && !seen[undecided]; i++ {
		progress.blocked = (first + i) % len(parts)
		part := parts[progress.blocked]
		seen[p.witness(ctx, part, p.others(p.view, part.Leaf))] = true
	}
	return seen
}

// isSoleReplica reports whether some part has no other replica.
func (p *pass) isSoleReplica(parts []storage.Gap) bool {
	return slices.ContainsFunc(parts, func(part storage.Gap) bool {
		return p.holds(p.view, part.Leaf) && len(p.others(p.view, part.Leaf)) == 0
	})
}

// ask has a part read by the others that are up, until enough of them have. It counts those, and the
// replicas that are damaged among the part's keys. A damaged log counts as such damage: its doubt lasts
// until this node has verified the range, so the two would otherwise wait for each other.
func (p *pass) ask(ctx context.Context, part storage.Gap, others []ring.NodeID, enough int) (shown, damaged int) {
	for _, id := range others {
		if shown == enough || !p.a.env.Alive(id) {
			continue
		}
		err := p.peers.show(ctx, p.view, id, part)
		if err == nil {
			shown++
			continue
		}
		p.a.env.Logger.Debug("a replica cannot supply the damaged keys", "node", id, "range", part.Leaf.Range, "error", err)
		switch reasonOf(err) {
		case reasonPartly, reasonCorrupt, reasonLostLog:
			damaged++
		}
	}
	return shown, damaged
}

// witness has a part read by the first of the others that can.
func (p *pass) witness(ctx context.Context, part storage.Gap, others []ring.NodeID) witness {
	switch shown, damaged := p.ask(ctx, part, others, 1); {
	case shown > 0:
		return witnessed
	case len(others) == 0:
		return witnessed // witnesses has dealt with a sole replica
	case damaged == len(others):
		return allDamaged
	}
	return undecided
}

// reread now and then reads blocks again that cannot be dropped. The error may have passed.
func (p *pass) reread(ctx context.Context, g storage.Gap, progress *gapProgress) error {
	if g.Stage != storage.Damaged || time.Since(progress.read) < rereadPasses*p.a.cfg.Rebuild {
		return nil
	}
	progress.read = time.Now()
	return p.a.env.Gaps.Locate(ctx, g)
}

// noteRecovered hears that a peer had a row of a gap that was missing here. It is called during a pass.
func (r *rebuild) noteRecovered(g storage.Gap) {
	if g.Unwitnessed {
		r.recovered[g.Since.UnixNano()] = true
	}
}

func (r *rebuild) reportLoss(g storage.Gap) {
	r.a.env.Logger.Error("damaged data is lost: no remaining replica has a copy", "ranges", g.Ranges, "since", g.Since, "error", g.Reason)
	r.a.lost.Add(int64(len(g.Ranges)))
	r.a.metrics.lost.Add(float64(len(g.Ranges)))
}

// mayGiveUp has the loss of a gap's rows recorded, and reports whether that has succeeded. The record
// comes first, so that no backup can lack the rows and pass for complete, even after a crash.
func (p *pass) mayGiveUp(ctx context.Context, g storage.Gap) bool {
	progress := p.progressOf(g)
	if progress.lossRecorded || p.a.env.RecordLoss == nil {
		return true
	}
	if !p.triedRecord {
		p.triedRecord = true
		p.recordErr = p.a.env.RecordLoss(ctx)
	}
	progress.lossRecorded = p.recordErr == nil
	if !progress.lossRecorded && p.a.Lost(g) {
		p.lost[g.ID] = true
	}
	return progress.lossRecorded
}

// Lost reports whether no replica can fill a gap, so that it waits for AcceptLoss.
func (a *AntiEntropy) Lost(g storage.Gap) bool { return (*a.rebuild.lost.Load())[g.ID] }

var errReplicasNeeded = errors.New("the damaged blocks also have rows that other replicas can restore, and these do not respond: " +
	"start or remove the nodes that are down, and accept the loss again")

// AcceptLoss gives up the damaged rows that no replica can read, and ends the doubt about the rows
// around them. Rows that the damaged blocks had deleted or overwritten may then reappear.
func (a *AntiEntropy) AcceptLoss(ctx context.Context) error { return a.rebuild.acceptLoss(ctx) }

func (r *rebuild) acceptLoss(ctx context.Context) error {
	// Each pass takes a gap one stage on, and it may only just have been met.
	for stage := storage.Met; stage >= storage.Dropped; stage-- {
		if err := r.run(ctx, true); err != nil {
			return err
		}
	}
	if len(*r.lost.Load()) > 0 {
		return errReplicasNeeded
	}
	return ctx.Err()
}
