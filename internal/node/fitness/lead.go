package fitness

import (
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/process/hlc"
)

// sharedStaleMax is how far a node's timestamps may be past the shared one, and still count as shared.
// The stored value is up to storeEvery old, and a clock starts above its ceiling.
const sharedStaleMax = 3 * storeEvery

// leadVerdict is what becomes of timestamps that are ahead of the node's time.
type leadVerdict struct {
	shared hlc.Timestamp
	floor  hlc.Timestamp // 0: timestamps follow the time
	// The node's timestamps are ahead of both. They go back, or else the node waits for more peers.
	private, goBack bool
}

// judgeLead is for a node whose time is about to be now.
func (p *poll) judgeLead(now hlc.Timestamp) (v leadVerdict) {
	shared, stamps := p.sharedStamps(now)
	v.shared, v.floor = shared, p.own.Floor
	reached := now
	if between(shared, now) > p.skew {
		reached = shared
		for _, ts := range stamps {
			if between(ts, shared) <= sharedStaleMax {
				reached = max(reached, ts)
			}
		}
		v.floor = reached
	}

	isBeyond := func(r reading) bool { return between(r.Stamps, reached) > p.skew }
	v.private = isBeyond(p.own)
	others := len(p.peers) - len(where(p.peers, isBeyond))
	v.goBack = v.private && others > 0 && 2*(others+1) > len(p.peers)+1
	return v
}

// sharedStamps returns the shared timestamp, and those of the nodes that may become shared.
//
// Two nodes can be a quorum of replicas, so what two have stamped may have been acknowledged, promised
// or delivered: all others join them. A lead of over a day would outlast most clusters, and tombstone GC
// waits for it. So that one needs most members. A floor comes from a shared timestamp, and stays shared
// while its node is alone.
func (p *poll) sharedStamps(now hlc.Timestamp) (shared hlc.Timestamp, stamps []hlc.Timestamp) {
	all := p.all()
	isLong := func(ts hlc.Timestamp) bool { return between(ts, now) > leapMax }
	long := where(all, func(r reading) bool { return isLong(r.Stamps) })
	joinsLong := p.isMajority(max(2, len(long))) || slices.ContainsFunc(long, func(r reading) bool { return r.Floor != 0 })
	counts := func(ts hlc.Timestamp) bool { return joinsLong || !isLong(ts) }

	for _, r := range all {
		if known := max(r.Shared, r.Floor); counts(known) {
			shared = max(shared, known)
		}
		if counts(r.Stamps) {
			stamps = append(stamps, r.Stamps)
		}
	}
	slices.Sort(stamps)
	if needed := min(2, p.members); len(stamps) >= needed && counts(stamps[len(stamps)-needed]) {
		shared = max(shared, stamps[len(stamps)-needed])
	}
	return shared, stamps
}

// vouchedLimit is how far TTLs may follow a floor. If most members have missed one node's uptime, they were
// paused, or that node's clocks have leapt together. Its uptime then keeps timestamps from going back, but
// must end no TTL. A node with a floor has been through this check.
func (p *poll) vouchedLimit() hlc.Timestamp {
	if !p.isMajority(len(p.peers)) {
		return p.highestLimit()
	}
	var limits []hlc.Timestamp
	var floored hlc.Timestamp
	for _, r := range p.all() {
		limits = append(limits, r.Limit)
		if r.Floor != 0 {
			floored = max(floored, r.Limit)
		}
	}
	slices.Sort(limits)
	return max(floored, limits[len(limits)-2])
}

// aheadError says that this node stamps far ahead of the time.
type aheadError struct{ by time.Duration }

func (e *aheadError) Error() string {
	return "this node's clock was " + e.by.Round(time.Second).String() +
		" ahead; writes through it are refused until its peers confirm the corrected time: start the members that are down"
}
