package topology

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/client/nodehttp"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/lookup"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/moves"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
	"github.com/dunlindb/dunlin/internal/frontend/admin"
	"github.com/dunlindb/dunlin/ring"
)

func newKeyspaceCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "keyspace",
		Short:   "Change keyspaces",
		Example: "  dunlin keyspace replication dunlin 3 --wait",
	}
	cmd.AddCommand(newReplicationCommand())
	return cmd
}

func newReplicationCommand() *cobra.Command {
	var flags changeFlags
	cmd := &cobra.Command{
		Use:   "replication KEYSPACE FACTOR|DC=FACTOR[,DC=FACTOR…]",
		Short: "Change a keyspace's replication factor",
		Long: `Change a keyspace's replication factor: one number, or one for each datacenter. New
replicas are filled before reads use them. When the factor is lowered, the remaining
replicas are repaired from the others before those drop their data. Quorums use the
new factor once the change is done. Factors by datacenter also change a keyspace from
SimpleStrategy to NetworkTopologyStrategy.

A datacenter that you leave out loses its replicas of the keyspace. The plan warns of
that, and on a terminal the command asks first, unless --yes is given.

The change is queued while another is in progress, and takes the place of one that is
queued for the same keyspace. If it would replace several replicas of a range at once,
the cluster goes through a higher factor first. --wait waits for the last step.

Until reads switch to the new replicas, "dunlin layout abort" cancels the step in
progress, and the queue. After that, run this command again with the old factors.

The factor may exceed the number of nodes. Consistency levels that need the missing
replicas then fail until more nodes join.`,
		Example: "  dunlin keyspace replication dunlin 3 --dry-run\n  dunlin keyspace replication dunlin datacenter1=3,datacenter2=2 --wait",
		Args:    cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			request := func(ctx context.Context, c *client.Admin, s admin.Status) (client.ChangeRequest, error) {
				keyspace, err := lookup.Name(ctx, c, args[0])
				if err != nil {
					return client.ChangeRequest{}, err
				}
				strategy, err := strategyOf(ctx, c, s, keyspace)
				if err != nil {
					return client.ChangeRequest{}, err
				}
				return replicationRequest(s, keyspace, strategy, args[1])
			}
			return flags.run(cmd, operation{request: request, question: askAboutDatacenters, begun: printQueued})
		},
	}
	flags.addForLoss(cmd)
	flags.addWait(cmd)
	return cmd
}

// askAboutDatacenters asks only if a datacenter with replicas is left out. A lower factor loses no row.
func askAboutDatacenters(r client.ChangeRequest, plan client.LayoutPlan) string {
	if plan.Started || len(plan.DroppedDatacenters) == 0 {
		return ""
	}
	return text.Plain(fmt.Sprintf("Delete the replicas of keyspace %s in %s?", r.Keyspace, strings.Join(plan.DroppedDatacenters, ", ")))
}

// strategyOf is the strategy that a keyspace has, or is on its way to.
func strategyOf(ctx context.Context, c *client.Admin, s admin.Status, keyspace string) (string, error) {
	if change := moves.ReplicationOf(s, keyspace); change != nil && change.State != client.ReplicationBlocked {
		return change.To.Strategy, nil
	}
	layout, err := nodehttp.Decode[admin.Layout](c.Layout(ctx))
	if err != nil {
		return "", err
	}
	var names []string
	for _, k := range layout.Keyspaces {
		if k.Keyspace == keyspace {
			return k.Strategy, nil
		}
		names = append(names, k.Keyspace)
	}
	return "", fmt.Errorf("there is no keyspace %s; there are %s", keyspace, strings.Join(names, ", "))
}

// replicationRequest reads the factors for a keyspace with a strategy. Factors by datacenter mean
// NetworkTopologyStrategy.
func replicationRequest(s admin.Status, keyspace, strategy, argument string) (client.ChangeRequest, error) {
	wanted, datacenters := ring.NetworkTopologyStrategy, datacentersOf(s.Members)
	if strategy == ring.SimpleStrategy && !strings.Contains(argument, "=") {
		wanted, datacenters = strategy, []string{""}
	}
	factors, err := moves.ParseFactors(argument, datacenters)
	return client.ChangeRequest{Kind: client.KindReplication, Keyspace: keyspace, Strategy: wanted, Factors: factors, Queue: true}, err
}

// printQueued says what has become of a request that no topology change is serving. s is from before it.
func printQueued(out io.Writer, s admin.Status, r client.ChangeRequest) {
	was := moves.ReplicationOf(s, r.Keyspace)
	if was != nil && was.From.Strategy == r.Strategy && maps.Equal(was.From.Factors, r.Factors) {
		fmt.Fprintf(out, "The queued change is cancelled: keyspace %s keeps its replication.\n", r.Keyspace)
		return
	}
	fmt.Fprint(out, "The change is accepted. Watch it:  dunlin layout status --watch\nAbort all changes of replication:  dunlin layout abort\n")
}

func datacentersOf(members []admin.Member) (all []string) {
	for _, m := range members {
		all = append(all, m.Datacenter)
	}
	slices.Sort(all)
	return slices.Compact(all)
}
