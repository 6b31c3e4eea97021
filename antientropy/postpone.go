package antientropy

import (
	"slices"
	"time"

	"github.com/dunlindb/dunlin/antientropy/internal/message"
	"github.com/dunlindb/dunlin/antientropy/internal/verify"
	"github.com/dunlindb/dunlin/ring/token"
)

// A replica that cannot keep up misses writes, and gets them later as hints. Sessions would read all
// recent rows on both sides, to find rows that are on their way anyway, and so feed the overload. This
// file is the part of the schedule that waits for the hints instead.
//
// No node knows of all hints, since any coordinator may hold some. But their target notices them, and
// says with its sums that it is behind. While it falls behind or catches up, the difference between its
// sums and a peer's also keeps changing. The two signs together are drift. A write that is lost for good
// leaves a difference that stays.
//
//	round   difference of a range   the schedule
//	1       0                       the range is verified
//	2       7                       waits: one sample may have met a slow write
//	3       19                      drift: opens only urgent sessions with this peer, for any range
//	4       3                       drift: the same
//	5       0                       the range is verified, and no row was read
//
// Had the difference stayed at 3, sessions would have begun a round and a half after round 4.

// postponeRounds limits a postponement, since tombstone GC and the writes without a hint wait for it.
const postponeRounds = 60

// postponement is the drift between this node and one peer. The zero value has seen none.
type postponement struct {
	began    time.Time // of the first drift; zero: there has been none since all sessions were done
	until    time.Time // when the drift counts as over, unless more is seen
	compared time.Time // when the last comparison succeeded
}

// drifting reports whether the drift goes on, also beyond the limit.
func (p *postponement) drifting(now time.Time) bool { return now.Before(p.until) }

// holds reports whether sessions that are not urgent have to wait.
func (p *postponement) holds(now time.Time, round time.Duration) bool {
	return p.drifting(now) && now.Sub(p.began) < postponeRounds*round
}

// extend notes drift. The time in which the peer could not be reached does not count toward the limit:
// no session was possible, and the hints of that time are only now to come.
func (p *postponement) extend(now time.Time, round time.Duration) {
	wasAway := now.Sub(p.compared) > (patience+2)*round
	if p.began.IsZero() || wasAway {
		p.began = now
	}
	p.until = now.Add(round * 3 / 2)
}

// expectHints notes that a peer has missed writes of a range, which hints may still bring. That counts
// as drift, since the next comparison may come before the first hint.
func (s *schedule) expectHints(now time.Time, p *peer, r shared) {
	if _, known := p.hinted[r]; !known {
		p.due, p.round = time.Time{}, time.Time{}
	}
	p.hinted[r] = now
	p.postponement.extend(now, s.cfg.Round)
}

// mayWait reports whether the session of a range may be postponed. A replica that abstains from
// conditional writes, after damage, votes again only when all its peers have verified the range.
func (s *schedule) mayWait(id token.RangeID) bool {
	if s.abstains == nil {
		return true
	}
	_, abstains := s.abstains(id)
	return !abstains
}

// noteOutcomes takes the outcomes of a comparison, before compared does. It notes drift, and decides for each
// range in peer.hinted whether the hints have sufficed, or the range becomes urgent.
func (s *schedule) noteOutcomes(now time.Time, p *peer, ranges []shared, outcomes []verify.Outcome) {
	if slices.ContainsFunc(outcomes, func(o verify.Outcome) bool { return o.Drift }) {
		p.postponement.extend(now, s.cfg.Round)
	}
	p.postponement.compared = now
	// The limit runs on until the queue is empty. Otherwise short lulls in an overload would renew it,
	// and the last ranges of the queue would never have their sessions.
	if !p.postponement.drifting(now) && len(p.queue) == 0 && len(ranges) == len(p.ranges) {
		p.postponement.began = time.Time{}
	}

	for i, r := range ranges {
		missed, hinted := p.hinted[r]
		o := outcomes[i]
		lost := o.Likeness == message.Different && !p.postponement.drifting(now)
		switch {
		case !hinted:
		case o.Likeness == message.Alike || o.BySums.After(missed):
			delete(p.hinted, r)
		case lost || !o.SumsApply:
			delete(p.hinted, r)
			p.urgent[r] = struct{}{}
		}
	}
}

// postponed counts the peers with which sessions have to wait.
func (s *schedule) postponed(now time.Time) (peers int) {
	for _, p := range s.order {
		if p.postponement.holds(now, s.cfg.Round) {
			peers++
		}
	}
	return peers
}
