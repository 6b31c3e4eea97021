package antientropy

import (
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/model/schema"
)

// overdueAfter is how long a range may go unverified: its deferrals, and some rounds for its session.
func (c *Config) overdueAfter() time.Duration { return time.Duration(c.Deferrals+patience) * c.Round }

// logOverdue names, for each live peer, the range that is most overdue. Refused and deferred
// sessions are ordinary and are not logged, so nothing else would explain a stall.
func (a *AntiEntropy) logOverdue(plan *schedule, v *schema.View) {
	for _, p := range plan.order {
		var oldest shared
		var longest time.Duration
		overdue := 0
		for _, r := range p.ranges {
			age := a.ledger.Age(v, r.placement, r.id, p.id)
			if age >= a.cfg.overdueAfter() {
				overdue++
			}
			if age > longest {
				oldest, longest = r, age
			}
		}
		if overdue > 0 && a.env.Alive(p.id) {
			a.env.Logger.Warn("anti-entropy: ranges have not been verified with a peer for long", "peer", p.id, "ranges", overdue,
				"oldest_range", oldest.id, "age", longest.Round(time.Second), "reason", plan.obstacle(time.Now(), p, oldest))
		}
	}
}

// obstacle says what a range that is not verified with a peer waits for.
func (s *schedule) obstacle(now time.Time, p *peer, r shared) string {
	_, open := s.open[r.id]
	switch {
	case p.lastError[r] != nil:
		return "its last session failed: " + p.lastError[r].Error()
	case open:
		return "a session is in progress"
	case p.failures > 0:
		return "requests to the peer fail"
	case p.postponement.holds(now, s.cfg.Round):
		return "sessions wait while a replica catches up by hints"
	case slices.Contains(p.queue, r):
		return "it waits for a session"
	case p.deferred[r] > 0:
		return "its leaves are not hashed, and the sums of its writes do not verify it"
	}
	return "the two nodes have not compared it"
}
