package topology

import (
	"context"
	"fmt"
	"io"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
	"github.com/dunlindb/dunlin/ring/token"
)

// showRecoveryPlan prints what a recovery loses and suspends.
func showRecoveryPlan(ctx context.Context, out io.Writer, c *client.Admin, request client.RecoverRequest) (*client.RecoveryPlan, error) {
	plan, err := c.PlanRecovery(ctx, request)
	if err != nil {
		return nil, err
	}
	for _, w := range plan.Warnings {
		fmt.Fprintf(out, "WARNING: %s.\n", text.Plain(w))
	}
	if plan.LostRanges == 0 {
		fmt.Fprintln(out, "Every token range has a surviving replica.")
	} else {
		fmt.Fprintf(out, "DATA LOSS: %d of %d token ranges have no surviving replica, and start again empty:\n", plan.LostRanges, token.Ranges)
	}
	for _, loss := range plan.Losses {
		fmt.Fprintf(out, "  %s\n", text.Plain(loss.String()))
	}
	if plan.LostRanges > 0 && request.DryRun {
		fmt.Fprintln(out, "Take a snapshot of each survivor first: a refill from the lost nodes' disks may need it.")
	}
	if plan.QuorumLostRanges > 0 {
		fmt.Fprintf(out, "In %d of %d token ranges a replica survives, but the lost nodes hold a quorum: acknowledged writes that it has missed are LOST.\n",
			plan.QuorumLostRanges, token.Ranges)
	}
	if len(plan.RetentionCommands) > 0 {
		fmt.Fprintln(out, "The recovery suspends all retention periods and rules, because the lost nodes may have had newer ones.")
	}
	return &plan, nil
}

// printAfterRecovery says what is left for the operator to do.
func printAfterRecovery(out io.Writer, plan *client.RecoveryPlan) {
	if plan.LostRanges > 0 {
		fmt.Fprintln(out, `"dunlin doctor" reports the lost token ranges, and how to refill them, until you run:  dunlin recover --clear-loss`)
	}
	if len(plan.RetentionCommands) > 0 {
		printRetentionCommands(out, "Retention is suspended. When the data is complete", plan.RetentionCommands)
	}
}

// printRetentionCommands lists the commands that end a suspension, after a clause that says when to run them.
func printRetentionCommands(out io.Writer, when string, commands []string) {
	fmt.Fprintf(out, "%s, set any missing exceptions, and then each period that is still right (--dry-run shows what it deletes):\n", when)
	for _, command := range commands {
		fmt.Fprintf(out, "  %s\n", text.Plain(command))
	}
}
