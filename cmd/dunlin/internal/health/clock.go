package health

import (
	"errors"
	"io"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/consent"
)

func newClockCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "clock",
		Short: "Show each node's clock, the cluster's time, and what waits for it",
		Long: `Show each machine's clock, and the time that the cluster uses.

Deletion follows uptime: after a leap of the clocks or an outage of all nodes, it lags, and
catches up after a day. After the clocks were set back, write timestamps have a lead, which
ends by itself. This command shows both, and names the machines whose clocks are wrong.`,
		Example: "  dunlin clock\n  dunlin clock confirm --dry-run",
		Args:    cobra.NoArgs,
	}
	cmd.AddCommand(newClockConfirmCommand())
	return cli.Asking(cmd, "table", func(c *client.Admin, _ []string) (client.Clocks, error) {
		return c.Clocks(cmd.Context())
	}, func(out io.Writer, clocks client.Clocks) error {
		if err := printClocks(out, clocks); err != nil {
			return err
		}
		printFindings(out, clocks.Findings)
		return nil
	})
}

func newClockConfirmCommand() *cobra.Command {
	var flags cli.AdminCommand
	var approval consent.Flags
	cmd := &cobra.Command{
		Use:   "confirm",
		Short: "Accept the machines' time, for writes and for deletion",
		Long: `Show what the machines' time deletes, and then accept that time on all reachable members.

Use it if the time is right, and the cluster does not believe it: after an outage of all nodes,
after a pause of all machines for over a day, or for a node that has started alone. After
an outage of over 14 days, the cluster holds writes until you run this command.
Compare the time with a clock that has another source. If it is wrong, retention deletes
data for good.

On a terminal it asks first. Otherwise it needs --yes.`,
		Example: "  dunlin clock confirm --dry-run\n  dunlin clock confirm",
		Args:    cobra.NoArgs,
	}
	approval.Add(cmd, "what the machines' time would delete")
	return cli.AskingWith(cmd, &flags, "table", func(c *client.Admin, _ []string) (client.ClockPlan, error) {
		ctx := cmd.Context()
		plan, err := c.ConfirmClock(ctx, client.ClockConfirmation{DryRun: true})
		if err != nil {
			return plan, err
		}
		err = approval.Approve(cmd, consent.Deletion{
			Target:   flags.Port.Target(ctx, c),
			Loss:     func(out io.Writer) error { return printClockPlan(out, plan) },
			Question: "Is that the true time?",
			NeedsYes: errors.New("nothing was changed: add --yes to accept that time without being asked"),
			Report:   flags.Output.ReportAsJSON(cmd, plan),
		})
		if err != nil {
			return plan, err
		}
		return c.ConfirmClock(ctx, client.ClockConfirmation{Time: plan.Time})
	}, printAcceptedTime)
}
