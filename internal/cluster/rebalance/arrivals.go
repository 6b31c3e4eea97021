package rebalance

import (
	"time"

	"github.com/dunlindb/dunlin/ring"
)

// The first change of a cluster waits for one more joiner: gatherMin, gatherEach more for each
// that has come, and at most gatherMax.
const (
	gatherMin  = 500 * time.Millisecond
	gatherEach = 100 * time.Millisecond
	gatherMax  = 2 * time.Second
)

// arrivals keeps the first change of a cluster open while nodes keep joining it. Any number can
// join a single node in one change. Once ranges have all their replicas, a change adds only a
// fraction of the members, and nodes that missed the first one by a moment need a dozen more.
type arrivals struct {
	joiners int
	last    time.Time // when their number changed
}

// expected reports whether more joiners are worth waiting for.
func (a *arrivals) expected(r *ring.Ring, now time.Time) bool {
	joiners := 0
	for i := range r.Members() {
		if r.Member(uint16(i)).State == ring.Joining {
			joiners++
		}
	}
	if r.Change().Phase != ring.Announced || r.Members()-joiners > 1 {
		return false
	}
	if joiners != a.joiners {
		*a = arrivals{joiners: joiners, last: now}
	}
	return now.Sub(a.last) < min(gatherMin+time.Duration(joiners)*gatherEach, gatherMax)
}
