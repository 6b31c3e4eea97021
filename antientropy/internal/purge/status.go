package purge

import (
	"bytes"
	"fmt"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/ring"
)

// Blocker is a node for which purging waits.
type Blocker struct {
	Node  ring.NodeID
	Since time.Time
	Why   string
}

// Status is how far purging has come.
type Status struct {
	Fence    time.Time // zero: there is none
	Horizon  time.Time // deletions and expired data up to then may go; zero: none may
	Blockers []Blocker // by node
}

// Reasons why a node blocks purging.
const (
	silent    = "does not answer"
	holding   = "has undelivered hints, unfinished logged batches or a pending conditional write"
	comparing = "has not verified all of its ranges with its peers"
	apart     = "cannot reach node %s, although other nodes can: check the network between the two"
)

// late is how much longer than it should something may take before it is told.
func (k *Keeper) late() time.Duration { return 5 * k.cfg.Every }

// isSilent reports whether a member has not answered for long. k.mu is held.
func (k *Keeper) isSilent(id ring.NodeID) bool {
	m := k.members[id]
	return m != nil && k.env.Clock.Physical().Sub(m.heard) > k.late()
}

// isBack reports whether a node, maybe this one, was away until lately: what it says of itself
// is old then, and so is what others say of it. k.mu is held.
func (k *Keeper) isBack(id ring.NodeID) bool {
	since := k.began
	if m := k.members[id]; m != nil {
		since = m.back
	}
	return k.env.Clock.Physical().Sub(since) <= k.late()
}

// isReached reports whether a node that a member misses is this one, or has long been answering
// this one. That member's report may name a node that has left since. k.mu is held.
func (k *Keeper) isReached(id ring.NodeID) bool {
	member := id == k.env.Self || k.members[id] != nil
	return member && !k.isSilent(id) && !k.isBack(id)
}

// longestSilent is the member that has not answered for longest; zero: all do. k.mu is held.
func (k *Keeper) longestSilent() (id ring.NodeID) {
	var since time.Time
	for other, m := range k.members {
		if k.isSilent(other) && (since.IsZero() || m.heard.Before(since)) {
			id, since = other, m.heard
		}
	}
	return id
}

// Status describes purging for people.
func (k *Keeper) Status() Status {
	var s Status
	if f := k.env.Fences.At(); f > 0 {
		s.Fence = f.Time()
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.newest > 0 {
		s.Horizon = time.Unix(k.newest, 0)
	}
	s.Blockers = k.blockers()
	return s
}

// blockers lists the members that hold the horizon back. k.mu is held.
func (k *Keeper) blockers() (all []Blocker) {
	late := k.late()
	// A promise follows the confirmed time, so a lag of that time is no member's fault.
	confirmed := k.env.Clock.Confirmed().Time()
	add := func(id ring.NodeID, hints, fence, equal hlc.Timestamp) {
		equal = max(equal, k.changed)
		switch {
		case k.isBack(id):
		case hints > 0 && confirmed.Sub(hints.Time()) > k.cfg.Lag+late:
			all = append(all, Blocker{Node: id, Since: hints.Time(), Why: holding})
		case fence.Time().Sub(equal.Time()) > k.cfg.Pace+late:
			all = append(all, Blocker{Node: id, Since: equal.Time(), Why: comparing})
		}
	}
	for id, m := range k.members {
		switch {
		case k.isSilent(id):
			all = append(all, Blocker{Node: id, Since: m.heard, Why: silent})
		case k.isReached(m.Silent):
			all = append(all, Blocker{Node: id, Since: m.Fence.Time(), Why: fmt.Sprintf(apart, m.Silent)})
		default:
			add(id, m.Hints, m.Fence, m.Equal)
		}
	}
	add(k.env.Self, k.hints, k.env.Fences.At(), k.progress.equal)
	slices.SortFunc(all, func(a, b Blocker) int { return bytes.Compare(a.Node[:], b.Node[:]) })
	return all
}

// tell sets the gauges, and logs when a member begins to block purging or ceases to.
func (k *Keeper) tell() {
	s := k.Status()
	now := k.env.Clock.Physical()
	k.metrics.blocked.Reset()
	blocked := map[ring.NodeID]Blocker{}
	longest := 0.0
	for _, b := range s.Blockers {
		blocked[b.Node] = b
		seconds := now.Sub(b.Since).Seconds()
		k.metrics.blocked.WithLabelValues(b.Node.String()).Set(seconds)
		longest = max(longest, seconds)
	}
	k.metrics.longest.Set(longest)
	var lines []func()
	k.mu.Lock()
	for id, m := range k.members {
		b, is := blocked[id]
		if is != m.told {
			lines = append(lines, func() {
				if is {
					k.env.Logger.Warn("tombstone GC is blocked by a node", "node", id, "since", b.Since, "reason", b.Why)
				} else {
					k.env.Logger.Info("tombstone GC is no longer blocked by a node", "node", id)
				}
			})
		}
		m.told = is
	}
	k.mu.Unlock()
	for _, line := range lines {
		line()
	}
}
