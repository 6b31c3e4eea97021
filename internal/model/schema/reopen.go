package schema

import (
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
)

// A retention cutoff moves back in two catalog versions (ADR 7). The first lowers Floor, so that
// replicas keep the older windows again, and leaves the previous value in RefusedBelow. The second
// clears RefusedBelow, so that coordinators accept rows for those windows.

// Cutoff is the first window that clients can write to; 0 if they can write to all.
func (t *Table) Cutoff() uint32 { return max(t.Floor, t.RefusedBelow) }

// Reopening reports whether the cutoff is later than the table's settings ask for at a time, and
// so is due to move back. The cutoff stands still while the table is offline, or its period is suspended.
func (t *Table) Reopening(now time.Time) bool {
	return t.Offline == nil && !t.RetentionSuspended() && t.Cutoff() > 0 && t.Cutoff() > t.dueCutoff(now)
}

// dueCutoff is the window to which the cutoff may move back at a time.
func (t *Table) dueCutoff(now time.Time) uint32 {
	if t.SizeLimit.Pinned {
		return max(t.firstRetained(now), t.SizeLimit.Floor)
	}
	return t.firstRetained(now)
}

// firstRetained is the first window whose end and the retention period together have not passed.
func (t *Table) firstRetained(now time.Time) uint32 { return t.firstWithin(t.Retention, now) }

// firstWithin is the first window whose end and a period together have not passed. A period of 0 is unlimited.
func (t *Table) firstWithin(period Seconds, now time.Time) uint32 {
	if period <= 0 {
		return 0
	}
	shape := record.Shape{Window: t.Window.Duration()}
	window, err := shape.WindowAt(now.Add(-period.Duration()))
	if err != nil {
		return 0 // before 1970: nothing is that old
	}
	return window
}

// Reopen returns the schema in which a table's cutoff has taken its next step back, and whether
// there was one to take. The caller must have shown that the step is safe.
func (s Schema) Reopen(id uint32, now time.Time) (Schema, bool) {
	t := s.Table(id)
	if t == nil || t.RefusedBelow == 0 && !t.Reopening(now) {
		return s, false
	}
	next := s.Clone()
	t = next.edit(t)
	if t.RefusedBelow > 0 {
		t.RefusedBelow = 0
	} else {
		next.noteFloor(t)
		t.RefusedBelow = t.Floor
		t.Floor = t.dueCutoff(now)
	}
	return next, true
}
