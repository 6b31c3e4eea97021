package main

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/admin"
	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/nodehttp"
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
new factor once the change is done.

Until reads switch to the new replicas, "dunlin layout abort" cancels the change.
After that, run this command again with the old factors.

The factor may exceed the number of nodes. Consistency levels that need the missing
replicas then fail until more nodes join.`,
		Example: "  dunlin keyspace replication dunlin 3 --dry-run\n  dunlin keyspace replication dunlin datacenter1=3,datacenter2=2 --wait",
		Args:    cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			return flags.run(cmd, operation{request: func(ctx context.Context, c *client.Admin, s admin.Status) (client.ChangeRequest, error) {
				datacenters, err := placesOf(ctx, c, s, args[0])
				if err != nil {
					return client.ChangeRequest{}, err
				}
				factors, err := parseFactors(args[1], datacenters)
				return client.ChangeRequest{Kind: client.KindReplication, Keyspace: args[0], Factors: factors}, err
			}})
		},
	}
	flags.add(cmd)
	flags.addWait(cmd)
	return cmd
}

// placesOf lists the datacenters that a keyspace can have replicas in; the only one
// is "" if it does not look at them.
func placesOf(ctx context.Context, c *client.Admin, s admin.Status, keyspace string) ([]string, error) {
	layout, err := nodehttp.Decode[admin.Layout](c.Layout(ctx))
	if err != nil {
		return nil, err
	}
	var names []string
	for _, k := range layout.Keyspaces {
		if k.Keyspace == keyspace {
			if k.Strategy == ring.SimpleStrategy {
				return []string{""}, nil
			}
			return datacentersOf(s.Members), nil
		}
		names = append(names, k.Keyspace)
	}
	return nil, fmt.Errorf("there is no keyspace %s; there are %s", keyspace, strings.Join(names, ", "))
}

func datacentersOf(members []admin.Member) (all []string) {
	for _, m := range members {
		all = append(all, m.Datacenter)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// parseFactors reads one number, or one for each of several datacenters.
func parseFactors(argument string, datacenters []string) (map[string]int, error) {
	if !strings.Contains(argument, "=") {
		n, err := parseFactor(argument)
		if err == nil && len(datacenters) != 1 {
			err = fmt.Errorf("the cluster has the datacenters %s: give a number for each, such as %s=%d,…",
				strings.Join(datacenters, ", "), strings.Join(datacenters[:min(1, len(datacenters))], ""), n)
		}
		if err != nil {
			return nil, err
		}
		return map[string]int{datacenters[0]: n}, nil
	}
	factors := map[string]int{}
	for part := range strings.SplitSeq(argument, ",") {
		datacenter, number, _ := strings.Cut(part, "=")
		n, err := parseFactor(number)
		if err != nil {
			return nil, err
		}
		if !slices.Contains(datacenters, datacenter) {
			return nil, fmt.Errorf("there is no datacenter %q; there are %s", datacenter, strings.Join(datacenters, ", "))
		}
		if _, twice := factors[datacenter]; twice {
			return nil, fmt.Errorf("datacenter %s is given twice", datacenter)
		}
		factors[datacenter] = n
	}
	return factors, nil
}

func parseFactor(number string) (int, error) {
	n, err := strconv.Atoi(number)
	if err != nil || n < 1 || n > 100 {
		return 0, fmt.Errorf("%q is not a valid replication factor: give 1 to 100", number)
	}
	return n, nil
}
