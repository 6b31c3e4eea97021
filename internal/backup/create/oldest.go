package create

import (
	"time"

	"github.com/dunlindb/dunlin/internal/backup"
	"github.com/dunlindb/dunlin/internal/backup/coverage"
	"github.com/dunlindb/dunlin/internal/backup/protocol"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

// oldestWindows has, by table id, the first window with rows. It is 0 if some layer does not name its windows.
type oldestWindows map[uint32]uint32

func (o oldestWindows) add(table uint32, layers []protocol.Stored) {
	for i := range layers {
		if layers[i].Content == nil {
			o[table] = 0
		}
		for _, g := range layers[i].Groups() {
			if oldest, seen := o[table]; !seen || g.Window < oldest {
				o[table] = g.Window
			}
		}
	}
}

// describe returns a table of the manifest. That of the events also has what an archive needs.
func (j *job) describe(t *schema.Table) backup.Table {
	table := backup.Table{Definition: t, Lineage: lineageOf(t)}
	if t.FullName() == backup.EventsTable {
		table.Complete = j.catalog.Events
		table.Oldest = j.oldestTime(t)
		table.Expiries = j.ttls.found.Within(coverage.Since(coverage.At(t.FloorTime())))
		table.RecordsTTLs = true
		table.Continuity = j.continuity
		table.Continuity.LostMeanwhile = j.lossBefore[t.ID] != j.catalog.LastLoss()
	}
	return table
}

func (j *job) oldestTime(t *schema.Table) time.Time {
	window, hasRows := j.oldest[t.ID]
	switch {
	case !hasRows:
		return j.writer.Header().Started
	case window == 0:
		return time.Time{}
	}
	shape := t.Shape()
	return shape.WindowStart(window)
}
