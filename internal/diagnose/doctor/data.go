package doctor

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/input/units"
)

func (e *exam) checkLostData() {
	for _, m := range e.reporting() {
		f := client.Finding{
			Check: "data-lost", Nodes: ids([]*Member{m}),
			Fixes: []client.Fix{{Description: "Find a backup to restore the rows from", Command: "dunlin backup list " + e.backupDestination()}},
		}
		switch r := m.Report.Repair; {
		case r.LostRanges > 0:
			f.Severity = client.SeverityCritical
			f.Summary = fmt.Sprintf("Node %s has lost data in %s", m.name(), units.Count(r.LostRanges, "range", "ranges"))
			f.Detail = `Blocks were damaged, and no other replica had their rows. Its log has the details, under "damaged data is lost". This is shown until the node restarts.`
		case r.PossiblyLostRanges > 0:
			f.Severity = client.SeverityWarning
			f.Summary = fmt.Sprintf("Node %s may have lost data in %s", m.name(), units.Count(r.PossiblyLostRanges, "range", "ranges"))
			f.Detail = `A row that was damaged on all replicas is gone. After a damaged log, deleted rows may be back. The node's log says "all replicas are damaged among the same keys" or "no healthy replica can check". This is shown until the node restarts.`
		default:
			continue
		}
		e.add(f)
	}
}

func (e *exam) checkDamage() {
	for _, m := range e.reporting() {
		r := m.Report.Repair
		e.checkUnreadableFiles(m)
		if len(r.Quarantined) == 0 {
			e.checkCorruptReads(m)
			continue
		}
		f := client.Finding{
			Check: "damaged-blocks", Severity: client.SeverityWarning, Nodes: ids([]*Member{m}),
			Summary: fmt.Sprintf("Node %s cannot read parts of %s", m.name(), units.Count(len(r.Quarantined), "range", "ranges")),
			Detail:  "Its disk may be failing. Other replicas serve the damaged keys, and the node copies them back once all replicas are up.",
			Fixes: []client.Fix{
				e.at(m, "See what the repair is waiting for", "dunlin repair status"),
				e.leaveDisk(m),
			},
		}
		if e.alone() {
			f.Detail = "Its disk may be failing, and there is no other replica. The node is still locating the damage, " +
				`which can take a minute. The ranges then show as lost, and "dunlin repair accept-loss" gives up the damaged rows.`
		}
		if r.Undecodable == len(r.Quarantined) {
			f.Detail = "The rows are intact, but this release cannot decode them. Run the release that wrote them."
			f.Fixes = f.Fixes[:1]
		}
		if r.Unreadable > 0 {
			f.Severity = client.SeverityCritical
			f.Detail = "Its disk may be failing, and no replica can read the damaged rows. Reads of the rows that are in doubt fail until you accept the loss. " +
				"If you have moved files such as rows/*.log out of its data directory, stop the node and put them back instead."
			f.Fixes = []client.Fix{e.at(m, "Give up the damaged rows; deleted or older rows may reappear", "dunlin repair accept-loss")}
		}
		if r.Unreadable > 0 && len(r.UnreadableFiles) > 0 {
			f.Detail = "No replica can read the rows now, and reads of the rows that are in doubt fail. The disk's read errors may pass, " +
				"and nothing is lost then. Accept the loss only if the disk cannot recover."
		}
		e.add(f)
	}
}

// leaveDisk is the fix for a disk that keeps failing. The only node of a cluster cannot be replaced.
func (e *exam) leaveDisk(m *Member) client.Fix {
	if e.alone() {
		return e.anywhere("If damage recurs, take a backup, and restore it on another disk", "dunlin backup create "+e.backupDestination())
	}
	return e.anywhere("If damage recurs, stop the node and replace it", "dunlin node replace "+m.shortID())
}

// checkCorruptReads finds damage that needed no quarantine, or has left it.
func (e *exam) checkCorruptReads(m *Member) {
	r := m.Report.Repair
	if r.CorruptReads+len(r.ReplacedFiles) == 0 || r.LostRanges+r.PossiblyLostRanges > 0 {
		return
	}
	files := "The log has the errors."
	if len(r.ReplacedFiles) > 0 {
		files = fmt.Sprintf("It has replaced unreadable parts of %s.", fileList(r.ReplacedFiles))
	}
	e.add(client.Finding{
		Check: "disk-errors", Severity: client.SeverityNote, Nodes: ids([]*Member{m}),
		Summary: fmt.Sprintf("Node %s has read damaged blocks since it started", m.name()),
		Detail:  "No rows are in quarantine now, but its disk may be failing. " + files + " This finding stays until the node restarts.",
		Fixes:   []client.Fix{e.leaveDisk(m)},
	})
}

// checkVoting leaves a member with ranges in quarantine to checkDamage.
func (e *exam) checkVoting() {
	for _, m := range e.reporting() {
		r := m.Report.Repair
		if len(r.Nonvoting) == 0 || len(r.Quarantined) > 0 {
			continue
		}
		e.add(client.Finding{
			Check: "nonvoting", Severity: client.SeverityWarning, Nodes: ids([]*Member{m}),
			Summary: fmt.Sprintf("Node %s takes no part in conditional writes in %s", m.name(), units.Count(len(r.Nonvoting), "range", "ranges")),
			Detail:  "It has lost data to a damaged block or log: check its disk. It votes again once all other replicas are up and have verified those ranges.",
			Fixes:   append(e.reviveAll(e.where(e.down)), e.at(m, "Compare the replicas now", "dunlin repair now")),
		})
	}
}

// checkHints finds old hints for members that are up. Those for the others are to be expected.
func (e *exam) checkHints() {
	for _, holder := range e.reporting() {
		for _, h := range holder.Report.Hints {
			target := e.member(h.Target)
			if h.Age <= hintAgeMax || target == nil || !target.responded() {
				continue
			}
			f := client.Finding{
				Check: "old-hints", Severity: client.SeverityWarning, Nodes: ids([]*Member{holder, target}),
				Summary: fmt.Sprintf("Node %s holds %s for node %s, which is up", holder.name(), units.Count(h.Count, "hint", "hints"), target.name()),
				Detail:  fmt.Sprintf("The oldest is %s old. Reads at consistency level ONE may miss those writes.", about(h.Age)),
				Fixes:   []client.Fix{e.at(holder, "Replay them now", "dunlin hints drain --wait")},
			}
			if h.LastError != "" {
				f.Detail += fmt.Sprintf(" The last replay failed: %s.", h.LastError)
			}
			e.add(f)
		}
	}
}

// checkRepair makes one finding for all members that lag, since one bad node makes all its peers lag.
func (e *exam) checkRepair() {
	if off := e.where(func(m *Member) bool { return m.Report != nil && m.Report.Repair.Off }); len(off) > 0 {
		e.add(client.Finding{
			Check: "repair-off", Severity: client.SeverityWarning, Nodes: ids(off),
			Summary: "Anti-entropy is turned off on " + names(off),
			Detail:  "Replicas that missed writes stay behind, tombstones are never removed, and the topology cannot change.",
			Fixes:   []client.Fix{onMachine(off[0], "Set antientropy.enabled to true, and restart the node, for example with systemd", "sudo systemctl restart dunlin")},
		})
	}
	lagging := e.where(func(m *Member) bool { return m.Report != nil && m.Report.Repair.Unverified > unverifiedMax })
	if len(lagging) == 0 {
		return
	}
	slices.SortStableFunc(lagging, func(a, b *Member) int { return cmp.Compare(b.Report.Repair.Unverified, a.Report.Repair.Unverified) })
	worst := lagging[0]
	f := client.Finding{
		Check: "repair-lag", Severity: client.SeverityWarning, Nodes: ids(lagging),
		Summary: "Repair lags on " + names(lagging),
		Detail: fmt.Sprintf("Some ranges have not been compared with another replica for %s. If no node is down, raise antientropy.cpu_percent.",
			about(worst.Report.Repair.Unverified)),
		Fixes: e.reviveAll(e.where(e.down)),
	}
	f.Fixes = append(f.Fixes, e.at(worst, "Compare the replicas now", "dunlin repair now"))
	e.add(f)
}

// checkTombstoneGC starts with a note, because every restart of a node blocks the GC for a while.
func (e *exam) checkTombstoneGC() {
	var blockers []*Member
	var worst GCBlocker
	for _, b := range e.GCBlockers {
		m := e.member(b.Node)
		if m == nil {
			continue
		}
		if len(blockers) == 0 || e.explainsMore(b, worst) {
			worst = b
		}
		blockers = append(blockers, m)
	}
	if len(blockers) == 0 {
		return
	}
	m := e.member(worst.Node)
	f := client.Finding{
		Check: "tombstone-gc", Severity: client.SeverityNote, Nodes: ids(blockers),
		Summary: "Tombstone GC has been blocked for " + about(worst.Age),
		Detail:  fmt.Sprintf("Node %s %s. Until that ends, deleted and expired data keeps its space on all nodes.", m.name(), worst.Reason),
	}
	if slices.ContainsFunc(e.GCBlockers, func(b GCBlocker) bool { return b.Age > gcBlockedMax }) {
		f.Severity = client.SeverityWarning
	}
	switch {
	case e.down(m):
		f.Fixes = []client.Fix{e.revive(m)}
	case slices.ContainsFunc(e.reporting(), isDamaged):
		e.blameDamage(&f)
	case m.Report != nil:
		f.Fixes = []client.Fix{e.at(m, "Replay its hints", "dunlin hints drain"), e.at(m, "Compare its replicas now", "dunlin repair now")}
	default:
		f.Fixes = []client.Fix{e.anywhere("See all that it waits for", "dunlin repair status")}
	}
	e.add(f)
}

// explainsMore prefers a member that is down, for which the others wait, and then the older blocker.
func (e *exam) explainsMore(a, b GCBlocker) bool {
	if down := e.down(e.member(a.Node)); down != e.down(e.member(b.Node)) {
		return down
	}
	return a.Age > b.Age
}

func (e *exam) checkBackup() {
	limit := backupAgeDefault
	if e.BackupMaxAge != nil {
		limit = *e.BackupMaxAge
	}
	f := client.Finding{
		Check: "backup", Severity: client.SeverityWarning,
		Fixes: []client.Fix{e.anywhere("Back up now, and check the schedule", "dunlin backup create "+e.backupDestination())},
	}
	switch last := e.LastBackup; {
	case limit == 0:
		return
	case last != nil && last.Age > limit:
		f.Summary = fmt.Sprintf("The last backup is %s old", about(last.Age))
		f.Detail = fmt.Sprintf("It is %s, in %s. The limit is %s (--backup-max-age).", last.ID, last.Destination, about(limit))
	case last == nil && (e.BackupMaxAge != nil || e.inProductionFor(limit)):
		f.Summary = "The cluster has never been backed up"
		f.Detail = "Replicas do not protect against a mistaken DELETE or a lost site. Backups of single tables do not count. --backup-max-age 0 turns this check off."
	default:
		return
	}
	e.add(f)
}

// inProductionFor tells a cluster that needs a backup from a new one, and from one on loopback
// addresses such as "dunlin dev".
func (e *exam) inProductionFor(d time.Duration) bool {
	return slices.ContainsFunc(e.reporting(), func(m *Member) bool {
		ip, _ := netip.ParseAddr(m.host()) // a name gives the zero address, which is no loopback
		return m.Report.Uptime > d && !ip.IsLoopback() && m.host() != "localhost"
	})
}

// backupDestination is where the last backup went, as arguments of a command.
func (e *exam) backupDestination() string {
	switch last := e.LastBackup; {
	case last == nil:
		return "LOCATION"
	case last.Endpoint != "":
		return Quote(last.Destination) + " --endpoint " + Quote(last.Endpoint)
	default:
		return Quote(last.Destination)
	}
}
