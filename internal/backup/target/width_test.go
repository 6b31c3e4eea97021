package target

import (
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/backup/protocol"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

func TestAnotherWidthShortensNoPeriod(t *testing.T) {
	const hour = schema.Seconds(time.Hour)
	const day = 24 * hour
	for name, c := range map[string]struct {
		width, live, saved, want schema.Seconds
		note                     string
	}{
		"a period that fits":        {width: hour, saved: 30 * day, want: 30 * day, note: "--events-window 1d"},
		"no period":                 {width: 7 * day, note: "windows of 7d"},
		"less than a window":        {width: 7 * day, saved: 2 * day, want: 7 * day, note: "counts as 7d"},
		"the most windows":          {width: hour, saved: 4095 * hour, want: 4095 * hour, note: "windows of 1h"},
		"too many windows":          {width: hour, saved: 4096 * hour, note: "gets no retention"},
		"a cluster that keeps more": {width: hour, live: 90 * day, saved: 30 * day, want: 90 * day, note: "does not take"},
	} {
		before := schema.Builtin(1, "dc")
		events := before.Table(schema.EventsTable)
		saved := *events
		saved.ID, saved.Window, saved.Retention, saved.Floor = before.NextTable, day, c.saved, 20_000
		events.Window, events.Retention = c.width, c.live
		facts := situation{wanted: &protocol.RestoreTable{Definition: saved}, label: "this", holder: events}
		facts.adoptWidth()
		steps := []step{facts.step(facts.decide())}

		s, err := createTables(before, nil, steps, time.Now())
		if err == nil {
			s, err = nameTables(s, steps, false, schema.Undo{})
		}
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		restored := s.TableNamed("dunlin", "events")
		if restored.Window != c.width || restored.Retention != c.want || restored.Floor != 0 {
			t.Errorf("%s: the restored table is %+v", name, restored)
		}
		if !s.Dropped.Has(saved.ID) {
			t.Errorf("%s: cursors of the backup's table %d would pass for cursors of table %d", name, saved.ID, restored.ID)
		}
		if notes := strings.Join(steps[0].notes(&before), "\n"); !strings.Contains(notes, c.note) {
			t.Errorf("%s: the notes lack %q:\n%s", name, c.note, notes)
		}
	}
}
