package target

import (
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/backup/protocol"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

func TestRestoreShortensNoPeriod(t *testing.T) {
	const day = schema.Seconds(24 * time.Hour)
	type period struct{ inForce, suspended schema.Seconds }
	backup := period{inForce: 30 * day}
	for name, c := range map[string]struct {
		live    period
		hasRows bool
		want    period
	}{
		"longer":                     {live: period{inForce: 90 * day}, want: period{inForce: 90 * day}},
		"shorter":                    {live: period{inForce: 7 * day}, hasRows: true, want: backup},
		"suspended":                  {live: period{suspended: 30 * day}, want: period{suspended: 30 * day}},
		"unlimited":                  {hasRows: true},
		"the table of a new cluster": {want: backup},
	} {
		s := schema.Builtin(1, "dc")
		events := s.Table(schema.EventsTable)
		saved := protocol.RestoreTable{Definition: *events}
		saved.Definition.Retention = backup.inForce
		events.Retention, events.SuspendedRetention = c.live.inForce, c.live.suspended
		facts := situation{wanted: &saved, label: "this", replace: true, holder: events, hasRows: c.hasRows}
		steps := []step{facts.step(facts.decide())}

		s, err := createTables(s, nil, steps, time.Now())
		if err == nil {
			s, err = nameTables(s, steps, true, schema.Undo{})
		}
		if err != nil {
			t.Fatal(err)
		}
		restored := s.TableNamed("dunlin", "events")
		if got := (period{restored.Retention, restored.SuspendedRetention}); got != c.want || restored.ID == events.ID {
			t.Errorf("%s: table %d has the period %+v, want %+v", name, restored.ID, got, c.want)
		}
		if !sameSettings(restored, &saved.Definition) {
			t.Errorf("%s: a second run would take the table for altered", name)
		}
	}
}
