package health

import (
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/client/nodehttp"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/consent"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/lookup"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
	"github.com/dunlindb/dunlin/internal/frontend/admin"
)

const lossWarning = `The rows in the damaged blocks are dropped for good. Rows that those blocks had deleted
or overwritten may reappear, with their older values.`

func newAcceptLossCommand() *cobra.Command {
	var flags cli.AdminCommand
	var approval consent.Flags
	cmd := &cobra.Command{
		Use:   "accept-loss",
		Short: "Give up one node's damaged rows that no replica can read",
		Long: `A node drops nothing by itself if no other replica can read its damaged rows. It fails reads of
the rows that are in doubt, and "dunlin repair status" shows their ranges as lost. This command
ends that, and the node serves all rows that it can read. It fails while the ranges are only
waiting, because the node is still locating the damage or asking other replicas.

` + lossWarning + `

On a terminal it asks first. Otherwise it needs --yes.`,
		Example: "  dunlin repair accept-loss\n  dunlin repair accept-loss --node 127.0.0.2 --yes",
		Args:    cobra.NoArgs,
	}
	approval.Add(cmd, "how many ranges have lost rows")
	return cli.AskingWith(cmd, &flags, "table", func(c *client.Admin, _ []string) (admin.Repair, error) {
		ctx := cmd.Context()
		status, err := nodehttp.Decode[admin.Repair](c.Repair(ctx))
		if err != nil {
			return status, err
		}
		lost := lostRanges(status)
		self, err := lookup.Status(ctx, c)
		if err != nil {
			return status, err
		}
		name := text.Short(self.Node)
		if len(lost) == 0 {
			if slices.ContainsFunc(status.Quarantined, func(q admin.Quarantined) bool { return q.Phase == "waiting" }) {
				return status, fmt.Errorf("nothing was changed: node %s is still locating the damage, or waits for another replica to read the rows. "+
					`Try again when "dunlin repair status" shows ranges as lost; on a sole replica that can take a minute`, name)
			}
			fmt.Fprintf(cmd.ErrOrStderr(), "Node %s has no lost rows: nothing was changed.\n", name)
			return status, nil
		}
		err = approval.Approve(cmd, consent.Deletion{
			Target:   flags.Port.Target(ctx, c),
			Loss:     consent.Linef("Node %s has rows that no replica can read, in %s.\n%s", name, text.Count(len(lost), "range", "ranges"), lossWarning),
			Question: "Accept the loss?",
			NeedsYes: errors.New("nothing was changed: add --yes to accept the loss without being asked"),
			Report:   flags.Output.ReportAsJSON(cmd, status),
		})
		if err != nil {
			return status, err
		}
		if status, err = nodehttp.Decode[admin.Repair](c.AcceptLoss(ctx)); err == nil {
			fmt.Fprintf(cmd.ErrOrStderr(), "The loss is accepted: node %s has given up those rows. Restore them from a backup.\n", name)
		}
		return status, err
	}, printRepair)
}

func lostRanges(r admin.Repair) (ranges []int) {
	for _, q := range r.Quarantined {
		if q.Phase == admin.PhaseLost {
			ranges = append(ranges, q.Range)
		}
	}
	return ranges
}
