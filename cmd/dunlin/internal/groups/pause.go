package groups

import (
	"errors"
	"time"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/groups/groupprint"
)

func newGroupPause() *cobra.Command {
	var duration time.Duration
	cmd := &cobra.Command{
		Use:   "pause NAME",
		Short: "Stop a group's deliveries, as for a known outage",
		Long: `Stop a group's deliveries. Within seconds, the workers finish their batches and stand by.
They stay connected, spend no attempt and write no dead letter. A pause replaces an earlier one.
Retention does not wait for a paused group.`,
		Example: "  dunlin group pause billing --for 30m",
		Args:    cobra.ExactArgs(1),
	}
	cmd.Flags().DurationVar(&duration, "for", 0, `end the pause after this time, such as 30m (default: at "dunlin group unpause")`)
	return groupCommand(cmd, func(c *client.Client, args []string) (g client.Group, err error) {
		if cmd.Flags().Changed("for") && duration < time.Second {
			return g, cli.Usage(errors.New("--for must be at least 1s: leave it out for a pause without an end"))
		}
		return c.PauseGroup(cmd.Context(), args[0], duration)
	}, groupprint.Paused)
}

func newGroupUnpause() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "unpause NAME",
		Short:   "End a group's pause",
		Long:    "End a group's pause. Within seconds, the workers continue from the group's cursors.",
		Example: "  dunlin group unpause billing",
		Args:    cobra.ExactArgs(1),
	}
	return groupCommand(cmd, func(c *client.Client, args []string) (g client.Group, err error) {
		g, err = c.UnpauseGroup(cmd.Context(), args[0])
		groupprint.Warnings(cmd.ErrOrStderr(), g)
		return g, err
	}, groupprint.Unpaused)
}
