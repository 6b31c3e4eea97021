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
	KeptBase    Reason = "an unfinished backup builds on it"
)

// retain decides which backups stay. They are sorted by age, and as Prune has first seen them.
//
// A backup's age is measured against the newest backup that replaces it and against now, and the
// smaller one counts. So backups stop expiring when new ones stop coming, and neither the
// cluster's clock nor this machine's can expire one alone.
func retain(all []Summary, keep time.Duration, now time.Time) map[string]Reason {
	kept := map[string]Reason{}
	var bases []string
	for _, b := range all {
		newest := newestCovering(all, b.Only)
		var age time.Duration
		if newest != nil {
			age = min(now.Sub(b.Started), newest.Started.Sub(b.Started))
		}
		switch {
		case b.State == leftover:
		case b.State != Finished && age <= abandonedAfter:
			kept[b.ID] = KeptRunning
			if b.State == Damaged {
				kept[b.ID] = KeptDamaged
			}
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
