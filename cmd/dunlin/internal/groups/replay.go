package groups

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/consent"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/groups/groupprint"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
)

const replayHelp = `Give the events of a group's dead letters to a command, or with --append write them to
their streams again. --since and --until go by the time of the failure. The group knows its
dead-letter streams, unless its workers are older than release 0.7: then give --dead-letter.

The command runs once for each event, with the input and the environment that it has under
"dunlin group consume". DUNLIN_PART_TOKEN is 0. If the command fails, the event gets a new
dead letter, and the replay goes on. An exit code of --retry-code ends the replay.

No dead letter is deleted. The replay records each finished letter in the dead-letter
stream, so after an interruption, run it again, on any machine. Run one replay at a time.
The exit code is 1 unless all letters were replayed.`

const replayExample = `  dunlin group replay billing --since 24h --error timeout --dry-run
  dunlin group replay billing -- ./bill.py --live
  dunlin group replay billing --append`

const appendWarning = `Every group and every tail of their streams receives these events again, not only this group.
An event that was deleted or overwritten since its failure returns.`

// replayFlags is the command line of "dunlin group replay".
type replayFlags struct {
	handlerFlags
	letterFlags
	output  cli.OutputFlag
	timeout time.Duration
	appends bool
	nodes   cli.HTTPFlag
	consent consent.Flags
}

func newGroupReplay() *cobra.Command {
	var flags replayFlags
	cmd := &cobra.Command{
		Use:                   "replay NAME [flags] [-- PROGRAM ARGS...]",
		DisableFlagsInUseLine: true,
		Short:                 "Handle a group's dead letters, or append their events again",
		Long:                  replayHelp,
		Example:               replayExample,
		Args:                  flags.takeArguments,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := flags.check(cmd.Flags().Changed); err != nil {
				return cli.Usage(err)
			}
			return flags.nodes.With(cmd, func(c *client.Client) error { return flags.replay(cmd, c) })
		},
	}
	flags.nodes.Add(cmd)
	flags.addCommand(cmd)
	flags.addFilters(cmd)
	flags.output.Add(cmd, "text", "json")
	f, o := cmd.Flags(), &flags.options
	f.DurationVar(&flags.timeout, "exec-timeout", execTimeoutDefault, "time after which the command is killed, and has failed")
	f.BoolVar(&o.Again, "again", false, "include the letters that have been replayed or dismissed")
	f.BoolVar(&flags.appends, "append", false, "append the events to their streams again, in place of a command")
	flags.consent.Add(cmd, "the letters")
	return cmd
}

func (f *replayFlags) check(given func(flag string) bool) error {
	if err := f.checkCommand(given); err != nil {
		return err
	}
	switch {
	case f.appends && f.hasCommand():
		return errors.New("give either --append or a command")
	case !f.appends && !f.hasCommand() && !f.consent.DryRun:
		return errors.New(`say where the events go: give "-- PROGRAM", --exec or --append, or list them with --dry-run`)
	case f.timeout <= 0:
		return errors.New("--exec-timeout must be above 0")
	case f.output.JSON() && !f.consent.DryRun:
		return errors.New("-o json is for the list of --dry-run")
	}
	return f.checkFilters(given)
}

func (f *replayFlags) replay(cmd *cobra.Command, c *client.Client) error {
	plan, err := f.plan(cmd, c, f.sink.Group)
	if err != nil {
		return err
	}
	groupprint.ReplayPlan(cmd.ErrOrStderr(), plan, f.sink.Group, "replay")
	switch {
	case f.consent.DryRun:
		letters := append([]client.DeadLetter{}, plan.Letters...) // in JSON, none is []
		return f.output.Print(cmd, letters, func(out io.Writer) error { return groupprint.Letters(out, letters) })
	case len(plan.Letters) == 0:
		return nil
	case f.appends:
		return f.appendEvents(cmd, c, plan)
	}
	f.sink.DeadLetters = true
	return f.runSink(cmd, func(ctx context.Context, handle batchHandler) error {
		result, err := plan.Handle(ctx, func(ctx context.Context, b client.Batch) error {
			// The first signal lets the command finish.
			ctx, cancel := context.WithTimeoutCause(context.WithoutCancel(ctx), f.timeout, fmt.Errorf("it has exceeded --exec-timeout of %s", f.timeout))
			defer cancel()
			return handle(ctx, b)
		})
		return reportReplay(cmd, plan, result, err)
	})
}

func (f *replayFlags) appendEvents(cmd *cobra.Command, c *client.Client, plan *client.Replay) error {
	err := f.consent.Approve(cmd, consent.Deletion{
		Target:   f.nodes.Target(cmd.Context(), c),
		Loss:     consent.Linef("%s", appendWarning),
		Question: "Append " + text.Count(len(plan.Letters), "event", "events") + " again?",
		NeedsYes: errors.New("nothing was changed: add --yes to append the events without being asked"),
	})
	if err != nil {
		return err
	}
	result, err := plan.Append(cmd.Context())
	return reportReplay(cmd, plan, result, err)
}

func reportReplay(cmd *cobra.Command, plan *client.Replay, result client.ReplayResult, err error) error {
	groupprint.Replayed(cmd.ErrOrStderr(), result, len(plan.Letters))
	switch {
	case err == nil:
		return nil
	case errors.Is(err, context.Canceled):
		return errors.New("the replay was interrupted: run it again to continue")
	}
	return &restatedError{text.Plain(err.Error()), err} // it can hold what a command has printed
}

// restatedError replaces the message of an error, and keeps the node's response for -o json.
type restatedError struct {
	message string
	cause   error
}

func (e *restatedError) Error() string { return e.message }
func (e *restatedError) Unwrap() error { return e.cause }
