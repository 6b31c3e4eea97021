package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/admin"
	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/text"
	"github.com/dunlindb/dunlin/internal/nodehttp"
)

const lossWarning = `The rows in the damaged blocks are dropped for good. Rows that those blocks had deleted
or overwritten may reappear, with their older values.`

func newAcceptLossCommand() *cobra.Command {
	var yes bool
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
	}
	cmd.Flags().BoolVar(&yes, "yes", false, "do not ask first")
	return showAnswer(cmd, func(c *client.Admin, ctx context.Context) (json.RawMessage, error) {
		status, err := c.Repair(ctx)
		r, err := nodehttp.Decode[admin.Repair](status, err)
		if err != nil {
			return nil, err
		}
		lost := lostRanges(r)
		self, err := nodeStatus(ctx, c)
		if err != nil {
			return nil, err
		}
		name := text.Short(self.Node)
		if len(lost) == 0 {
			if slices.ContainsFunc(r.Quarantined, func(q admin.Quarantined) bool { return q.Phase == "waiting" }) {
				return nil, fmt.Errorf("nothing was changed: node %s is still locating the damage, or waits for another replica to read the rows. "+
					`Try again when "dunlin repair status" shows ranges as lost; on a sole replica that can take a minute`, name)
			}
			fmt.Fprintf(cmd.ErrOrStderr(), "Node %s has no lost rows: nothing was changed.\n", name)
			return status, nil
		}
		fmt.Fprintf(cmd.ErrOrStderr(), "Node %s has rows that no replica can read, in %s.\n%s\n", name, text.Count(len(lost), "range", "ranges"), lossWarning)
		if err := askToAcceptLoss(cmd, yes); err != nil {
			return nil, err
		}
		if status, err = c.AcceptLoss(ctx); err == nil {
			fmt.Fprintf(cmd.ErrOrStderr(), "The loss is accepted: node %s has given up those rows. Restore them from a backup.\n", name)
		}
		return status, err
	}, printRepair)
}

// askToAcceptLoss returns nil if the operator agrees.
func askToAcceptLoss(cmd *cobra.Command, yes bool) error {
	switch {
	case yes:
		return nil
	case !onTerminal(cmd):
		return errors.New("nothing was changed: add --yes to accept the loss without being asked")
	}
	return confirm(cmd, "Accept the loss?")
}

func lostRanges(r admin.Repair) (ranges []int) {
	for _, q := range r.Quarantined {
		if q.Phase == admin.PhaseLost {
			ranges = append(ranges, q.Range)
		}
	}
	return ranges
}
