package schema

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/input/units"
	"github.com/dunlindb/dunlin/internal/model/types"
)

// The bounds of windows. Every window that a slice crosses costs a seek, so a
// table is meant to have some hundreds; a retention may not ask for more than
// WindowsMax.
const (
	WindowMin  = time.Hour
	WindowsMax = 4096
)

func (t *Table) validateWindows() error {
	if !t.Windowed() {
		if t.Window < 0 || t.RetentionPeriod() != 0 || t.Cutoff() != 0 {
			return errors.New("only a table with time windows can have a retention period")
		}
		return nil
	}
	if t.Window.Duration() < WindowMin || t.Window.Duration()%time.Second != 0 {
		return fmt.Errorf("a window of %s: give whole seconds, %s or more", units.FormatDuration(t.Window.Duration()), units.FormatDuration(WindowMin))
	}
	if c := t.ColumnsOf(Clustering); len(c) == 0 || (c[0].Type.Kind != types.KindTimeUUID && c[0].Type.Kind != types.KindTimestamp) {
		return errors.New("time windows need a timeuuid or timestamp as the first clustering column")
	}
	for _, c := range t.Columns {
		if c.Role == Static {
			return fmt.Errorf("static column %s: a table with time windows cannot have static columns, because windows are dropped separately", c.Name)
		}
	}
	return t.checkRetention(t.Retention.Duration())
}

// checkRetention refuses a retention that the table cannot keep.
func (t *Table) checkRetention(d time.Duration) error {
	switch {
	case d < 0 || d%time.Second != 0:
		return fmt.Errorf("a retention of %s: give whole seconds, or 0 for unlimited", units.FormatDuration(d))
	case !t.Windowed() && d > 0:
		return errors.New("retention needs time windows, which are set when a table is created; use a TTL to expire single rows")
	case d > 0 && d < t.Window.Duration() && t.Identity() == EventsTable:
		return fmt.Errorf("a retention of %s is shorter than the table's window of %s: give at least that, or 0 for unlimited; "+
			"a shorter period needs a rule by prefix, or a new cluster with --events-window (see docs/retention.md)",
			units.FormatDuration(d), units.FormatDuration(t.Window.Duration()))
	case d > 0 && d < t.Window.Duration():
		return fmt.Errorf("a retention of %s is shorter than the table's window of %s: give at least that, or 0 for unlimited",
			units.FormatDuration(d), units.FormatDuration(t.Window.Duration()))
	case d > 0 && d/t.Window.Duration() >= WindowsMax:
		return fmt.Errorf("a retention of %s spans more than %d windows of %s: give at most %s, or 0 for unlimited",
			units.FormatDuration(d), WindowsMax, units.FormatDuration(t.Window.Duration()),
			units.FormatDuration(((WindowsMax - 1) * t.Window.Duration()).Truncate(24*time.Hour)))
	}
	return nil
}

// RetiredAt returns the floor that the table's retention asks for at a time: the
// first window whose end and retention together have not passed. It is never
// below the table's floor, which only Reopen lowers. The floor of an
// offline table stands still.
func (t *Table) RetiredAt(now time.Time) uint32 {
	if !t.Windowed() || t.Retention <= 0 || t.Offline != nil {
		return t.Floor
	}
	return max(t.Floor, t.firstRetained(now))
}

// WithRetention returns the schema with a table's retention changed; 0 keeps
// rows for ever. That ends a suspension. Floors stay where they are.
func (s Schema) WithRetention(keyspace, table string, d time.Duration) (Schema, error) {
	next := s.Clone()
	t := next.edit(next.TableNamed(keyspace, table))
	if t == nil {
		return s, &NotFoundError{Table: keyspace + "." + table}
	}
	if err := t.checkRetention(d); err != nil {
		return s, fmt.Errorf("schema: table %s: %w", t.FullName(), err)
	}
	t.Retention, t.SuspendedRetention = Seconds(d), 0
	return next, nil
}

// WithFloor returns the schema with a table's floor raised to a window: rows of
// windows below it are gone for good.
func (s Schema) WithFloor(id, window uint32) (Schema, error) {
	next := s.Clone()
	t := next.edit(next.Table(id))
	switch {
	case t == nil:
		return s, &NotFoundError{Table: fmt.Sprintf("number %d", id)}
	case !t.Windowed():
		return s, fmt.Errorf("schema: table %s has no time windows", t.FullName())
	case window < t.Floor:
		return s, fmt.Errorf("schema: table %s: the retention cutoff cannot move back from window %d to %d", t.FullName(), t.Floor, window)
	}
	t.Floor = window
	return next, nil
}

// RaiseFloors returns the schema with every floor, and the cutoff of every stream rule, where its
// period asks for it at a time, and whether any rose.
func (s Schema) RaiseFloors(now time.Time) (Schema, bool) {
	next, rose := s.Clone(), false
	for _, t := range next.Tables {
		floor, rules := t.RetiredAt(now), t.StreamRules.raised(now)
		if floor > t.Floor || !slices.Equal(rules, t.StreamRules) {
			t = next.edit(t)
			t.Floor, t.StreamRules = floor, rules
			rose = true
		}
	}
	return next, rose
}
