package coordinator

import (
	"context"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/ring"
)

// repairPatience is how long a first attempt waits for a small repair before it looks for other
// replicas. It is far above the sync of a busy, healthy disk.
const repairPatience = 250 * time.Millisecond

// await waits until a quorum is equal, or until another attempt has better prospects. size is that of
// all groups. sick.go has the rules.
func (p *repair) await(ctx context.Context, size int) error {
	defer p.trace()
	ticker := time.NewTicker(p.patience(size))
	defer ticker.Stop()
	for {
		select {
		case <-p.decided:
			return p.err(false)
		case <-ctx.Done():
			return p.err(false)
		case <-ticker.C:
		}
		silent := p.silent()
		hanging := p.judgeSilence(silent)
		if hanging || p.canSpare(silent) {
			return p.err(true)
		}
	}
}

// patience grows with the size of the repair. It also grows with each attempt, so that a cluster in
// which all disks are slow gets few repeated repairs.
func (p *repair) patience(size int) time.Duration {
	patience := repairPatience * time.Duration(1+p.attempt+size/pieceBytes)
	return max(min(patience, time.Until(p.deadline)/4), time.Millisecond)
}

// silent returns the replicas that still owe a response, each once for each of its replica sets.
func (p *repair) silent() (targets []repairTarget) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for i := range p.groups {
		g := &p.groups[i]
		if !g.heard && !slices.Contains(targets, g.to) {
			targets = append(targets, g.to)
		}
	}
	return targets
}

// judgeSilence lets reads avoid the silent replicas. It reports whether one of them hangs, which
// counts as a refusal.
func (p *repair) judgeSilence(silent []repairTarget) (hanging bool) {
	for _, to := range silent {
		p.c.latencies.Refused(to.node, time.Now())
		if p.c.reachable(to.node) && !p.c.alive(to.node) {
			hanging = true
			p.noteHanging(to.node)
		}
	}
	return hanging
}

func (p *repair) noteHanging(node ring.NodeID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.refusals = p.refusals.with(sickReplica{node: node, why: hangs})
}

// canSpare reports whether another attempt has the time, and enough replicas that reads do not avoid.
func (p *repair) canSpare(silent []repairTarget) bool {
	now := time.Now()
	if now.After(p.retryUntil) {
		return false
	}
	for _, to := range silent {
		set := &p.sets[to.set]
		var healthy quorum.Replicas
		for i, replica := range set.Replicas {
			if !p.c.avoids(p.view.Ring.Member(replica.Node).ID, now) {
				healthy.Add(i)
			}
		}
		if !set.Quorum.Reached(healthy) {
			return false
		}
	}
	return true
}

// hear counts a replica's response toward the quorum.
func (p *repair) hear(g *repairGroup, v wire.Verdict) {
	p.mu.Lock()
	defer p.mu.Unlock()
	g.heard, g.code, g.latency = true, v.Code, time.Since(p.start)
	switch v.Code {
	case wire.OK, wire.Timeout, wire.Expired: // the last two come at the deadline
	case wire.StaleCatalog:
		p.stale.note(g.to.node, v)
	case wire.Unreachable, wire.UnknownTable: // the next attempt finds out whether that lasts
		p.lost = true
	default:
		p.refusals = p.refusals.with(sickReplica{node: g.to.node, why: v})
	}
	wasDecided := p.equals.Decided()
	p.equals.Hear(g.to.position, v.Code == wire.OK)
	if !wasDecided && p.equals.Decided() {
		close(p.decided)
	}
}

// err says that too few replicas are equal by now: a result would show what the next read may not.
// impatient says that the attempt has stopped waiting for silent replicas.
func (p *repair) err(impatient bool) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.equals.Enough() {
		return nil
	}
	err := quorum.WithReceipt(p.equals.Err(), p.receipt())
	if impatient || p.lost || p.stale.version > 0 || len(p.refusals) > 0 {
		return &retryError{error: err, stale: p.stale, sick: p.refusals, impatient: impatient}
	}
	return err
}
