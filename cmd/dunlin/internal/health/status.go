package health

import (
	"fmt"
	"io"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/lookup"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/moves"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
	"github.com/dunlindb/dunlin/internal/diagnose/staleness"
	"github.com/dunlindb/dunlin/internal/frontend/admin"
	"github.com/dunlindb/dunlin/ring/token"
)

func newStatusCommand() *cobra.Command {
	var flags cli.AdminCommand
	var ready bool
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Show the members with their liveness, version, disk and hints",
		Long: `Show the cluster as one node sees it: the members, whether they are alive, and how
many ranges and replicas each has. That node asks the others for their version, disk
and hints. HINTS PENDING wait on other nodes for this member; HINTS HELD wait on this
member for others. A member that is down shows "?". ADVERTISED is the name or address at
which other nodes reach a member, and HTTP the one for clients.

Every write that was acknowledged before the time in "replicas converged up to" has
reached all of its replicas. That time stands still while a member is down.

REPLICAS HELD counts the ranges that a member holds in any keyspace. The table of
keyspaces has the replicas of a range in each datacenter, without those that are still
being copied.

The sizes of tables are estimates for the asked node only. Recent writes count
uncompressed, so a table's size can drop at their flush or seal. ROWS WRITTEN
and ROWS READ count what that node has coordinated since it started.

The exit code is 0 whatever the cluster's state. To check it, use "dunlin doctor".

--ready checks only the asked node, and needs no login, so it can be a container's health
check. The exit code is 0 if the node has its data and has reached a quorum since its
start, even if it has none now. It is 1 if the node is not ready, or does not respond
within 5 seconds.`,
		Example: "  dunlin status\n  dunlin status --node 127.0.0.2 -o json\n  dunlin status --ready",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if ready {
				return cli.Wrap("status", checkReady(cmd, &flags))
			}
			return showStatus(cmd, &flags)
		},
	}
	flags.Port.Add(cmd)
	flags.Output.Add(cmd, "table", "json")
	cmd.Flags().BoolVar(&ready, "ready", false, "only check that the node is ready: exit with 0 if it is, and else with 1")
	return cmd
}

func showStatus(cmd *cobra.Command, flags *cli.AdminCommand) error {
	return flags.Port.With(cmd, func(c *client.Admin) error {
		raw, err := c.ClusterStatus(cmd.Context())
		if err != nil {
			return err
		}
		return cli.Show(cmd.OutOrStdout(), flags.Output, raw, printStatus)
	})
}

func printStatus(out io.Writer, s admin.Status) error {
	if s.CatalogVersion == 0 {
		fmt.Fprintln(out, "no cluster yet")
	} else {
		fmt.Fprintf(out, "cluster %s (%s), catalog version %d%s\n", text.Plain(s.Cluster), s.ClusterID, s.CatalogVersion, map[bool]string{true: ", authentication on"}[s.Protected])
	}
	fmt.Fprintf(out, "this node: %s, version %s, boot %d, up %s, %s on disk, about %s\n", text.Short(s.Node), text.Plain(s.Version), s.Boot,
		(time.Duration(s.UptimeSeconds) * time.Second).String(), text.Bytes(s.Storage.Bytes), text.Count(int(s.Storage.RowsEstimate), "row", "rows"))
	if b := s.LastBackup; b != nil {
		fmt.Fprintf(out, "last backup: %s, to %s\n", text.Time(&b.Finished), text.Plain(b.Destination))
	}
	if c := s.Convergence; c != nil {
		fmt.Fprintln(out, "replicas converged up to: "+convergenceText(c))
	}
	if s.NextCA != nil {
		fmt.Fprintf(out, "CA rotation pending: the new CA takes over at %s. Give clients the output of \"dunlin ca\" before then\n", text.Time(s.NextCA))
	}
	if s.FeatureLevel < s.SupportedFeatureLevel {
		fmt.Fprintf(out, "upgrade in progress: feature level %d of %d. It rises when all members run the new release and are up\n",
			s.FeatureLevel, s.SupportedFeatureLevel)
	}
	if !s.Ready {
		fmt.Fprintf(out, "NOT READY: %s\n", text.Plain(strings.Join(s.Unready, "; ")))
	}
	if s.CatalogVersion == 0 {
		return nil
	}
	if s.Unconfirmed {
		fmt.Fprintln(out, "UNCONFIRMED: this node reaches no majority of the voters, so the members, tables and settings below may be outdated")
	}
	if n := s.RangesWithoutQuorum; n > 0 {
		fmt.Fprintf(out, "WITHOUT QUORUM: %d of %d ranges have too few replicas reachable from this node\n", n, token.Ranges)
	}
	for _, w := range s.Warnings {
		fmt.Fprintf(out, "WARNING: %s\n", text.Plain(w))
	}
	if s.Change != nil {
		fmt.Fprintln(out, "topology change: "+moves.Line(s.Change))
		for _, w := range s.Change.Waiting {
			fmt.Fprintf(out, "WAITING: %s\n", text.Plain(w))
		}
	}
	moves.PrintReplication(out, s.ReplicationChanges)
	moves.PrintReplacing(out, s)
	for _, r := range s.Recoveries {
		fmt.Fprintf(out, "RECOVERED by force at %s (generation %d, on node %s): %s\n", text.Time(&r.At), r.Generation, text.Short(r.By), text.Plain(r.Reason))
	}
	fmt.Fprintln(out)
	var rows [][]string
	var datacenters []string
	for _, m := range s.Members {
		datacenters = append(datacenters, m.Datacenter)
		rows = append(rows, []string{
			text.Short(m.ID), m.Internode, m.HTTP, m.Zone, m.State, aliveText(m), text.Time(m.Since), strconv.Itoa(m.RangesOwned), strconv.Itoa(m.ReplicasHeld), m.Detail,
		})
	}
	header := []string{"MEMBER", "ADVERTISED", "HTTP", "ZONE", "STATE", "ALIVE", "SINCE", "RANGES OWNED", "REPLICAS HELD", ""}
	if err := moves.PrintMembers(out, header, rows, datacenters); err != nil {
		return err
	}
	fmt.Fprintln(out)
	if err := printNodes(out, s.Members); err != nil {
		return err
	}
	if err := printKeyspaces(out, s.Keyspaces); err != nil {
		return err
	}
	if err := printAvailability(out, s.Availability); err != nil {
		return err
	}
	fmt.Fprintln(out)
	return printTables(out, s.Tables)
}

func convergenceText(c *staleness.Convergence) string {
	if c.Until == nil {
		return "unknown, because " + text.Plain(c.Obstacle)
	}
	line := fmt.Sprintf("%s (%s ago)", text.Time(c.Until), text.Seconds(math.Ceil(c.AgeSeconds)))
	if c.Obstacle != "" {
		line += ", and no further, because " + text.Plain(c.Obstacle)
	}
	return line
}

func printTables(out io.Writer, tables []admin.Table) error {
	header := []string{"TABLE", "ON THIS DISK", "WINDOWS", "RETENTION", "ROWS WRITTEN", "ROWS READ"}
	var rows [][]string
	for _, t := range tables {
		row := []string{t.Name, text.Bytes(t.Bytes), windowsText(t), retentionText(t) + cutoffText(t)}
		rows = append(rows, append(row, strconv.FormatUint(t.Coordinated.Written, 10), strconv.FormatUint(t.Coordinated.Read, 10)))
	}
	if err := text.Table(out, header, rows); err != nil {
		return err
	}
	for _, t := range tables {
		printSizeLimit(out, t)
		if t.Reopening {
			fmt.Fprintln(out, lookup.ReopeningText(t))
		}
	}
	return nil
}

func aliveText(m admin.Member) string {
	switch {
	case m.Self:
		return "yes (this node)"
	case m.Alive:
		return "yes"
	}
	return "NO"
}

func windowsText(t admin.Table) string {
	if t.WindowSeconds == 0 {
		return "-"
	}
	return fmt.Sprintf("%d of %s", t.Windows, text.Period(t.WindowSeconds))
}

func retentionText(t admin.Table) string {
	switch {
	case t.WindowSeconds == 0:
		return "-"
	case t.RetentionSeconds == 0:
		return "unlimited"
	case t.RetentionSuspended:
		return text.Period(t.RetentionSeconds) + ", suspended until it is set again"
	}
	return text.Period(t.RetentionSeconds)
}

func cutoffText(t admin.Table) string {
	if t.Floor == nil {
		return ""
	}
	return ", cutoff " + text.Time(t.Floor)
}

// printSizeLimit describes a table's size limit in the status.
func printSizeLimit(out io.Writer, t admin.Table) {
	limit := t.SizeLimit
	if limit == nil {
		return
	}
	fmt.Fprintf(out, "%s: size limit %d%% of a disk, minimum period %s", t.Name, limit.MaxDiskPercent, text.Period(limit.MinRetentionSeconds))
	if limit.Suspended {
		fmt.Fprint(out, ", suspended until it is set again")
	}
	if limit.KeptSeconds > 0 {
		fmt.Fprintf(out, ". The limit has left only the last %s", text.Kept(limit.KeptSeconds))
	}
	if limit.Obstacle != "" {
		fmt.Fprintf(out, ". This disk is over the limit, but %s", text.Plain(limit.Obstacle))
	}
	fmt.Fprintln(out, ".")
}
