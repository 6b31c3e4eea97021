package health

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/client/nodehttp"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/lookup"
	"github.com/dunlindb/dunlin/internal/frontend/admin"
)

type repairNow struct {
	port    cli.AdminFlag
	output  cli.OutputFlag
	table   string
	wait    bool
	timeout time.Duration
}

func newRepairNowCommand() *cobra.Command {
	var r repairNow
	cmd := &cobra.Command{
		Use:   "now",
		Short: "Start comparing one node's data with its peers",
		Long: `Start comparing one node's token ranges with their other replicas, and name the peers that
cannot be reached. The work goes on in the background.

With --wait, the exit code is 0 only if each of this node's ranges has been compared with
every other replica since the command began. Run it on each node to cover the cluster.`,
		Example: "  dunlin repair now\n  dunlin repair now --table dunlin.events --wait",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if r.timeout < 0 || (r.timeout > 0 && !r.wait) {
				return cli.Usage(errors.New("--timeout needs --wait, and a duration such as 30m"))
			}
			return r.port.With(cmd, func(c *client.Admin) error { return r.run(cmd, c) })
		},
	}
	r.port.Add(cmd)
	r.output.Add(cmd, "table", "json")
	cmd.Flags().StringVar(&r.table, "table", "", "compare only the keyspace of this `KEYSPACE.TABLE` (default: all keyspaces)")
	cmd.Flags().BoolVar(&r.wait, "wait", false, "wait for the comparison, and fail if a replica cannot take part")
	cmd.Flags().DurationVar(&r.timeout, "timeout", 0, "with --wait: fail after this long (default: no limit)")
	return cmd
}

func (r *repairNow) run(cmd *cobra.Command, c *client.Admin) error {
	ctx := cmd.Context()
	name, err := lookup.Name(ctx, c, r.table)
	if err != nil {
		return err
	}
	raw, err := c.RepairNow(ctx, name)
	started, err := nodehttp.Decode[admin.Repair](raw, err)
	if err != nil {
		return err
	}
	summary := describeStartedRepair(started)
	if r.wait {
		poll := func(ctx context.Context) (admin.Repair, error) {
			raw, err = c.Repair(ctx)
			return nodehttp.Decode[admin.Repair](raw, err)
		}
		if summary, err = waitForRepair(ctx, cmd.ErrOrStderr(), started, poll, r.timeout); err != nil {
			return fmt.Errorf("repair now: %w", err)
		}
	}
	if r.output.JSON() {
		fmt.Fprintln(cmd.ErrOrStderr(), summary)
	}
	return cli.Show(cmd.OutOrStdout(), r.output, raw, func(out io.Writer, status admin.Repair) error {
		fmt.Fprintf(out, "%s\n\n", summary)
		return printRepairDetails(out, status)
	})
}
