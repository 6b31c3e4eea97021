package groups

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/client/groupsync"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/eventread"
)

const consumeHelp = `Run a worker of a group. Start as many as you like, on any machines. Ctrl-C or SIGTERM
finishes the batches in progress, and hands the parts over. So does a closed standard
output. A second Ctrl-C kills the commands, and ends the worker at once.

The command, which is PROGRAM or the shell command of --exec, runs for each batch, with
the events as NDJSON on its standard input. Exit code 0 commits the batch. After any other,
the batch comes again and its part waits; 126 and 127 (cannot run, not found) end the
worker. The command gets DUNLIN_GROUP, DUNLIN_PART, DUNLIN_ATTEMPT and the fencing token
DUNLIN_PART_TOKEN in its environment. A command that succeeds with input unread ends the
worker, and commits nothing. To ignore the events, begin --exec with "cat >/dev/null;".

The shell of --exec is bash, or else sh, whose echo may change backslashes: use printf
there. It has -e and -o pipefail, so a failure anywhere in a pipeline fails the
batch. So does a grep without a match: write '{ grep TEXT || [ $? = 1 ]; } | store'.
Without such a shell, a pipeline is refused. Under systemd, set KillMode=mixed, or a stop
signals the commands too. On Linux, a killed worker's commands die with their process
groups. On other systems they run on, with their whole batches.

With --attempts, a batch that fails so often is split until one event remains. Its part
stops there, unless --dead-letter names a stream for that event. "dunlin group show" has
the exit code and the end of the command's standard error. A part that has spent its
budget of dead letters writes no more until its stalled event succeeds, or until
"dunlin group resume". "dunlin group replay" handles the dead letters later.

Without a command, a batch is committed once it is written to standard output, and synced
if that is a file. A pipe or socket acknowledges nothing, and needs --at-most-once.`

const consumeExample = `  dunlin group consume billing --batch-size 50 --attempts 5 --dead-letter billing/failed -- ./bill.py --live
  dunlin group consume billing --dead-letter billing/failed --retry-code 75 --park-code 65 -- ./bill.py
  dunlin group consume billing --parallel 4 --exec './parse | ./store'
  dunlin group consume archive >> orders.ndjson`

const batchSizeMax = 1000

// consumeFlags is the command line of "dunlin group consume".
type consumeFlags struct {
	handlerFlags
	options    client.ConsumeOptions
	atMostOnce eventread.AtMostOnceFlag
}

func newGroupConsume() *cobra.Command {
	var nodes cli.HTTPFlag
	var flags consumeFlags
	cmd := &cobra.Command{
		Use:                   "consume NAME [flags] [-- PROGRAM ARGS...]",
		DisableFlagsInUseLine: true,
		Short:                 "Handle a group's events as one of its workers",
		Long:                  consumeHelp,
		Example:               consumeExample,
		Args:                  flags.takeArguments,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := flags.check(cmd.Flags().Changed); err != nil {
				return cli.Usage(err)
			}
			if !flags.hasCommand() {
				worker := "dunlin group consume " + flags.sink.Group
				if err := flags.atMostOnce.CheckOutput(cmd, worker+" -- PROGRAM", worker+" --exec 'parse | store'", worker+" >> FILE"); err != nil {
					return err
				}
			}
			return nodes.With(cmd, func(c *client.Client) error { return flags.consume(cmd, c) })
		},
	}
	nodes.Add(cmd)
	flags.addCommand(cmd)
	flags.atMostOnce.Add(cmd)
	f, o := cmd.Flags(), &flags.options
	f.DurationVar(&o.BatchTimeout, "exec-timeout", execTimeoutDefault, "time after which the command is killed, and its batch comes again in halves")
	f.DurationVar(&o.StopTimeout, "stop-timeout", 20*time.Second, "time for finishing batches after a signal")
	f.StringVar(&o.Worker, "worker", "", "`NAME` of this worker in \"dunlin group show\"; by default the host name")
	f.IntVar(&o.BatchSize, "batch-size", batchSizeMax, "at most `N` events in a batch")
	f.IntVar(&o.Parallel, "parallel", 1, "run up to `N` commands at once, each for another part; above 1, a command's output is printed when it ends")
	f.IntVar(&o.Attempts, "attempts", 0, "split a batch after `N` failures; by default never, or 5 with --dead-letter")
	f.StringVar(&o.DeadLetter, "dead-letter", "", "`STREAM` for an event that has failed alone in all its attempts")
	f.IntVar(&o.DeadLetterLimit, "dead-letter-limit", 10, "a part's budget: `N` dead letters within the period, or in a row")
	f.DurationVar(&o.DeadLetterPeriod, "dead-letter-period", time.Hour, "period of --dead-letter-limit")
	f.IntSliceVar(&flags.sink.ParkCodes, "park-code", nil, "exit `CODES`, with commas, that mean: an event will never succeed, so set it aside without more attempts")
	return cmd
}

func (f *consumeFlags) check(given func(flag string) bool) error {
	if err := f.checkCommand(given); err != nil {
		return err
	}
	o := &f.options
	switch {
	case o.BatchTimeout <= 0 || o.StopTimeout <= 0:
		return errors.New("--exec-timeout and --stop-timeout must be above 0")
	case o.BatchSize < 1 || o.BatchSize > batchSizeMax:
		return fmt.Errorf("--batch-size is %d: give 1 to %d", o.BatchSize, batchSizeMax)
	case o.Parallel < 1:
		return fmt.Errorf("--parallel is %d: give at least 1", o.Parallel)
	case given("attempts") && o.Attempts < 1:
		return fmt.Errorf("--attempts is %d: give at least 1", o.Attempts)
	case o.DeadLetterLimit < 1:
		return fmt.Errorf("--dead-letter-limit is %d: give at least 1", o.DeadLetterLimit)
	case o.DeadLetterPeriod < time.Second || o.DeadLetterPeriod > groupsync.PeriodSecondsMax*time.Second:
		return fmt.Errorf("--dead-letter-period is %s: give 1s to 720h", o.DeadLetterPeriod)
	case given("dead-letter-period") && o.DeadLetter == "":
		return errors.New("--dead-letter-period has no effect without --dead-letter: name a stream")
	case given("dead-letter-limit") && o.DeadLetter == "":
		return errors.New("--dead-letter-limit has no effect without --dead-letter: name a stream")
	case (given("attempts") || given("dead-letter")) && !f.hasCommand():
		return errors.New(`--attempts and --dead-letter need a command that can fail: give "-- PROGRAM" or --exec`)
	case given("at-most-once") && f.hasCommand():
		return errors.New("--at-most-once has no effect with a command, whose exit code commits a batch: leave it out")
	case given("dead-letter"):
		return checkDeadLetterStream(o.DeadLetter)
	}
	return nil
}

func (f *consumeFlags) consume(cmd *cobra.Command, c *client.Client) error {
	options := f.options
	if !f.hasCommand() {
		options.BatchTimeout = 0 // a slow reader of standard output may take its time
	}
	if options.DeadLetter == "" {
		options.DeadLetterLimit = 0
		options.DeadLetterPeriod = 0
	}
	options.OnError = logHandlerError
	f.sink.Parallel = options.Parallel > 1
	f.sink.DeadLetters = options.DeadLetter != ""
	return f.runSink(cmd, func(ctx context.Context, handle batchHandler) error {
		return c.Consume(ctx, f.sink.Group, options, handle)
	})
}
