package staleness

import (
	"fmt"
	"math"
	"time"

	"github.com/dunlindb/dunlin/ring"
)

func (c *Cluster) worstCase() WorstCase {
	w := WorstCase{Behind: []Node{}, Silent: []Node{}}
	for i, m := range c.Members {
		member := c.View.Ring.Member(uint16(i))
		hints := c.hintsFor(member.ID)
		node := Node{Node: member.ID.String(), Address: member.Internode, Hints: hints.Count, Seconds: hints.Age.Seconds()}
		if reason := c.whyBehind(member.ID, m.Report, hints); reason != "" {
			node.Reason = reason
			w.Behind = append(w.Behind, node)
		}
		if m.Report == nil {
			node.Reason = m.Err
			w.Silent = append(w.Silent, node)
		}
	}
	age, unknown := c.replicatedAge()
	if unknown != "" {
		w.Summary = "It is unknown which writes are on all replicas: " + unknown + "."
		return w
	}
	w.ReplicatedSeconds = new(age.Seconds())
	w.Summary = fmt.Sprintf("Every write acknowledged more than %s ago is on all replicas.", wholeSeconds(age))
	return w
}

// hintsFor adds up the hints that wait for a member.
func (c *Cluster) hintsFor(target ring.NodeID) (sum Hints) {
	for _, m := range c.Members {
		if m.Report == nil {
			continue
		}
		for _, h := range m.Report.Hints {
			if h.Target == target {
				sum.Count += h.Count
				sum.Age = max(sum.Age, h.Age)
			}
		}
	}
	return sum
}

// whyBehind says why a member may lack writes that no sample accounts for; "" if there is no sign of it.
func (c *Cluster) whyBehind(id ring.NodeID, own *MemberReport, hints Hints) string {
	switch {
	case hints.Count == 1:
		return fmt.Sprintf("a hint has waited for it for %s", wholeSeconds(hints.Age))
	case hints.Count > 1:
		return fmt.Sprintf("%d hints wait for it, the oldest for %s", hints.Count, wholeSeconds(hints.Age))
	case own == nil:
		return ""
	case own.DamagedRanges > 0:
		return "some of its data is damaged"
	case own.NeverVerified > 0:
		return "some of its ranges have not been compared since it started or they moved"
	}
	// Hints may be dropped or turned off, so only a comparison shows that a miss was made up for.
	for _, m := range c.Members {
		if m.Report == nil {
			continue
		}
		since, missed := m.Report.SinceMissed[id]
		if missed && (own.AntiEntropyOff || since <= own.OldestUnverified+c.Elapsed) {
			return fmt.Sprintf("it missed a write %s ago, and not all of its ranges have been compared since", wholeSeconds(since))
		}
	}
	return ""
}

// replicatedAge is the age from which every acknowledged write is on all replicas, or why there is none.
//
// An ordinary write is on some replica when it is acknowledged. Every comparison that begins
// later brings it to another, so it is on all once each pair has been compared since.
//
// A write that was acknowledged on hints alone is on no replica until one is replayed. While they
// wait, their age counts. After a replay it is on one replica, and its age is forgotten: nothing
// can be said until each pair has been compared since that replay.
func (c *Cluster) replicatedAge() (age time.Duration, unknown string) {
	if c.View.Ring.Change() != nil {
		return 0, "a topology change is in progress"
	}
	var unverified, counted time.Duration
	sinceReplay := time.Duration(math.MaxInt64)
	for i, m := range c.Members {
		if reason := whyUnverified(m.Report); reason != "" {
			return 0, fmt.Sprintf("node %s %s", c.View.Ring.Member(uint16(i)).Internode, reason)
		}
		unverified = max(unverified, m.Report.OldestUnverified)
		sinceReplay = min(sinceReplay, m.Report.SinceCountedReplay)
		for _, h := range m.Report.Hints {
			if h.Counted && h.Age == 0 {
				return 0, "hints that have counted toward a level are waiting, and their age is unknown"
			}
			if h.Counted {
				counted = max(counted, h.Age)
			}
		}
	}
	if sinceReplay < unverified+c.Elapsed {
		return 0, "not all ranges have been compared since a node started, or replayed hints that had counted toward a level"
	}
	return max(unverified, counted) + c.Elapsed, ""
}

func whyUnverified(r *MemberReport) string {
	switch {
	case r == nil:
		return "did not report"
	case r.AntiEntropyOff:
		return "has anti-entropy turned off"
	case r.DamagedRanges > 0:
		return "has damaged data"
	case r.NeverVerified > 0:
		return "has ranges that have not been compared since it started or they moved"
	}
	return ""
}

// wholeSeconds rounds up, so that a bound stays one.
func wholeSeconds(d time.Duration) time.Duration {
	return (d + time.Second - 1).Truncate(time.Second)
}
