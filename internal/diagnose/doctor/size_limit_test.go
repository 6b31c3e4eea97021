package doctor

import (
	"time"

	"github.com/dunlindb/dunlin/internal/model/schema"
)

// limitEvents gives dunlin.events a size limit that has left it a period; 0: the limit has dropped nothing.
func limitEvents(s *Snapshot, suspended bool, kept time.Duration) {
	events := s.View.Builtin(schema.EventsTable)
	events.Table = new(*events.Table) // the catalog is shared
	events.SizeLimit = schema.SizeLimit{Percent: 80, MinRetention: schema.Seconds(72 * time.Hour), Suspended: suspended}
	if kept > 0 {
		events.SizeLimit.Floor, _ = events.Shape.WindowAt(time.Date(2026, 3, 14, 0, 0, 0, 0, time.UTC))
		s.Members[0].Report.Clock.Machine = events.Shape.WindowStart(events.SizeLimit.Floor).Add(kept)
	}
}
