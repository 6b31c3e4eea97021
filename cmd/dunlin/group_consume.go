package main

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/client"
)

const consumeHelp = `Run a worker of a group. Start as many as you like, on any machines. Ctrl-C or SIGTERM
finishes the batches in progress, and hands the parts over.

--exec runs a shell command for each batch, one at a time, with the events as NDJSON on
its standard input. Exit code 0 commits the batch. After any other, the batch comes again
and its part waits; 126 and 127 (cannot run, not found) end the worker. The command gets
DUNLIN_GROUP, DUNLIN_PART and the fencing token DUNLIN_PART_TOKEN in its environment.
A command that succeeds with input unread ends the worker, and commits nothing. To ignore
the events, begin the command with "cat >/dev/null;".

Without --exec, a batch is committed once it is written to standard output, and synced if
that is a file. A pipe does not acknowledge: if its reader crashes, events are lost.`

func newGroupConsume() *cobra.Command {
	var nodes httpFlag
	options := client.ConsumeOptions{Serial: true}
	var sink batchSink
	cmd := &cobra.Command{
		Use:     "consume NAME",
		Short:   "Handle a group's events as one of its workers",
		Long:    consumeHelp,
		Example: "  dunlin group consume billing --exec ./bill.sh\n  dunlin group consume archive >> orders.ndjson",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			switch {
			case cmd.Flags().Changed("exec") && strings.TrimSpace(sink.command) == "":
				return &usageError{errors.New("--exec is empty, which would commit events that nobody has handled")}
			case sink.timeout <= 0 || options.StopTimeout <= 0:
				return &usageError{errors.New("--exec-timeout and --stop-timeout must be above 0")}
			}
			sink.group = args[0]
			sink.out = cmd.OutOrStdout()
			options.OnError = func(err error) { fmt.Fprintln(cmd.ErrOrStderr(), time.Now().UTC().Format(time.RFC3339), err) }
			return nodes.with(cmd, func(c *client.Client) error { return sink.consume(cmd.Context(), c, options) })
		},
	}
	nodes.add(cmd)
	f := cmd.Flags()
	f.StringVar(&sink.command, "exec", "", "shell `COMMAND` that handles a batch")
	f.DurationVar(&sink.timeout, "exec-timeout", 5*time.Minute, "time after which the command is killed, and its batch comes again")
	f.DurationVar(&options.StopTimeout, "stop-timeout", 20*time.Second, "time for finishing batches after a signal")
	f.StringVar(&options.Worker, "worker", "", "`NAME` of this worker in \"dunlin group show\"; by default the host name")
	return cmd
}

// batchSink passes batches to a command, or to standard output, one at a time.
type batchSink struct {
	group   string
	command string // empty: standard output
	timeout time.Duration
	out     io.Writer

	output batchOutput
	fatal  error // a failure that no retry will mend
}

func (s *batchSink) consume(ctx context.Context, c *client.Client, options client.ConsumeOptions) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	err := c.Consume(ctx, s.group, options, func(ctx context.Context, b client.Batch) error {
		err := s.handle(ctx, b)
		if s.fatal != nil {
			stop()
		}
		return err
	})
	return errors.Join(s.fatal, explainMissingGroups(err))
}

func (s *batchSink) handle(ctx context.Context, b client.Batch) error {
	if s.fatal != nil { // the output may end in half a line
		return s.fatal
	}
	var lines bytes.Buffer
	buffered := bufio.NewWriter(&lines)
	for _, e := range b.Events {
		if err := writeEvent(buffered, e); err != nil {
			return err
		}
	}
	if err := buffered.Flush(); err != nil {
		return err
	}
	if s.command != "" {
		return s.execute(ctx, b, &lines)
	}
	err := s.output.write(ctx, s.out, lines.Bytes())
	if !errors.Is(err, errOutputBlocked) {
		s.fatal = err
	}
	return err
}

// The exit codes of a shell that could not start a command.
const (
	exitCannotRun = 126
	exitNotFound  = 127
)

func (s *batchSink) execute(ctx context.Context, b client.Batch, lines io.Reader) error {
	ctx, cancel := context.WithTimeoutCause(ctx, s.timeout, fmt.Errorf("it has exceeded --exec-timeout %s", s.timeout))
	defer cancel()
	child := shellCommand(ctx, s.command)
	child.Env = append(os.Environ(), "DUNLIN_GROUP="+s.group, fmt.Sprint("DUNLIN_PART=", b.Part), fmt.Sprint("DUNLIN_PART_TOKEN=", b.Token))
	child.Stdout = s.out
	child.Stderr = os.Stderr
	child.WaitDelay = time.Second // a process that the command has left behind may hold a pipe
	unread, err := runWithInput(child, lines)
	switch code := child.ProcessState.ExitCode(); {
	case err == nil, errors.Is(err, exec.ErrWaitDelay):
		if unread > 0 { // each retry would handle the first events again
			s.fatal = fmt.Errorf(`--exec %q has left %d bytes of its input unread, so the batch is not committed: `+
				`read every line, or discard the rest with "cat >/dev/null"`, s.command, unread)
		}
		return s.fatal
	case ctx.Err() != nil:
		return fmt.Errorf("the command was killed: %w", context.Cause(ctx))
	case code == exitCannotRun, code == exitNotFound, errors.Is(err, exec.ErrNotFound):
		s.fatal = fmt.Errorf("cannot run --exec %q: %w", s.command, err)
	}
	return err
}

// runWithInput runs a command, and returns how many bytes of its input are left, apart from white space.
func runWithInput(child *exec.Cmd, input io.Reader) (unread int, err error) {
	r, w, err := os.Pipe()
	if err != nil {
		return 0, err
	}
	defer r.Close()
	fed := make(chan error, 1)
	go func() {
		_, err := io.Copy(w, input)
		fed <- errors.Join(err, w.Close())
	}()
	child.Stdin = r
	runErr := child.Run()
	rest, err := io.ReadAll(r)
	if err != nil {
		return 0, err
	}
	return len(bytes.TrimSpace(rest)), cmp.Or(<-fed, runErr)
}
