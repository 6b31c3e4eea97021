package backup

import (
	"slices"
	"time"
)

// abandonedAfter is the age at which an unfinished backup can no longer finish or be resumed.
const abandonedAfter = runLimit + 24*time.Hour

// Reason says why Prune keeps a backup.
type Reason string

// The reasons to keep a backup.
const (
	KeptNewest  Reason = "newest"
	KeptRecent  Reason = "recent"
	KeptRunning Reason = "may still finish"
	KeptDamaged Reason = "damaged, but recent"
	KeptCold    Reason = "in a cold storage class, but recent"
	KeptBase    Reason = "an unfinished backup builds on it"

	KeptEvents   Reason = "archived events"
	KeptUncopied Reason = "its events, or those of a later backup, could not be archived"
	KeptOrphan   Reason = "archived events whose manifest is missing"
	KeptSpare    Reason = "it may have intact copies of events that are damaged in an extract"
)

// retain decides which backups stay. They are sorted by age, and as Prune has first seen them.
//
// A backup's age is measured against the newest backup that replaces it and against now, and the
// smaller one counts. So backups stop expiring when new ones stop coming, and neither the
// cluster's clock nor this machine's can expire one alone.
func retain(all []Summary, keep time.Duration, now time.Time) map[string]Reason {
	kept := map[string]Reason{}
	var bases []string
	started := startTimes(all, now)
	for i, b := range all {
		newest := newestCovering(all, b.Only)
		var age time.Duration
		if newest != nil {
			age = min(now.Sub(started[i]), newest.Started.Sub(started[i]))
		}
		switch {
		case b.State == leftover, b.State == Archived:
		case b.Extract != nil: // another prune may be writing it
			if now.Sub(b.Extract.Made) <= abandonedAfter {
				kept[b.ID] = KeptRunning
			}
		case b.State != Finished && age <= abandonedAfter:
			kept[b.ID] = keptWithoutManifest(b.State)
			bases = append(bases, b.BuildsOn...)
		case b.State == Unfinished:
		case newest.ID == b.ID:
			kept[b.ID] = KeptNewest
		case age <= keep:
			kept[b.ID] = KeptRecent
		}
	}
	for _, b := range all {
		if kept[b.ID] == "" && slices.Contains(bases, b.ID) {
			kept[b.ID] = KeptBase
		}
	}
	return kept
}

func keptWithoutManifest(state State) Reason {
	switch state {
	case Damaged:
		return KeptDamaged
	case Cold:
		return KeptCold
	}
	return KeptRunning
}

// startTimes returns the times from which the ages of backups count.
//
// A backup's own date is the word of one clock, which may have been behind. The sequence is the
// second witness: a backup that is dated before its predecessors counts as started with the next
// backup that is not, or now.
func startTimes(all []Summary, now time.Time) []time.Time {
	const overlap = time.Hour // backups that start side by side take their numbers in any order
	times := make([]time.Time, len(all))
	var latest time.Time
	var backdated []int
	for i, b := range all {
		times[i] = b.Started
		switch {
		case b.State == leftover, b.State.Unreadable() && b.Sequence == 0: // its place is unknown
		case b.Started.After(now): // a clock that was ahead is no witness
		case b.Started.Before(latest.Add(-overlap)):
			times[i] = now
			backdated = append(backdated, i)
		default:
			latest = b.Started
			for _, earlier := range backdated {
				times[earlier] = latest
			}
			backdated = nil
		}
	}
	return times
}
