package sizelimit

import (
	"fmt"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/input/units"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

const (
	obstacleMeasuring = "the disks are being measured again"
	obstacleWaiting   = "the space of the last drop has not returned yet"
	obstacleStopped   = "the limit has stopped, because its last drop freed too little space, probably because of snapshots of the volume: " +
		"delete them, or set the limit again to try another small step"
)

// withheldBecause says why a member's disk justifies no drop whatever its use; it is empty if it may.
func (d *disk) withheldBecause() string {
	switch {
	case d.Stopped:
		return obstacleStopped
	case d.Withheld:
		return obstacleWaiting
	}
	return ""
}

// pause says why no limit may drop anything now; it is empty if they may. A move, a restore and a
// merge take space for a while, and bring old rows. Tables share the disks, so each pauses all limits.
func pause(d *document.Document, passed time.Time) string {
	if d.Layout.Change != nil {
		return "a topology change is in progress"
	}
	for _, t := range d.Schema.Tables {
		switch {
		case t.Restoring() || (t.Offline == nil && t.Restored.Pending):
			return fmt.Sprintf("a restore of %s is unfinished", t.ClientName())
		case t.Merging():
			return fmt.Sprintf("a merge of %s is unfinished", t.ClientName())
		case t.RetiredAt(passed) > t.Floor:
			return fmt.Sprintf("the retention period of %s is about to drop windows", t.FullName())
		}
	}
	if passed.IsZero() {
		return "the time is not confirmed yet, which takes five minutes after a start, and a day on a new single node"
	}
	return ""
}

// obstacle says why a plan leaves a disk that has rows of a table over that table's limit. It is
// empty if the plan leaves no such disk.
func (p *plan) obstacle(t *schema.Table) string {
	pressed := func(l *load) bool { return l.over(t.SizeLimit.Percent) && len(l.Windows[t.ID]) > 0 }
	hasOldRows := func(l *load) bool { return pressed(l) && l.droppable[t.ID]+l.delayed[t.ID] > 0 }
	isDelayed := func(l *load) bool { return pressed(l) && l.delayed[t.ID] > 0 }
	switch {
	case !slices.ContainsFunc(p.loads, pressed):
		return ""
	case t.SizeLimit.Suspended:
		return "the limit is suspended"
	case !slices.ContainsFunc(p.loads, hasOldRows):
		return "all remaining windows are within the minimum period"
	case slices.ContainsFunc(p.loads, func(l *load) bool { return l.Stopped }):
		return obstacleStopped
	case slices.ContainsFunc(p.loads, func(l *load) bool { return l.Withheld }):
		return obstacleWaiting
	case !p.witnessed(hasOldRows):
		return "only one node with old rows of the table is known to be over the limit, and two must be"
	case slices.ContainsFunc(p.loads, isDelayed):
		return fmt.Sprintf(`deletion lags %s behind the clocks, so newer windows go only when the disks are nearly full: if the time is right, run "dunlin clock confirm"`,
			units.FormatDuration(max(p.lag.Round(time.Minute), time.Minute)))
	}
	return "other data has taken so much space that dropping windows would not bring the disks under the limit"
}
