package health

import (
	"fmt"
	"io"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
	"github.com/dunlindb/dunlin/internal/frontend/admin"
)

func newRepairCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "repair",
		Short: "Show or speed up anti-entropy repair",
		Long: `Anti-entropy repairs replicas continuously in the background, so you never need to
schedule a repair. "status" shows its progress on one node, and "now" speeds it up.
"now" trusts no earlier comparison: it reads all rows of the time windows and tables that are
being written, on this node and its peers.`,
		Example: "  dunlin repair status\n  dunlin repair now --table dunlin.events",
	}
	cmd.AddCommand(newRepairStatusCommand(), newRepairNowCommand(), newAcceptLossCommand())
	return cmd
}

func newRepairStatusCommand() *cobra.Command {
	return cli.ShowAnswer(&cobra.Command{
		Use:     "status",
		Short:   "Show the progress of anti-entropy, tombstone GC and scrubbing on one node",
		Example: "  dunlin repair status\n  dunlin repair status --node 127.0.0.2 -o json",
	}, (*client.Admin).Repair, printRepair)
}

func printRepair(out io.Writer, r admin.Repair) error {
	if !r.Enabled {
		_, err := fmt.Fprintln(out, "anti-entropy is disabled on this node (antientropy.enabled)")
		return err
	}
	left := "not known yet"
	switch {
	case r.RemainingSeconds > 0:
		left = text.Seconds(r.RemainingSeconds)
	case r.Ranges > 0 && r.Verified == r.Ranges:
		left = "none"
	}
	fmt.Fprintf(out, "complete rounds: %d; this round: %d of %d ranges (by keyspace and peer) verified, remaining: %s\n\n",
		r.Round, r.Verified, r.Ranges, left)
	if left := rangesLeft(r); left > 0 {
		fmt.Fprintf(out, "\"repair now\" has %s left to compare\n\n", text.Count(left, "range", "ranges"))
	}
	return printRepairDetails(out, r)
}

func printRepairDetails(out io.Writer, r admin.Repair) error {
	printPurge(out, r.Purge)
	printDamage(out, r)
	var rows [][]string
	for _, t := range r.Tables {
		rows = append(rows, []string{
			t.Name, text.Seconds(t.OldestUnverifiedSeconds), strconv.Itoa(t.NeverVerified),
			fmt.Sprintf("%d of %d", t.DirtyLeaves, t.DirtyLeaves+t.CleanLeaves),
			strconv.FormatUint(t.RowsRepaired, 10), text.Bytes(t.BytesRepaired),
		})
	}
	return text.Table(out, []string{"TABLE", "OLDEST UNVERIFIED", "NEVER VERIFIED", "DIRTY LEAVES", "ROWS REPAIRED", "BYTES REPAIRED"}, rows)
}

// printDamage says what cannot be read, and how far the search for more is.
func printDamage(out io.Writer, r admin.Repair) {
	printQuarantine(out, r.Quarantined)
	if len(lostRanges(r)) > 0 {
		fmt.Fprintln(out, `no replica can read the lost rows: "dunlin repair accept-loss" gives them up, and ends the quarantine`)
	}
	s := r.Scrub
	switch {
	case s.Passed != nil && s.BytesRead == 0:
		fmt.Fprintf(out, "scrub: last pass completed at %s, %d damaged leaves found\n\n", s.Passed.Format(time.RFC3339), s.DamagedLeaves)
	default:
		fmt.Fprintf(out, "scrub: %s of about %s read since %s, %d damaged leaves found\n\n",
			text.Bytes(s.BytesRead), text.Bytes(s.BytesTotal), s.Started.Format(time.RFC3339), s.DamagedLeaves)
	}
}

// printQuarantine prints one line for each phase and reason, because one damaged log can put
// every range in quarantine. A line gives the earliest time of its ranges.
func printQuarantine(out io.Writer, ranges []admin.Quarantined) {
	type cause struct{ phase, reason string }
	var causes []cause
	groups := map[cause][]admin.Quarantined{}
	for _, q := range ranges {
		c := cause{q.Phase, q.Reason}
		if groups[c] == nil {
			causes = append(causes, c)
		}
		groups[c] = append(groups[c], q)
	}
	for _, c := range causes {
		group := groups[c]
		first := slices.MinFunc(group, func(a, b admin.Quarantined) int { return a.Since.Compare(b.Since) })
		subject := fmt.Sprintf("range %d is", first.Range)
		if len(group) > 1 {
			subject = fmt.Sprintf("%d ranges are", len(group))
		}
		fmt.Fprintf(out, "%s in quarantine (%s) since %s: %s\n", subject, c.phase, first.Since.Format(time.RFC3339), text.Plain(c.reason))
	}
}

// printPurge says whether deletions and expired data go.
func printPurge(out io.Writer, p admin.Purge) {
	for _, b := range p.Blocked {
		fmt.Fprintf(out, "tombstone GC blocked by node %s since %s: it %s\n", b.Node, b.Since.Format(time.RFC3339), text.Plain(b.Reason))
	}
	if p.Waiting == nil {
		fmt.Fprint(out, "tombstone GC: nothing pending (dirty leaves are not checked yet); collected data may remain in files until they are compacted\n")
		return
	}
	horizon := "no GC horizon yet"
	if p.Horizon != nil {
		horizon = "the GC horizon is " + p.Horizon.Format(time.RFC3339)
	}
	fmt.Fprintf(out, "tombstone GC: the oldest stored tombstone or expired data is from %s; %s\n", p.Waiting.Format(time.RFC3339), horizon)
}
