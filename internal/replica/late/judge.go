package late

import (
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/quorum"
)

const (
	// turn is how long a note waits for each replica before its own. Meanwhile the write reaches the
	// others, or its coordinator or another replica writes it again, which saves a repeat.
	turn = 2 * time.Second
	// patience is how long a note waits for a replica whose testimony could save a repeat.
	patience = 30 * time.Second
)

// decision is what becomes of a note.
type decision int

const (
	wait        decision = iota
	delivered            // no tail has missed the event
	appendAgain          // one may have
)

// evidence is what is known of a note. Replicas are counted as in ring.Ring.Writers.
type evidence struct {
	received, unknown quorum.Replicas
	moved             bool // the range has got other replicas since the ingest time
	rank              int  // of this node among the replicas; -1: it is none any more
	age               time.Duration
}

func (e *evidence) add(replica int, said testimony) {
	switch said {
	case received:
		e.received.Add(replica)
	case unknown:
		e.unknown.Add(replica)
	}
}

// judge decides on a note. Only delivered needs a proof: the times merely save repeats.
func (e *evidence) judge(at *quorum.Place) decision {
	if !e.moved && covers(at, e.received) {
		return delivered
	}
	due := time.Duration(e.rank+1) * turn
	if !e.moved && covers(at, e.received|e.unknown) {
		due += patience
	}
	// A negative age comes from a clock that was wrong.
	if (e.age >= 0 && e.age < due) || !isQuorum(at, ^e.unknown) {
		return wait
	}
	return appendAgain
}

// covers reports whether every read at quorum or each_quorum includes one of some replicas. During
// a topology change, a read has a quorum of the current replicas, or one of the next.
func covers(at *quorum.Place, replicas quorum.Replicas) bool {
	for _, level := range []quorum.Level{quorum.Quorum, quorum.EachQuorum} {
		sets, err := level.Writes(nil, at)
		next := slices.DeleteFunc(slices.Clone(sets), func(s quorum.Set) bool { return !s.Next })
		current := slices.DeleteFunc(sets, func(s quorum.Set) bool { return s.Next })
		if err != nil || current.Reached(^replicas) || (at.Ring.Changes(at.Placement, at.Range) && next.Reached(^replicas)) {
			return false
		}
	}
	return true
}

// isQuorum reports whether some replicas can acknowledge a write at quorum.
func isQuorum(at *quorum.Place, replicas quorum.Replicas) bool {
	sets, err := quorum.Quorum.Writes(nil, at)
	return err == nil && sets.Reached(replicas)
}
