package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/admin"
	"github.com/dunlindb/dunlin/client"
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
ends that, and the node serves all rows that it can read.

` + lossWarning + `

On a terminal it asks first. Otherwise it needs --yes.`,
		Example: "  dunlin repair accept-loss\n  dunlin repair accept-loss --node 127.0.0.2 --yes",
	}
	cmd.Flags().BoolVar(&yes, "yes", false, "do not ask first")
	return showAnswer(cmd, func(c *client.Admin, ctx context.Context) (json.RawMessage, error) {
		status, err := c.Repair(ctx)
		if err != nil {
			return nil, err
		}
		var r admin.Repair
		if err := json.Unmarshal(status, &r); err != nil {
			return nil, err
		}
		lost := lostRanges(r)
		if len(lost) == 0 {
			fmt.Fprintln(cmd.ErrOrStderr(), "This node has no lost rows: nothing was changed.")
			return status, nil
		}
		fmt.Fprintf(cmd.ErrOrStderr(), "Ranges with rows that no replica can read: %d.\n%s\n", len(lost), lossWarning)
		if err := askToAcceptLoss(cmd, yes); err != nil {
			return nil, err
		}
		return c.AcceptLoss(ctx)
	}, printRepair)
}

// askToAcceptLoss returns nil if the operator agrees.
func askToAcceptLoss(cmd *cobra.Command, yes bool) error {
	switch {
	case yes:
		return nil
	case !onTerminal(cmd):
		return errors.New("nothing was changed: add --yes to accept the loss without being asked")
	case !confirm(cmd, "Accept the loss?"):
		return errors.New("not confirmed: nothing was changed")
	}
	return nil
}

func lostRanges(r admin.Repair) (ranges []int) {
	for _, q := range r.Quarantined {
		if q.Phase == admin.PhaseLost {
			ranges = append(ranges, q.Range)
		}
	}
	return ranges
}
