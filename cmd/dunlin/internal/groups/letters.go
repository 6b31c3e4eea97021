package groups

import (
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/consent"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/groups/groupprint"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/timeflag"
)

// letterFlags pick the dead letters of "group replay" and "group dismiss".
type letterFlags struct {
	options client.ReplayOptions
	times   timeflag.Range
}

func (f *letterFlags) addFilters(cmd *cobra.Command) {
	f.times.Add(cmd)
	cmd.Flags().StringVar(&f.options.DeadLetter, "dead-letter", "", "`STREAM` that has the dead letters (default: the group's)")
	cmd.Flags().StringVar(&f.options.Error, "error", "", "only letters whose error contains this `TEXT`")
}

func (f *letterFlags) checkFilters(given func(flag string) bool) error {
	// A variable that is not set must not widen a command to all letters.
	for name, value := range map[string]string{"error": f.options.Error, "since": f.times.Since, "until": f.times.Until, "from": f.times.From, "to": f.times.To} {
		if given(name) && value == "" {
			return fmt.Errorf("--%s is empty: give a value, or leave the flag out", name)
		}
	}
	if !given("dead-letter") {
		return nil
	}
	return checkDeadLetterStream(f.options.DeadLetter)
}

func (f *letterFlags) plan(cmd *cobra.Command, c *client.Client, group string) (*client.Replay, error) {
	var times client.ReadOptions
	if err := f.times.Resolve(&times); err != nil {
		return nil, err
	}
	options := f.options
	options.From = times.From
	options.To = times.To
	options.OnError = logHandlerError
	plan, err := c.PlanReplay(cmd.Context(), group, options)
	switch {
	case errors.Is(err, client.ErrUnknownDeadLetters):
		return nil, cli.Usage(errors.New("the group has not recorded where all its dead letters are, as with workers or nodes before release 0.7: " +
			"give --dead-letter STREAM, as for the group's workers"))
	case err != nil || options.DeadLetter == "":
		return plan, err
	}
	hasLetters := len(plan.Letters)+plan.Done > 0
	g, err := c.Group(cmd.Context(), group)
	if err == nil {
		groupprint.UnknownStream(cmd.ErrOrStderr(), g, options.DeadLetter, hasLetters)
	}
	// The letters of a dropped group can be replayed. Without letters, the group's name may be mistyped.
	if hasLetters {
		return plan, nil
	}
	return plan, err
}

// groupDismiss is the command "group dismiss".
type groupDismiss struct {
	letterFlags
	nodes   cli.HTTPFlag
	consent consent.Flags
}

func newGroupDismiss() *cobra.Command {
	var d groupDismiss
	cmd := &cobra.Command{
		Use:   "dismiss NAME",
		Short: "Give up dead letters that nobody will replay",
		Long: `Record that nobody will replay some dead letters, or all that wait. They then leave the views
and the alert, and a replay skips them. Nothing is deleted: "dunlin group replay --again" still
finds them. --since and --until go by the time of the failure.`,
		Example: "  dunlin group dismiss billing --error 'no such customer' --dry-run\n  dunlin group dismiss billing --until 7d",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := d.checkFilters(cmd.Flags().Changed); err != nil {
				return cli.Usage(err)
			}
			return d.nodes.With(cmd, func(c *client.Client) error { return d.run(cmd, c, args[0]) })
		},
	}
	d.nodes.Add(cmd)
	d.addFilters(cmd)
	d.consent.Add(cmd, "the letters")
	return cmd
}

func (d *groupDismiss) run(cmd *cobra.Command, c *client.Client, group string) error {
	plan, err := d.plan(cmd, c, group)
	if err != nil {
		return err
	}
	groupprint.ReplayPlan(cmd.ErrOrStderr(), plan, group, "dismiss")
	if len(plan.Letters) == 0 {
		return nil
	}
	letters := text.Count(len(plan.Letters), "dead letter", "dead letters")
	err = d.consent.Approve(cmd, consent.Deletion{
		Target:   d.nodes.Target(cmd.Context(), c),
		Loss:     func(out io.Writer) error { return groupprint.Letters(out, plan.Letters) },
		Question: "Dismiss " + letters + ", whose events no handler has taken?",
		NeedsYes: errors.New("nothing was changed: add --yes to dismiss the letters without being asked"),
	})
	if err != nil {
		return err
	}
	dismissed, err := plan.Dismiss(cmd.Context())
	fmt.Fprintf(cmd.OutOrStdout(), "Dismissed %d of %s.\n", dismissed, letters)
	return err
}
