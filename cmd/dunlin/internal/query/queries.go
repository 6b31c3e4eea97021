package query

import (
	"errors"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/queryprint"
)

// newQueriesCommand is no subcommand of "dunlin query", whose argument is any text.
func newQueriesCommand() *cobra.Command {
	cmd := cli.ShowAnswer(&cobra.Command{
		Use:   "queries",
		Short: "List the running queries of all nodes, with user and cost",
		Long: `List the LogQL queries that run or wait on all nodes, the oldest first. EXAMINED counts
the events that a query has read so far. "dunlin query" runs a query.`,
		Example: "  dunlin queries\n  dunlin queries -o json\n  dunlin queries cancel 5f0c2a91d7e4",
	}, (*client.Admin).Queries, queryprint.Running)
	cmd.AddCommand(newQueriesCancel())
	return cmd
}

func newQueriesCancel() *cobra.Command {
	var port cli.AdminFlag
	var output cli.OutputFlag
	cmd := &cobra.Command{
		Use:   "cancel ID",
		Short: "Cancel a running query",
		Long: `Cancel a query on any node. Its client gets an error, and may send the query again.
Each page of a log query has an id of its own. To stop all queries of a user, revoke
the user's right to read.`,
		Example: "  dunlin queries cancel 5f0c2a91d7e4",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if args[0] == "" {
				return cli.Usage(errors.New(`the id is empty: "dunlin queries" lists the ids`))
			}
			return port.With(cmd, func(c *client.Admin) error {
				raw, err := c.CancelQuery(cmd.Context(), args[0])
				if err != nil {
					return err
				}
				return cli.Show(cmd.OutOrStdout(), output, raw, queryprint.Canceled)
			})
		},
	}
	port.Add(cmd)
	output.Add(cmd, "text", "json")
	return cmd
}
