package tables

import (
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
	"github.com/dunlindb/dunlin/internal/input/units"
)

// checkSizeLimit checks the flags of a size limit, and reports whether they can delete data. An empty
// value is refused: a script's unset variable must not leave an older minimum in force.
func (s *tableSet) checkSizeLimit(cmd *cobra.Command) (deletes bool, err error) {
	if cmd.Flags().Changed("max-disk") {
		percent, err := units.ParseDiskLimit(s.change.MaxDisk)
		if err != nil {
			return false, cli.Usage(fmt.Errorf("--max-disk is %q: %w", s.change.MaxDisk, err))
		}
		deletes = percent > 0
	}
	if cmd.Flags().Changed("min-retention") {
		if _, err := units.ParseMinimumPeriod(s.change.MinRetention); err != nil {
			return false, cli.Usage(fmt.Errorf("--min-retention is %q: %w", s.change.MinRetention, err))
		}
		deletes = true
	}
	return deletes, nil
}

// printSizeLimitPlan says what a size limit deletes now, and what it may delete later.
func printSizeLimitPlan(out io.Writer, table string, plan *client.SizeLimitPlan) {
	fmt.Fprintf(out, "%s: when disks are over %d%% full, the oldest windows are permanently deleted, but never rows of the last %s.\n",
		table, plan.MaxDiskPercent, text.Period(plan.MinRetentionSeconds))
	fmt.Fprintf(out, "Only whole windows of %s go, so the disks must hold up to %s of rows. If those rows fill a disk, its node refuses writes.\n\n",
		text.Period(plan.WindowSeconds), text.Period(plan.MinRetentionSeconds+plan.WindowSeconds))
	printLimitedDisks(out, plan)
	if len(plan.Windows) == 0 {
		fmt.Fprintln(out, "The limit deletes nothing now.")
	} else {
		fmt.Fprintf(out, "The limit now deletes all rows from before %s.\n", text.Time(&plan.Before))
		printWindows(out, plan.Windows, plan.Bytes)
	}
	if plan.KeptSeconds > 0 {
		fmt.Fprintf(out, "That leaves the last %s.\n", text.Kept(plan.KeptSeconds))
	}
	if plan.Pause != "" {
		fmt.Fprintf(out, "The deletion waits: %s.\n", text.Plain(plan.Pause))
	}
	if plan.Obstacle != "" {
		fmt.Fprintf(out, "A disk stays over the limit: %s.\n", text.Plain(plan.Obstacle))
	}
	if len(plan.OtherTables) > 0 {
		fmt.Fprintf(out, "These tables lose windows to their own size limits: %s.\n", text.Plain(strings.Join(plan.OtherTables, ", ")))
	}
	if plan.MembersMissing > 0 {
		fmt.Fprintf(out, "It may delete more: %s not responded.\n", text.Count(plan.MembersMissing, "member has", "members have"))
	}
	printGroupsAtRisk(out, plan.GroupsAtRisk)
}

// workingSpaceMin is what the logs, seals and compactions of a small node can take beyond the bytes that
// a size limit counts. That space grows like the default reserve, but a lower reserve does not shrink it.
const workingSpaceMin = 256 << 20

func printLimitedDisks(out io.Writer, plan *client.SizeLimitPlan) {
	var rows [][]string
	highest := uint64(100) // the highest limit that leaves every disk enough room
	for _, d := range plan.Disks {
		total := max(1, d.TotalBytes)
		rows = append(rows, []string{text.Short(d.Node), text.Bytes(total), fmt.Sprintf("%.1f%%", 100*float64(d.UsedBytes)/float64(total))})
		needed := d.ReserveBytes + max(d.ReserveBytes, workingSpaceMin)
		highest = min(highest, 100*(total-min(total, needed))/total)
	}
	_ = text.Table(out, []string{"MEMBER", "DISK", "USED"}, rows) // the next write fails as well
	fmt.Fprintln(out)
	if uint64(plan.MaxDiskPercent) > highest {
		fmt.Fprintf(out, "WARNING: a node may refuse writes before it reaches this limit. Its disk reserve and its logs leave room for about %d%%.\n", highest)
	}
}
