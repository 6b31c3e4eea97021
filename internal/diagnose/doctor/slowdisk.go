package doctor

import (
	"fmt"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/diagnose/diskwatch"
)

const (
	// A disk is slow if an operation has been pending for diskPendingMax, after which peers stop
	// counting on the node, or if slow operations took up diskSlowShareMax of the recent past.
	diskPendingMax   = 3 * time.Second
	diskSlowShareMax = 0.5
)

// diskHangs reports whether the disk has stopped responding. A node that stalls without having
// completed any slow operation has such a disk too.
func (r *Report) diskHangs() bool {
	return r.DiskSpeed.Oldest.Took >= diskwatch.HangsAfter || (r.Stalled != "" && r.DiskSpeed.Slowest.Took == 0)
}

// DiskLags reports whether the member's disk hangs or is very slow.
func (r *Report) DiskLags() bool {
	return r.Stalled != "" || r.DiskSpeed.Oldest.Took >= diskPendingMax || r.DiskSpeed.SlowShare >= diskSlowShareMax
}

// laggingDisk is the finding for a member whose DiskLags.
func laggingDisk(m *Member) client.Finding {
	f := client.Finding{
		Check: "disk-slow", Severity: client.SeverityWarning, Nodes: ids([]*Member{m}),
		Summary: fmt.Sprintf("The disk of node %s is very slow", m.name()),
		Detail:  m.Report.diskEvidence() + " " + m.Report.diskEffect(),
		Fixes: []client.Fix{
			onMachine(m, "Look for errors of the disk", "sudo dmesg --level=err,warn"),
			onMachine(m, "See whether the volume is saturated or throttled", "iostat -x 1 5"),
		},
	}
	if m.Report.diskHangs() {
		f.Check = "disk-hangs"
		f.Summary = fmt.Sprintf("The disk of node %s hangs", m.name())
		f.Fixes = f.Fixes[:1]
	}
	return f
}

func (r *Report) diskEvidence() string {
	const precision = 100 * time.Millisecond
	speed := r.DiskSpeed
	switch {
	case speed.Oldest.Took >= diskwatch.HangsAfter || speed.Oldest.Took > max(speed.Slowest.Took, diskwatch.SlowAfter):
		return fmt.Sprintf("The %s has been pending for %s.", speed.Oldest.Operation, speed.Oldest.Took.Round(precision))
	case speed.Slowest.Took > 0:
		return fmt.Sprintf("Slow operations were pending for %.0f %% of the last %s. The %s took %s.",
			100*speed.SlowShare, diskwatch.Window, speed.Slowest.Operation, speed.Slowest.Took.Round(precision))
	}
	return fmt.Sprintf("It has not completed a sync under %s for seconds.", r.DataDir)
}

func (r *Report) diskEffect() string {
	switch {
	case r.Stalled == "":
		return "Requests that need this replica may time out, and its peers may count it as down."
	case slices.Contains(r.Unready, r.Stalled):
		return "The node refuses all requests until the disk responds again."
	}
	return "The node coordinates no writes. It still serves reads, because too few other nodes have a better disk."
}
