package topology

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/moves"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
	"github.com/dunlindb/dunlin/internal/frontend/admin"
)

func newNodeCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "node",
		Short: "Add, decommission, remove, replace and restore nodes",
		Long: `Change the cluster's members. To add a node, run "dunlin node invite" and start the
node with the printed command. Data moves in the background while all nodes serve.
One topology change runs at a time: watch it with "dunlin layout status".

Name a node by the start of its id, as "dunlin status" shows it.`,
		Example: "  dunlin node decommission 461eee54 --dry-run\n  dunlin node decommission 461eee54 --wait",
	}
	cmd.AddCommand(newInviteCommand(), newDecommissionCommand(), newRemoveCommand(), newReplaceCommand(), newZoneCommand(), newNodeRestoreCommand(), newCheckRolloutCommand())
	return cmd
}

func newDecommissionCommand() *cobra.Command {
	var flags changeFlags
	cmd := &cobra.Command{
		Use:   "decommission ID",
		Short: "Take a live node out of the cluster, after it hands over its data",
		Long: `Take a live node out of the cluster. It keeps serving while other nodes copy its
ranges. Then reads switch to the new replicas (the cutover), the node leaves, and its
process exits with code 0. No data is lost, and every keyspace keeps its replication
factor.

Before the cutover, "dunlin layout abort" cancels the change. After it, the machine
can join again as a new node, with an empty data directory.

The command is refused if too few nodes would remain for a keyspace's replication
factor, or if another change is in progress.`,
		Example: "  dunlin node decommission 461eee54 --dry-run\n  dunlin node decommission 461eee54 --wait",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return flags.run(cmd, operation{request: ofNode(client.KindDecommission, args[0], "")})
		},
	}
	flags.add(cmd)
	flags.addWait(cmd)
	return cmd
}

func newRemoveCommand() *cobra.Command {
	var flags changeFlags
	cmd := &cobra.Command{
		Use:   "remove DEAD_ID...",
		Short: "Remove a dead node permanently, and rebuild its replicas on the others",
		Long: `Remove a node that will never come back. The other nodes rebuild its replicas from
the remaining ones. Name all dead nodes in one command: otherwise the change waits
for the others.

` + lost + `
A script needs --yes.

Until reads switch to the new replicas (the cutover), "dunlin layout abort" cancels
the change, and the node may be started again. After that, its machine can only join
as a new node, with an empty data directory. Keep the old directory if it may hold
the only copy of some data.

The command is refused if the node is alive, if too few nodes would remain, or if
another change is in progress. If that change is past its cutover, it finishes
without the node, and the node is removed afterwards. A change of replication that
has not cut over gives way, and begins again afterwards.`,
		Example: "  dunlin node remove 461eee54 --dry-run\n  dunlin node remove 461eee54 --yes --wait\n  dunlin node remove 461eee54 --accept-data-loss",
		Args:    cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			request := ofNode(client.KindRemove, args[0], "", args[1:]...)
			return flags.run(cmd, operation{request: request, question: askAboutLostNodes, needsYes: errUnconfirmed})
		},
	}
	flags.addAcceptLoss(cmd)
	flags.addForLoss(cmd)
	flags.addWait(cmd)
	return cmd
}

func newReplaceCommand() *cobra.Command {
	var flags changeFlags
	cmd := &cobra.Command{
		Use:   "replace DEAD_ID",
		Short: "Replace a dead node with the next node that joins",
		Long: `Replace a node that will never come back. The next node that joins in the same zone
and datacenter takes exactly its ranges, and fills them from the other replicas. No
other data moves, and nothing happens until that node joins.

` + lost + `

"dunlin layout abort" cancels the replacement, until reads switch to the new node.
The command is refused if the node is alive, or if another change is in progress.
A change of replication that has not cut over gives way, and begins again afterwards.`,
		Example: "  dunlin node replace 461eee54 --dry-run\n  dunlin node replace 461eee54\n  dunlin node invite\n" +
			"  DUNLIN_JOIN_TOKEN=dj-… dunlin serve --join 10.0.0.1 --listen-host 10.0.0.9 --data-dir /var/lib/dunlin",
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return flags.run(cmd, operation{request: ofNode(client.KindReplace, args[0], ""), question: askAboutLostNodes, begun: printReplace})
		},
	}
	flags.addAcceptLoss(cmd)
	flags.addForLoss(cmd)
	return cmd
}

// printReplace says how the new node is started.
func printReplace(out io.Writer, s admin.Status, r client.ChangeRequest) {
	seed, place := "HOST:7481", ""
	if m := moves.Member(s.Members, s.Node); m != nil {
		seed = m.Internode
	}
	if m := moves.Member(s.Members, r.Node); m != nil {
		place = fmt.Sprintf(" --zone %s --datacenter %s", text.ShellWord(m.Zone), text.ShellWord(m.Datacenter))
	}
	fmt.Fprintf(out, "The next node that joins takes its ranges. Start the new machine, with an empty data directory:\n"+
		"  DUNLIN_JOIN_TOKEN=… dunlin serve --join %s%s --listen-host ADDRESS\nGet the token:  dunlin node invite\nCancel the replacement:  dunlin layout abort\n", seed, place)
}

func newZoneCommand() *cobra.Command {
	var flags changeFlags
	cmd := &cobra.Command{
		Use:   "zone ID ZONE",
		Short: "Change a node's zone, and move replicas as needed",
		Long: `Change a node's zone. Replicas are spread over zones, so ranges may be copied between
nodes before the change takes effect. The node keeps serving. Update zone in the
node's configuration too.

Until reads switch to the new replicas, "dunlin layout abort" cancels the change.
After that, run this command again with the old zone.`,
		Example: "  dunlin node zone 461eee54 z2 --dry-run\n  dunlin node zone 461eee54 z2 --wait",
		Args:    cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			return flags.run(cmd, operation{request: ofNode(client.KindZone, args[0], args[1])})
		},
	}
	flags.add(cmd)
	flags.addWait(cmd)
	return cmd
}
