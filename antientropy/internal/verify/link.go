package verify

import (
	"math/bits"
	"time"

	"github.com/dunlindb/dunlin/antientropy/internal/message"
	"github.com/dunlindb/dunlin/internal/peer/tally"
)

// state is what the rounds so far have shown.
type state uint8

const (
	unverified state = iota // nothing is known, or the replicas differ
	waiting                 // the sums have diverged, and only equal roots can spare a full session
	inStep                  // the last sample has verified the range, which may have been written since
	idle                    // the roots were equal, and no write has been noticed since
)

// waitMax is how many rounds a hashed range waits for the peer's hashes. It is a power of two.
const waitMax = 4

// Link is what a replica knows of one range and one peer. The zero value knows nothing.
//
// Only Compare changes the state. "Valid" means that both replicas have given a reading.
//
//	sample   roots      sums       baselines | next state   the schedule hears   verified by
//	-----------------------------------------+-----------------------------------------------
//	none     alike                           | idle         alike                roots
//	none     other                           | inStep       the roots' result
//	invalid  any                             | unverified   the roots' result    roots, if alike
//	valid    alike                           | idle         alike                roots
//	valid    unsettled  verified             | inStep       unsettled            sums
//	valid    unsettled  unknown              | unverified   unsettled
//	valid    unsettled  diverged   both      | unverified   different
//	valid    unsettled  diverged   not both  | waiting      unsettled, but see below
//	valid    other                           | unverified   the roots' result
//
// The schedule opens a session at once for a range that is different. For an unsettled range it opens
// one after Config.Deferrals rounds, also if the sums verify the range: see Plan.CheckFirst. While any
// range of the peer drifts, it postpones both kinds.
//
// A waiting range whose leaves are all hashed here is called different in rounds 4, 8, 16 and so on.
// Waiting longer may be in vain: roots do not settle while a tombstone lies between the two replicas' GC
// horizons, and the lower horizon does not rise until this range is verified. A topology change leads
// there, because it drops the offsets, the baselines, and a horizon that only one replica has reached.
type Link struct {
	state  state
	waited uint // rounds in a row that have ended in the state waiting
	sums   tally.Pair
	purged purgedSpans
}

// Outcome is what the driver has to do after a round.
type Outcome struct {
	// Likeness is for the schedule.
	Likeness message.Likeness
	// BySums, unless zero, is the time up to which the sums have verified the range, for the ledger.
	// The comparison of roots makes its own entries there.
	BySums time.Time
	// Baseline, unless zero, is the peer's arrival mark to which this replica's baseline advances.
	Baseline uint64
	// EndCooldowns asks that the range's leaves be hashed without waiting for their cooldowns to end.
	EndCooldowns bool
	// SumsApply says that the sums will verify the range, once both replicas have received the same writes.
	SumsApply bool
	// Drift says that a replica is behind, and that the difference of the sums is still changing. A changing
	// difference alone would not do: the read repairs of one busy key change it in every round.
	Drift bool
}

// NeedsSample reports whether this round has to read the sums. settled says that this replica has
// hashed all leaves of the range. An idle cluster thus exchanges only roots.
func (l *Link) NeedsSample(settled bool) bool { return l.state != idle || !settled }

// Compare takes the results of a round. The sample is nil if none was needed. settled is as for NeedsSample.
//
// The sample must have been read before the roots were compared. Otherwise a write that only one
// replica applies in between would become part of the offset, and equal sums would hide its loss.
func (l *Link) Compare(s *tally.Sample, roots message.Likeness, settled bool) Outcome {
	switch {
	case s == nil:
		if l.state == idle && roots != message.Alike {
			l.enter(inStep) // so that the next round reads the sums: the peer may be taking writes
		}
	case s.Valid() && roots == message.Alike:
		l.enter(idle)
		l.sums.Rebase(s)
		l.purged = nil
		return Outcome{Likeness: roots, Baseline: s.Peer.Mark}
	case s.Valid() && roots == message.Unsettled:
		return l.compareSums(s, settled)
	default:
		l.enter(unverified)
	}
	return Outcome{Likeness: roots}
}

// compareSums decides a round in which the roots say nothing.
func (l *Link) compareSums(s *tally.Sample, settled bool) Outcome {
	outcome := Outcome{Likeness: message.Unsettled}
	result, point := l.sums.Observe(s)
	outcome.SumsApply = l.sums.Applies(s) && s.HasBaselines()
	outcome.Drift = outcome.SumsApply && l.sums.Drifts() && (s.Own.Behind || s.Peer.Behind)
	switch {
	case result == tally.Verified:
		l.enter(inStep)
		// The point may be that of an earlier sample, if this sample's cut leaves out recent writes.
		if point.Mark != 0 {
			outcome.BySums = point.Began
			outcome.Baseline = point.Mark
		}
	case result == tally.Unknown:
		l.enter(unverified)
	case s.HasBaselines():
		// An incremental session is cheap, so the range need not wait for its roots.
		l.enter(unverified)
		outcome.Likeness = message.Different
	default:
		// A session would read the whole range, and the roots may yet settle. They cannot settle while
		// a leaf has a cooldown, and tombstone GC on all nodes would wait as long. So the cooldowns end, in
		// rounds 1, 2, 4, 8 and so on: a leaf that is written often is read only a few times.
		l.state = waiting
		l.waited++
		outcome.EndCooldowns = bits.OnesCount(l.waited) == 1
		if settled && outcome.EndCooldowns && l.waited >= waitMax {
			outcome.Likeness = message.Different
		}
	}
	return outcome
}

// enter changes to a state other than waiting.
func (l *Link) enter(next state) {
	l.state = next
	l.waited = 0
}
