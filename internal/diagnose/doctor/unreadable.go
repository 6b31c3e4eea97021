package doctor

import (
	"fmt"
	"strings"

	"github.com/dunlindb/dunlin/client"
)

// checkUnreadableFiles finds read errors that last. They need no quarantine: the disk may fail as a
// whole, or the file may hold no rows.
func (e *exam) checkUnreadableFiles(m *Member) {
	files := m.Report.Repair.UnreadableFiles
	if len(files) == 0 {
		return
	}
	f := client.Finding{
		Check: "unreadable-files", Severity: client.SeverityWarning, Nodes: ids([]*Member{m}),
		Summary: fmt.Sprintf("The disk of node %s cannot read %s", m.name(), fileList(files)),
		Detail: fmt.Sprintf("Reads in %s fail with an I/O error. The node keeps the data and retries. "+
			"It replaces a block of rows only after another replica has read those rows.", m.Report.DataDir),
		Fixes: []client.Fix{onMachine(m, "Check the disk or the storage service", "sudo dmesg --level=err,crit")},
	}
	f.Fixes = append(append(f.Fixes, e.reviveAll(e.where(e.down))...), e.leaveDisk(m))
	e.add(f)
}

// fileList names the first few of some files.
func fileList(files []string) string {
	const named = 3
	if len(files) <= named {
		return strings.Join(files, ", ")
	}
	return strings.Join(files[:named], ", ") + " and others"
}

// isDamaged reports whether a member has data that it cannot read now.
func isDamaged(m *Member) bool {
	return m.Report != nil && len(m.Report.Repair.Quarantined)+len(m.Report.Repair.UnreadableFiles) > 0
}

// blameDamage has a finding on blocked tombstone GC name the damaged members. There must be some. No
// replica can verify a range with a damaged peer, so the healthy members are among the blockers too.
func (e *exam) blameDamage(f *client.Finding) {
	damaged := e.where(isDamaged)
	m := damaged[0]
	f.Nodes = ids(damaged)
	f.Detail = fmt.Sprintf("Node %s cannot read some of its data. Until that ends, deleted and expired data keeps its space on all nodes.", m.name())
	f.Fixes = []client.Fix{e.at(m, "See what the repair is waiting for", "dunlin repair status")}
}
