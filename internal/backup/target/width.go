package target

import (
	"fmt"
	"time"

	"github.com/dunlindb/dunlin/internal/backup/protocol"
	"github.com/dunlindb/dunlin/internal/input/units"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

// adoptWidth gives the events of a backup the time windows of this cluster, whose width was chosen at
// bootstrap. Every other table keeps the backup's width, as does a copy of the events under another name.
func (s *situation) adoptWidth() {
	saved := &s.wanted.Definition
	if s.holder == nil || s.holder.Identity() != schema.EventsTable || !saved.Windowed() || saved.Window == s.holder.Window {
		return
	}
	adapted := *s.wanted
	adapted.Definition = protocol.WithWindow(*saved, s.holder.Window)
	s.wanted, s.saved = &adapted, saved
}

// widthNotes say how adoptWidth has changed the step's table.
func (st *step) widthNotes() []string {
	if st.saved == nil {
		return nil
	}
	text := func(s schema.Seconds) string { return units.FormatDuration(s.Duration()) }
	wanted := &st.table.Definition
	notes := []string{fmt.Sprintf("%s gets this cluster's time windows of %s; to keep the backup's width, restore into a cluster that was bootstrapped with --events-window %s",
		wanted.FullName(), text(wanted.Window), text(st.saved.Window))}
	switch was, is := st.saved.RetentionPeriod(), wanted.RetentionPeriod(); {
	case is > was:
		notes = append(notes, fmt.Sprintf("the backup's retention of %s is shorter than one window, and counts as %s", text(was), text(is)))
	case is == 0 && was > 0:
		notes = append(notes, fmt.Sprintf(`the backup's retention of %s spans more than %d windows, so %s gets no retention: set a shorter period with "dunlin table set"`,
			text(was), schema.WindowsMax, wanted.FullName()))
	}
	return notes
}

// createTable adds the offline table of a step.
//
// A table of another width never gets the id that it has in the backup. A tail's cursor may hold that
// id and a window's number, and only another id tells the coordinator to doubt the number.
func (st *step) createTable(s schema.Schema, t schema.Table, now time.Time) (schema.Schema, error) {
	create := schema.CreateOffline(t, st.label, now)
	s, err := create(s)
	if err != nil || st.saved == nil || s.Restoring(st.label).ID != st.saved.ID {
		return s, err
	}
	if s, err = schema.Forget(st.saved.ID)(s); err != nil {
		return s, err
	}
	return create(s)
}
