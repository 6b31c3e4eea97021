package doctor

import (
	"fmt"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/input/cqlname"
	"github.com/dunlindb/dunlin/internal/input/units"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

// checkSizeLimits warns only of a suspended or stopped limit. A limit that does its work leaves the cluster
// healthy, and checkDisks warns of a disk that fills all the same.
func (e *exam) checkSizeLimits() {
	for _, t := range e.View.OnlineTables() {
		if t.SizeLimit.Suspended {
			e.add(client.Finding{
				Check: "size-limit", Severity: client.SeverityWarning,
				Summary: fmt.Sprintf("The size limit of %s is suspended", t.FullName()),
				Detail:  "Since a recovery, undrop, merge or restore, the limit drops nothing, so the disks can fill.",
				Fixes:   []client.Fix{e.anywhere("If this limit is still right, set it again", SizeLimitCommand(t.Table))},
			})
		}
		if t.SizeLimit.InForce() {
			e.checkShortened(t.Table)
			e.checkStopped(t.Table)
			e.checkOverLimit(t.Table)
		}
	}
}

func (e *exam) checkShortened(t *schema.Table) {
	kept, shortened := t.ShortenedTo(e.member(e.Self).Report.Clock.Machine)
	if !shortened {
		return
	}
	e.add(client.Finding{
		Check: "size-limit", Severity: client.SeverityNote,
		Summary: fmt.Sprintf("The size limit leaves %s only %s", t.FullName(), units.FormatKept(kept)),
		Detail:  fmt.Sprintf("Disks were over %d%%, so the oldest windows were dropped early. To keep more, add space or nodes, or write less.", t.SizeLimit.Percent),
		Fixes:   []client.Fix{e.anywhere("Find the largest tables", "dunlin status")},
	})
}

func (e *exam) checkStopped(t *schema.Table) {
	stopped := e.where(func(m *Member) bool { return m.Report != nil && m.Report.Retention.LimitStopped })
	if len(stopped) == 0 {
		return
	}
	e.add(client.Finding{
		Check: "size-limit", Severity: client.SeverityWarning, Nodes: ids(stopped),
		Summary: fmt.Sprintf("The size limit of %s has stopped on %s", t.FullName(), units.Count(len(stopped), "node", "nodes")),
		Detail: "Its last drop freed too little space, so no more windows go for those disks, and they can fill. " +
			"Probably snapshots of the volume, or hard links, keep the dropped files. Delete them: the limit continues when the space returns.",
		Fixes: []client.Fix{e.anywhere("If another program has taken the space instead, set the limit again", SizeLimitCommand(t))},
	})
}

func (e *exam) checkOverLimit(t *schema.Table) {
	over := e.where(func(m *Member) bool {
		return m.Report != nil && m.Report.Retention.OverLimit[t.ID] != "" && !m.Report.Retention.LimitStopped
	})
	if len(over) == 0 {
		return
	}
	e.add(client.Finding{
		Check: "size-limit", Severity: client.SeverityNote, Nodes: ids(over),
		Summary: fmt.Sprintf("%s over the size limit of %s", units.Count(len(over), "disk is", "disks are"), t.FullName()),
		Detail:  fmt.Sprintf("Node %s drops no window now: %s.", over[0].name(), over[0].Report.Retention.OverLimit[t.ID]),
		Fixes:   []client.Fix{e.anywhere("See how full each disk is", SizeLimitCommand(t)+" --dry-run")},
	})
}

// SizeLimitCommand returns the command that puts a table's size limit in force.
func SizeLimitCommand(t *schema.Table) string {
	return fmt.Sprintf("dunlin table set %s --max-disk %d%% --min-retention %s",
		cqlname.Argument(t.FullName()), t.SizeLimit.Percent, units.FormatDuration(t.SizeLimit.MinRetention.Duration()))
}
