package antientropy

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/dunlindb/dunlin/antientropy/internal/message"
	"github.com/dunlindb/dunlin/antientropy/internal/overlap"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/process/conc"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// Run keeps this node's ranges equal to its peers' until ctx ends: it opens sessions with
// several peers at once, beside which leaves are hashed. Errors are logged; what has failed
// is tried again.
func (a *AntiEntropy) Run(ctx context.Context) error {
	var work sync.WaitGroup
	defer work.Wait()
	work.Go(func() { a.repeat(ctx, "hash leaves", a.hasher.step) })
	work.Go(func() { a.repeat(ctx, "restore damaged data", a.rebuild.step) })
	work.Go(func() { a.repeat(ctx, "discard abandoned pulls", a.discardAbandoned) })
	work.Go(func() { a.repeat(ctx, "save baselines", a.saveBaselines) })
	defer a.headStart.Store(nil)
	var view *schema.View
	plan := schedule{cfg: &a.cfg, alive: a.env.Alive, abstains: a.env.Abstains, farness: a.farness, open: map[token.RangeID]struct{}{}}
	results := make(chan func(now time.Time))
	checked := time.Now() // for overdue ranges
	for {
		if v := a.env.Replica.View(); v != nil && v != view {
			view = v
			a.adopt(&plan, v)
			plan.headStart = a.updateHeadStart(ctx, &work, v)
		}
		if view != nil {
			a.applyPriorities(&plan, view)
		}
		if time.Since(checked) >= a.cfg.overdueAfter()/2 {
			checked = time.Now()
			a.logOverdue(&plan, view)
		}
		for t, ok := plan.next(time.Now()); ok; t, ok = plan.next(time.Now()) {
			v := view
			work.Go(func() {
				result := a.do(ctx, &plan, v, t)
				select {
				case results <- result:
				case <-ctx.Done():
				}
			})
		}
		a.metrics.postponed.Set(float64(plan.postponed(time.Now())))
		timer := time.NewTimer(plan.pause(time.Now()))
		select {
		case result := <-results:
			result(time.Now())
		case <-a.wake:
		case <-timer.C:
		case <-ctx.Done():
			timer.Stop()
			return nil
		}
		timer.Stop()
	}
}

// repeat does pieces of work, and pauses when there is nothing to do, or after an error.
func (a *AntiEntropy) repeat(ctx context.Context, what string, piece func(context.Context) (idle time.Duration, err error)) {
	for failures := 0; ctx.Err() == nil; {
		idle, err := piece(ctx)
		if failures++; err == nil {
			failures = 0
		} else if ctx.Err() == nil {
			idle = conc.Backoff(a.cfg.BackoffMin, a.cfg.BackoffMax, failures-1)
			a.env.Logger.Warn("anti-entropy: a step failed", "step", what, "failures", failures, "error", err)
		}
		if conc.Sleep(ctx, idle) != nil {
			return
		}
	}
}

// adopt takes up a new view.
func (a *AntiEntropy) adopt(plan *schedule, v *schema.View) {
	plan.adopt(v, a.env.Self,
		func(r shared, peer ring.NodeID) bool { return a.VerifiedBy(v, r.placement, r.id, peer) },
		func(r shared) bool { return a.Incoming.awaits(v, r) })
}

// applyPriorities takes up what has become urgent.
func (a *AntiEntropy) applyPriorities(plan *schedule, v *schema.View) {
	a.mu.Lock()
	scopes := a.prioritized
	a.prioritized = nil
	requests := a.requests.made
	a.mu.Unlock()
	for _, scope := range scopes {
		placement := ""
		if t := v.Table(scope.Table); t != nil {
			placement = v.Ring.PlacementName(t.Placement)
		} else if scope.Table != 0 {
			continue
		}
		plan.prioritize(time.Now(), scope, placement)
	}
	a.publishProgress(plan, requests)
}

// do works on a task, and returns what it tells the schedule.
func (a *AntiEntropy) do(ctx context.Context, plan *schedule, v *schema.View, t task) func(now time.Time) {
	if t.roots != nil {
		outcomes, err := a.compareRanges(ctx, v, t.peer.id, t.roots)
		var summed map[shared]bool
		if err == nil && t.urgent {
			summed, err = a.summaries.summedRanges(ctx, v, t.roots)
		}
		return func(now time.Time) {
			if err != nil {
				plan.notCompared(now, t.peer)
				a.failed(plan, now, t.peer, "compare roots", err)
				return
			}
			plan.noteOutcomes(now, t.peer, t.roots, outcomes)
			alike := make([]message.Likeness, len(outcomes))
			for i, r := range t.roots {
				alike[i] = outcomes[i].Likeness
				if _, full := t.peer.full[r]; full && (summed[r] || t.precedesRequest()) && alike[i] == message.Alike {
					alike[i] = message.Unsettled // a session reads what the sums stand for, or what has come since
				}
			}
			plan.compared(now, t.peer, t.roots, alike)
		}
	}
	err := a.converge(ctx, v, t)
	return func(now time.Time) {
		plan.ended(now, t, err)
		if err != nil {
			a.failed(plan, now, t.peer, "session", err)
		}
	}
}

// failed leaves a peer alone for a while. That a range was busy or has moved is no fault, and
// one that cannot be read is no reason to leave the others.
func (a *AntiEntropy) failed(plan *schedule, now time.Time, p *peer, op string, err error) {
	switch reasonOf(err) {
	case reasonBusy, reasonMoved, reasonPartly, reasonStale:
		return
	case reasonCorrupt:
		if now.Sub(p.skipped) >= time.Hour { // every session of the range meets them again
			p.skipped = now
			a.env.Logger.Error("anti-entropy: skipped unreadable rows", "peer", p.id, "error", err)
		}
		return
	}
	first := p.failures == 0
	if pause := plan.failed(now, p); first {
		a.env.Logger.Warn("anti-entropy: a request to a peer failed", "op", op, "peer", p.id, "pause", pause, "error", err)
	}
}

// rootsMax bounds the roots in one message. With one placement that is all of them.
const rootsMax = 4096

// compareRoots compares the roots of ranges with a peer's.
func (a *AntiEntropy) compareRoots(ctx context.Context, v *schema.View, peer ring.NodeID, ranges []shared) ([]message.Likeness, error) {
	began := time.Now()
	alike := make([]message.Likeness, len(ranges))
	m := message.RootsRequest{Generation: v.Version.Generation}
	var asked []int // places in ranges
	ask := func() error {
		if len(asked) == 0 {
			return nil
		}
		body, err := a.call(ctx, peer, message.Roots, m.Encode())
		if err != nil {
			return err
		}
		answer, err := message.DecodeLikenesses(body)
		if err != nil || len(answer) != len(asked) {
			return fmt.Errorf("%w: %d responses to %d roots", message.ErrMessage, len(answer), len(asked))
		}
		if err := a.inherit(ctx, v, peer); err != nil {
			return err
		}
		for i, at := range asked {
			if alike[at] = answer[i]; answer[i] == message.Alike {
				a.metrics.compared.Inc()
				placement, _ := v.Ring.PlacementNamed(ranges[at].placement)
				a.ledger.Credit(v, overlap.Range{Placement: placement, ID: ranges[at].id}, peer, began)
			}
		}
		m.Roots, asked = m.Roots[:0], asked[:0]
		return nil
	}
	for i, r := range ranges {
		if r.placement != m.Placement || len(asked) == rootsMax {
			if err := ask(); err != nil {
				return nil, err
			}
			m.Placement = r.placement
		}
		root, err := a.summaries.root(ctx, v, r)
		if err != nil {
			return nil, err
		}
		horizon := a.purge.Horizon(r.id)
		if alike[i] = message.Unsettled; root.settled && root.oldest > horizon && !a.env.Gaps.Has(r.id) {
			m.Roots = append(m.Roots, message.Root{ID: r.id, Changed: v.Ring.ChangedAt(r.id), Sum: root.sum, Horizon: horizon})
			asked = append(asked, i)
		}
	}
	return alike, ask()
}
