package antientropy

import (
	"context"
	"time"

	"github.com/dunlindb/dunlin/storage"
)

// This file decides when a block is dropped that the disk cannot read. A flipped bit stays, so waiting
// saves no row. A read error may pass, and the block then has all its rows again.
//
// No two replicas drop a row on each other's word. A replica refuses to show keys from before it asks for
// a witness, until it has filled them from all other replicas. So of two replicas that ask each other,
// the later one is refused.

// contestedPasses is how long a witness is not enough while a further replica is damaged among the same
// keys. For example, a quorum write has reached only A and B, and both disks fail for a minute. C can read
// the keys, but lacks the row. The wait lets the errors pass, or a hint reach C.
const contestedPasses = 150

// dropUnreadable is drop for a block with a read error that has other replicas. It never drops without
// a witness: that takes an operator.
func (p *pass) dropUnreadable(ctx context.Context, g storage.Gap, parts []storage.Gap) error {
	progress := p.progressOf(g)
	if g.Damage.Own() { // no replica has those keys, so only the end of the error helps
		return p.reread(ctx, g, progress)
	}
	obstacle := p.firstObstacle(ctx, parts, progress)
	if obstacle != allDamaged {
		progress.refused = time.Now()
	}
	if obstacle == witnessed {
		_, err := p.a.env.Gaps.Drop(ctx, g)
		return err
	}
	if time.Since(progress.refused) >= stalematePasses*p.a.cfg.Rebuild {
		if !p.a.Lost(g) {
			p.a.env.Logger.Error(`no replica can read some rows now: this node keeps its unreadable block, and retries until the error passes `+
				`or "dunlin repair accept-loss" gives the rows up`, "ranges", g.Ranges, "error", g.Reason)
		}
		p.lost[g.ID] = true
	}
	return p.reread(ctx, g, progress)
}

// firstObstacle returns what keeps a part from being dropped, or witnessed if nothing does for any part.
// As in witnesses, the next pass begins with that part.
func (p *pass) firstObstacle(ctx context.Context, parts []storage.Gap, progress *gapProgress) witness {
	first := progress.blocked
	for i := range parts {
		progress.blocked = (first + i) % len(parts)
		part := parts[progress.blocked]
		others := p.others(p.view, part.Leaf)
		shown, damaged := p.ask(ctx, part, others, len(others))
		switch {
		case len(others) == 0: // this node does not hold the part
		case damaged == len(others):
			return allDamaged
		case shown == 0:
			return undecided
		case damaged > 0 && !p.hasOutwaited(progress):
			return undecided
		}
	}
	return witnessed
}

// hasOutwaited reports whether contestedPasses are over. Its first call for a gap begins them.
func (p *pass) hasOutwaited(progress *gapProgress) bool {
	if progress.contested.IsZero() {
		progress.contested = time.Now()
	}
	return time.Since(progress.contested) >= contestedPasses*p.a.cfg.Rebuild
}
