package schema

import (
	"errors"
	"fmt"
	"time"

	"github.com/dunlindb/dunlin/internal/input/units"
)

// SizeLimit lets a table's oldest windows go before their retention period has passed, when disks
// fill (ADR 90). The zero value is no limit.
type SizeLimit struct {
	// Percent is the share of a member's volume that may be in use.
	Percent int `json:"max_disk_percent"`
	// MinRetention is how long a window stays after its end, however full the disks are.
	MinRetention Seconds `json:"min_retention_seconds"`
	// Suspended says that the limit drops nothing until it is set again.
	Suspended bool `json:"suspended,omitempty"`
	// Floor is the window to which the limit last raised the table's cutoff; 0: it has dropped nothing.
	Floor uint32 `json:"floor,omitempty"`
	// Pinned keeps the table's cutoff from moving back below Floor, until the settings change.
	Pinned bool `json:"pinned,omitempty"`
	// Repeats counts how often the same settings were given again, which ends the stop after a drop that
	// freed no space. It needs no feature level: a release that does not know it has no such stop.
	Repeats uint32 `json:"repeats,omitempty"`
}

// SetSince reports whether an operator has set the limit since it had an earlier value, also to the same settings.
func (l SizeLimit) SetSince(earlier SizeLimit) bool {
	turnedOff := l.Floor == 0 && earlier.Floor > 0
	return turnedOff || l.Percent != earlier.Percent || l.MinRetention != earlier.MinRetention || l.Repeats != earlier.Repeats
}

// IsSet reports whether there is a limit, in force or suspended.
func (l SizeLimit) IsSet() bool { return l.Percent > 0 }

// InForce reports whether the limit may drop windows.
func (l SizeLimit) InForce() bool { return l.IsSet() && !l.Suspended }

func (l SizeLimit) suspended() SizeLimit {
	l.Suspended = l.IsSet()
	return l
}

// ProtectedFrom is the first window that the minimum period keeps at a time. It is 0 unless a limit is in force.
func (t *Table) ProtectedFrom(now time.Time) uint32 {
	if t.Offline != nil || !t.SizeLimit.InForce() {
		return 0
	}
	return t.firstWithin(t.SizeLimit.MinRetention, now)
}

// ShortenedTo returns how far back the table is complete, if the size limit has dropped windows that
// the retention period would still keep.
func (t *Table) ShortenedTo(now time.Time) (kept time.Duration, shortened bool) {
	if t.SizeLimit.Floor <= t.firstWithin(t.RetentionPeriod(), now) {
		return 0, false
	}
	shape := t.Shape()
	return now.Sub(shape.WindowStart(max(t.Floor, t.SizeLimit.Floor))), true
}

// DropForSize raises a table's cutoff to a window, and pins it there. It refuses a window that the
// minimum period keeps at a time which has passed.
func DropForSize(id, window uint32, passed time.Time) Change {
	return func(s Schema) (Schema, error) {
		next, err := s.WithFloor(id, window)
		if err != nil {
			return s, err
		}
		t := next.edit(next.Table(id))
		if window > t.ProtectedFrom(passed) {
			return s, fmt.Errorf("schema: table %s: no size limit allows a cutoff at window %d", t.FullName(), window)
		}
		t.SizeLimit.Floor, t.SizeLimit.Pinned = window, true
		return next, nil
	}
}

// setSizeLimit applies a change to a table that already has the change's retention period.
func (t *Table) setSizeLimit(change Settings, before *Table) error {
	limit, err := t.SizeLimit.with(change.MaxDiskPercent, change.MinRetention)
	if err != nil {
		return err
	}
	was, period := before.SizeLimit, t.RetentionPeriod()
	// A repetition moves no cutoff back. ALTER TABLE repeats the period with every option, and a deployment
	// script repeats its command with every run.
	changed := limit.Percent != was.Percent || limit.MinRetention != was.MinRetention || period != before.RetentionPeriod()
	resumed := was.Suspended && !limit.Suspended
	if (changed || resumed) && period > 0 && period < limit.MinRetention {
		return fmt.Errorf(`a retention of %s is shorter than the size limit's minimum period of %s: give a longer retention, or a shorter minimum with "dunlin table set --min-retention"`,
			units.FormatDuration(period.Duration()), units.FormatDuration(limit.MinRetention.Duration()))
	}
	if changed {
		limit.Pinned = false
	}
	given := change.MaxDiskPercent != nil || change.MinRetention != nil
	if given && limit.IsSet() && !limit.SetSince(was) {
		limit.Repeats++
	}
	t.SizeLimit = limit
	return nil
}

// with returns the limit with other settings; nil leaves a setting as it is.
func (l SizeLimit) with(percent *int, minimum *time.Duration) (SizeLimit, error) {
	switch {
	case percent == nil:
	case *percent == 0:
		l = SizeLimit{}
	case minimum == nil && !l.InForce(): // the minimum of a suspended limit may be out of date
		return l, errors.New("a size limit needs a minimum period, which it never deletes: add --min-retention, such as 3d")
	default:
		l.Percent, l.Suspended = *percent, false
	}
	if minimum == nil {
		return l, nil
	}
	if l.Percent == 0 {
		return l, errors.New("a minimum period needs a size limit: give --max-disk, such as 80%")
	}
	l.MinRetention = Seconds(*minimum)
	return l, nil
}

// inheritSizeLimit is for a table that comes online in place of a holder, which may be nil. The
// holder's settings are the operator's latest choice. The limit is suspended, because the rows that
// come back would be the first to go, and no preview has counted them.
func (t *Table) inheritSizeLimit(holder *Table) {
	switch {
	case holder == nil || !t.Windowed():
	case holder.SizeLimit.IsSet():
		t.SizeLimit.Percent, t.SizeLimit.MinRetention = holder.SizeLimit.Percent, holder.SizeLimit.MinRetention
	case holder.Identity() == t.Identity(): // the limit was turned off since the TRUNCATE
		t.SizeLimit = SizeLimit{}
	}
	t.SizeLimit = t.SizeLimit.suspended()
}

// suspendSizeLimit is for a table of a cloned schema.
func (s *Schema) suspendSizeLimit(id uint32) {
	if t := s.Table(id); t != nil && t.SizeLimit.InForce() {
		s.edit(t).SizeLimit = t.SizeLimit.suspended()
	}
}

func (t *Table) validateSizeLimit() error {
	minimum := t.SizeLimit.MinRetention.Duration()
	switch {
	case t.SizeLimit == SizeLimit{}:
	case !t.Windowed():
		return errors.New("a size limit needs time windows, which are set when a table is created")
	case t.SizeLimit.Percent < 1 || t.SizeLimit.Percent > 99:
		return fmt.Errorf("a size limit of %d%%: give 1%% to 99%%", t.SizeLimit.Percent)
	case minimum < WindowMin || minimum%time.Second != 0:
		return fmt.Errorf("a minimum period of %s: give whole seconds, %s or more", units.FormatDuration(minimum), units.FormatDuration(WindowMin))
	}
	return nil
}
