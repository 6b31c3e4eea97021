package staleness

import (
	"cmp"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/coordinator/sampling"
	"github.com/dunlindb/dunlin/internal/quorum"
)

// confirmation says when a replica had a write.
type confirmation struct {
	replica int // its place in ring.Ring.Writers
	at      time.Duration
}

// timeline has the confirmations of one write, the earliest first. Replicas that missed it have none.
type timeline []confirmation

// fill replaces the timeline with the times of sampling.Write.Stored.
func (t *timeline) fill(stored []time.Duration) {
	*t = (*t)[:0]
	for replica, at := range stored {
		if at != sampling.Missed {
			*t = append(*t, confirmation{replica, at})
		}
	}
	slices.SortFunc(*t, func(a, b confirmation) int { return cmp.Compare(a.at, b.at) })
}

// acknowledged is when the confirmations reach a write's quorum, or sampling.Missed.
func (t timeline) acknowledged(write quorum.Sets) time.Duration {
	var confirmed quorum.Replicas
	for _, c := range t {
		confirmed.Add(c.replica)
		if len(write) > 0 && write.Reached(confirmed) {
			return c.at
		}
	}
	return sampling.Missed
}

// safe is when the replicas without the write become too few for a read's quorum, or
// sampling.Missed. An impossible level reads nothing, and so nothing stale.
func (t timeline) safe(read quorum.Sets) time.Duration {
	lacking := read.Members()
	if !read.Reached(lacking) {
		return 0
	}
	for _, c := range t {
		lacking.Remove(c.replica)
		if !read.Reached(lacking) {
			return c.at
		}
	}
	return sampling.Missed
}

// lag is how long an acknowledged write may be missed by reads.
func lag(acknowledged, safe time.Duration) time.Duration {
	if safe == sampling.Missed {
		return sampling.Missed
	}
	return max(0, safe-acknowledged)
}
