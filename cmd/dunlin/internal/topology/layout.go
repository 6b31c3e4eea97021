package topology

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/client/nodehttp"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/moves"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
	"github.com/dunlindb/dunlin/internal/frontend/admin"
	"github.com/dunlindb/dunlin/ring"
)

func newLayoutCommand() *cobra.Command {
	cmd := cli.ShowAnswer(&cobra.Command{
		Use:     "layout",
		Short:   "Show how data is distributed; plan, watch and abort topology changes",
		Long:    "Show the ranges and replicas of each node, and how evenly they are spread.",
		Example: "  dunlin layout -o json\n  dunlin layout plan --add rack1\n  dunlin layout status --watch",
	}, (*client.Admin).Layout, printLayout)
	cmd.AddCommand(newLayoutPlanCommand(), newLayoutStatusCommand(), newLayoutAbortCommand())
	return cmd
}

func printLayout(out io.Writer, l admin.Layout) error {
	fmt.Fprintf(out, "catalog version %d, %d ranges\n", l.CatalogVersion, l.Ranges)
	moves.PrintReplication(out, l.ReplicationChanges)
	for _, k := range l.Keyspaces {
		fmt.Fprintf(out, "\nkeyspace %s: %s, %d replicas, %s, balance %.3f (max ÷ mean)\n", k.Keyspace, k.Strategy, k.ReplicationFactor, text.Count(k.ReplicaSets, "replica set", "replica sets"), k.Balance)
		var rows [][]string
		var datacenters []string
		for _, n := range k.Nodes {
			datacenters = append(datacenters, n.Datacenter)
			rows = append(rows, []string{text.Short(n.ID), n.Zone, strconv.Itoa(n.RangesOwned), strconv.Itoa(n.ReplicasHeld)})
		}
		if err := moves.PrintMembers(out, []string{"MEMBER", "ZONE", "RANGES OWNED", "REPLICAS HELD"}, rows, datacenters); err != nil {
			return err
		}
	}
	return nil
}

func newLayoutPlanCommand() *cobra.Command {
	var flags changeFlags
	var add, remove []string
	cmd := &cobra.Command{
		Use:   "plan",
		Short: "Preview the data movement if nodes joined or left",
		Long: `Show how many ranges would change replicas, and how much each node would copy, if
nodes joined in the given zones or members left. Nothing is changed. The real plan
may differ slightly if the cluster changes in the meantime.`,
		Example: "  dunlin layout plan --add rack1             # one more node in zone rack1\n  dunlin layout plan --add rack1 --add rack2\n  dunlin layout plan --remove 461eee54",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if len(add)+len(remove) == 0 {
				return cli.Usage(errors.New("give --add ZONE for each node that would join, or --remove ID"))
			}
			flags.consent.DryRun = true
			return flags.run(cmd, operation{request: func(_ context.Context, _ *client.Admin, s admin.Status) (client.ChangeRequest, error) {
				ids, err := moves.ResolveAll(s, remove)
				return client.ChangeRequest{Kind: client.KindJoin, Add: add, Remove: ids}, err
			}})
		},
	}
	cmd.Flags().StringArrayVar(&add, "add", nil, "zone of a node that would join; may be repeated")
	cmd.Flags().StringArrayVar(&remove, "remove", nil, "id, or id prefix, of a member that would leave; may be repeated")
	flags.port.Add(cmd)
	flags.output.Add(cmd, "table", "json")
	return cmd
}

func newLayoutStatusCommand() *cobra.Command {
	var port cli.AdminFlag
	var output cli.OutputFlag
	var watch bool
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Show the progress of the current topology change",
		Long: `Show the progress of the current topology change: how much each node has copied, and
what the change is waiting for. Changes of replication that are queued are listed too;
with -o json, "dunlin layout" has those. --watch continues until the change and the
queue have ended, with a progress bar on a terminal, lines otherwise, or one JSON
object per second.`,
		Example: "  dunlin layout status\n  dunlin layout status --watch\n  dunlin layout status -o json",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return port.With(cmd, func(c *client.Admin) error { return layoutStatus(cmd.Context(), cmd.OutOrStdout(), c, output, watch) })
		},
	}
	cmd.Flags().BoolVar(&watch, "watch", false, "keep watching until no change is in progress")
	port.Add(cmd)
	output.Add(cmd, "table", "json")
	return cmd
}

func layoutStatus(ctx context.Context, out io.Writer, c *client.Admin, output cli.OutputFlag, watch bool) error {
	cluster, status, err := moves.Connect(ctx, c)
	if err != nil {
		return err
	}
	switch {
	case !watch && output.JSON():
		return cli.PrintJSON(out, status.Change)
	case !watch || !moves.Busy(status) && !output.JSON():
		return printLayoutStatus(out, status)
	}
	display := moves.Lines(out)
	switch {
	case output.JSON():
		display = func(p *client.ChangeProgress) {
			if p != nil && p.Phase != client.ReplicationQueued {
				_ = cli.PrintLine(out, p) // the types are ours; a reader that is gone reads nothing
			}
		}
	case cli.Interactive():
		display = moves.ProgressShow()
	}
	if len(status.ReplicationChanges) == 0 {
		err = cluster.Follow(ctx, 0, display)
	}
	if err == nil {
		queued := func(s admin.Status) bool { return len(s.ReplicationChanges) > 0 && moves.Busy(s) }
		status, err = cluster.FollowWhile(ctx, queued, display)
	}
	switch {
	case ctx.Err() != nil:
		return nil // Ctrl-C: enough was seen
	case err == nil && !output.JSON():
		fmt.Fprintln(out, "no change is in progress any more")
		moves.PrintReplication(out, status.ReplicationChanges)
	}
	return err
}

func printLayoutStatus(out io.Writer, s admin.Status) (err error) {
	if s.Change != nil || !moves.Busy(s) { // scripts take "no change is in progress" for the end
		err = moves.PrintProgress(out, s.Change)
	}
	moves.PrintReplication(out, s.ReplicationChanges)
	moves.PrintReplacing(out, s)
	return err
}

func newLayoutAbortCommand() *cobra.Command {
	var dryRun bool
	cmd := &cobra.Command{
		Use:   "abort",
		Short: "Abort the current topology change",
		Long: `Abort the current topology change, or a pending "dunlin node replace". The layout
stays as it was, copied data is deleted in the background, and a joining node exits.
No acknowledged write is lost, because the old replicas kept receiving writes.

Changes of replication are aborted together: the step in progress and the whole queue.
Steps that have finished stay. The command lists what each keyspace is left with. If
another kind of change is in progress or pending, only that is aborted. To cancel the
queued change of one keyspace, set its present replication again.

The command is refused after the cutover (phase flipped), when reads use the new
replicas. Let the change finish, then make the opposite change. If there is nothing
to abort, the command succeeds.`,
		Example: "  dunlin layout abort --dry-run\n  dunlin layout abort",
		Args:    cobra.NoArgs,
	}
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "show what would be aborted, and change nothing")
	return cli.Asking(cmd, "table", func(c *client.Admin, _ []string) (client.Aborted, error) {
		return abort(cmd.Context(), c, dryRun)
	}, printAborted)
}

// abort drops the change on its way, or says what it would drop.
func abort(ctx context.Context, c *client.Admin, dryRun bool) (a client.Aborted, err error) {
	if !dryRun {
		return nodehttp.Decode[client.Aborted](c.Abort(ctx))
	}
	_, s, err := moves.Connect(ctx, c)
	if err != nil {
		return a, err
	}
	return wouldAbort(s)
}

// wouldAbort is what the cluster of a status would abort.
func wouldAbort(s admin.Status) (client.Aborted, error) {
	c := s.Change
	flipped := c != nil && c.Phase == string(ring.Flipped)
	queue := slices.DeleteFunc(slices.Clone(s.ReplicationChanges), client.ReplicationChange.InLastStep)
	switch {
	case c == nil && s.Replacing != "":
		return client.Aborted{Kind: client.KindReplace}, nil
	case len(queue) > 0 && (c == nil || flipped && c.Kind == client.KindReplication):
		return client.Aborted{Kind: client.KindReplication, Replication: &client.AbortedReplication{Changes: queue}}, nil
	case c == nil:
		return client.Aborted{}, nil
	case flipped:
		return client.Aborted{}, errors.New("reads have already switched to the new replicas, so the change can no longer be aborted; it will finish")
	case c.Kind == client.KindReplication:
		return client.Aborted{Kind: c.Kind, Change: c.ID, Replication: &client.AbortedReplication{Changes: s.ReplicationChanges}}, nil
	}
	return client.Aborted{Kind: c.Kind, Change: c.ID}, nil
}

func printAborted(out io.Writer, a client.Aborted) error {
	what := a.Kind
	if a.Change != 0 {
		what += fmt.Sprintf(" (change %d)", a.Change)
	}
	line := "aborted: " + what + "; the layout is as it was before"
	switch {
	case what == "":
		line = "no change is in progress: there is nothing to abort"
	case !a.Aborted:
		line = "this would be aborted: " + what + leftWith(a) + "\nNothing was changed (--dry-run)."
	case len(a.ReplicationChanges()) > 0 && a.Change == 0:
		line = "cancelled: the queued changes of replication" + leftWith(a)
	case len(a.ReplicationChanges()) > 0:
		line = "aborted: " + what + leftWith(a)
	case a.Change == 0:
		line = "cancelled: the pending " + what + "; the next node that joins is added as a new member"
	}
	_, err := fmt.Fprintln(out, line)
	return err
}

// leftWith says what replication each keyspace has after an abort, on further lines.
func leftWith(a client.Aborted) string {
	var lines strings.Builder
	for _, c := range a.ReplicationChanges() {
		left := "keeps " + c.From.String()
		if a.Change == 0 && c.Step != nil {
			left = fmt.Sprintf("finishes its step to %s, which has cut over,", c.Step)
		}
		fmt.Fprintf(&lines, "\n  keyspace %s %s and does not get %s", c.Keyspace, text.Plain(left), text.Plain(c.To.String()))
	}
	return lines.String()
}
