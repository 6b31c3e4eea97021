package doctor

import (
	"fmt"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/input/units"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

// checkEventsWindow finds members whose setting names another width than the cluster has. Their
// operator may have sized the disks for that width.
func (e *exam) checkEventsWindow() {
	events := e.View.Builtin(schema.EventsTable)
	if events == nil {
		return
	}
	var differing []*Member
	for _, m := range e.reporting() {
		if set := m.Report.EventsWindow; set != 0 && set != events.Window.Duration() {
			differing = append(differing, m)
		}
	}
	if len(differing) == 0 {
		return
	}
	width := units.FormatDuration(events.Window.Duration())
	e.add(client.Finding{
		Check: "events-window", Severity: client.SeverityNote,
		Summary: fmt.Sprintf("The events have time windows of %s, but events.window differs on %s", width, names(differing)),
		Detail: fmt.Sprintf("The setting applies only at bootstrap, and all nodes use the cluster's width. Set events.window to %s, or remove the setting. "+
			"To change the width, restore a backup into a new cluster (docs/plan.md).", width),
	})
}
