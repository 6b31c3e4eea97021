package doctor

import (
	"fmt"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/input/units"
)

// The finding is a warning for as long as that of a crash, and then a note.
const lostWritesNoteFor = 30 * 24 * time.Hour

// LostWrites counts the starts at which a member lacked synced writes that it had acknowledged.
type LostWrites struct {
	Count int64         `json:"count"`
	Age   time.Duration `json:"age"` // of the last one
}

func (e *exam) checkLostWrites() {
	for _, m := range e.reporting() {
		lost := m.Report.LostWrites
		if lost == nil || lost.Age >= lostWritesNoteFor {
			continue
		}
		e.add(client.Finding{
			Check: "lost-synced-writes", Severity: bugSeverity(lost.Age), Nodes: ids([]*Member{m}),
			Summary: fmt.Sprintf("Node %s came back %s ago without synced writes that it had acknowledged", m.name(), about(lost.Age)),
			Detail: fmt.Sprintf("That has happened %s. Unless its directory was copied or damaged, its disk, controller or hypervisor reports syncs from a volatile cache. "+
				"Anti-entropy restores what another replica has, but a power cut of several such nodes loses acknowledged writes.", units.Count(lost.Count, "time", "times")),
			Fixes: []client.Fix{onMachine(m, "Find the disk, and turn its write cache off or replace it", "df "+Quote(m.Report.DataDir))},
		})
	}
}
