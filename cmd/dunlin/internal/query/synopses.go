package query

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/client/nodehttp"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
	"github.com/dunlindb/dunlin/internal/format/backfill"
	"github.com/dunlindb/dunlin/internal/input/units"
)

func newSynopsesCommand() *cobra.Command {
	cmd := cli.ShowAnswer(&cobra.Command{
		Use:   "synopses",
		Short: "Show which sealed events lack the synopses that make searches fast",
		Long: `Show, for each node, the sealed runs of events that lack synopses. A search finds the
same events there, but reads all of them. Runs that an earlier release wrote may lack some or
all synopses until they are merged, or "dunlin synopses build" rewrites them.

Two kinds of events are neither shown nor rewritten, and may lack synopses until their run
is merged: recent events in small runs, and the events near repaired damage.`,
		Example: "  dunlin synopses\n  dunlin synopses build",
	}, (*client.Admin).Synopses, printSynopses)
	cmd.AddCommand(newSynopsesBuild())
	return cmd
}

func newSynopsesBuild() *cobra.Command {
	var port cli.AdminFlag
	var rateText string
	cmd := &cobra.Command{
		Use:   "build",
		Short: "Rewrite the sealed events that lack synopses, on all nodes",
		Long: `Have each node rewrite its runs that lack synopses, the newest first, and wait until none
is left. A node takes one run at a time, frees the old files as it goes, and gives way to
requests. If the command is interrupted, each node goes on for a minute, and then stops after
its current file. Run the command again to rewrite the rest.`,
		Example: "  dunlin synopses build\n  dunlin synopses build --rate 100MiB/s",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			rate, err := units.ParseRate(rateText)
			if err != nil {
				return cli.Usage(fmt.Errorf("--rate: %w", err))
			}
			if rate < backfill.LeastRate {
				return cli.Usage(fmt.Errorf("--rate is %s: give at least %s/s", rateText, units.FormatSize(backfill.LeastRate)))
			}
			return port.With(cmd, func(c *client.Admin) error {
				return buildSynopses(cmd.Context(), cmd.OutOrStdout(), func(ctx context.Context) (backfill.Report, error) {
					return nodehttp.Decode[backfill.Report](c.BuildSynopses(ctx, rate))
				})
			})
		},
	}
	cmd.Flags().StringVar(&rateText, "rate", units.FormatSize(backfill.DefaultRate)+"/s", "the most that each node rewrites, in bytes on disk")
	port.Add(cmd)
	return cmd
}
