package antientropy

import (
	"time"

	"github.com/dunlindb/dunlin/antientropy/internal/verify"
	"github.com/dunlindb/dunlin/antientropy/message"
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
	began time.Time // of the first drift
	until time.Time // when the drift counts as over, unless a comparison shows more
}

// drifting reports whether the drift has begun and not ended, also beyond the limit.
func (p *postponement) drifting() bool { return !p.began.IsZero() }

// holds reports whether sessions that are not urgent have to wait.
func (p *postponement) holds(now time.Time, round time.Duration) bool {
	return now.Before(p.until) && now.Sub(p.began) < postponeRounds*round
}

// note takes the result of a comparison. whole says that it covered all of the peer's ranges.
func (p *postponement) note(now time.Time, round time.Duration, drift, whole bool) {
	switch {
	case drift:
		if !p.drifting() {
			p.began = now
		}
		p.until = now.Add(round * 3 / 2)
	case whole && !now.Before(p.until):
		*p = postponement{}
	}
}

// expectHints notes that a peer has missed writes of a range, which hints may still bring.
func (p *peer) expectHints(r shared, now time.Time) {
	if _, known := p.hinted[r]; !known {
		p.due, p.round = time.Time{}, time.Time{}
	}
	p.hinted[r] = now
}

// weigh takes the outcomes of a comparison, before compared does. It notes drift, and decides for each
// range in peer.hinted whether the hints have sufficed, or the range becomes urgent.
func (s *schedule) weigh(now time.Time, p *peer, ranges []shared, outcomes []verify.Outcome) {
	drift := false
	for _, o := range outcomes {
		drift = drift || o.Drift
	}
	p.postponement.note(now, s.cfg.Round, drift, len(ranges) == len(p.ranges))

	for i, r := range ranges {
		missed, hinted := p.hinted[r]
		o := outcomes[i]
		lost := o.Likeness == message.Different && !p.postponement.drifting()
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
