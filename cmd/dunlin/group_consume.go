package main

import (
	"bufio"
	"bytes"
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

Without --exec, a batch is committed once it is written to standard output, and synced if
that is a file. A pipe does not acknowledge: if its reader crashes, events are lost.`

func newGroupConsume() *cobra.Command {
	var nodes httpFlag
	var options client.ConsumeOptions
	sink := batchSink{turn: make(chan struct{}, 1)}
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

// batchSink passes batches to a command, or to standard output.
type batchSink struct {
	group   string
	command string // empty: standard output
	timeout time.Duration
	out     io.Writer

	turn  chan struct{} // a lock whose wait a lost lease can end; it guards out and fatal
	fatal error         // a failure that no retry will mend
}

func (s *batchSink) consume(ctx context.Context, c *client.Client, options client.ConsumeOptions) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	err := c.Consume(ctx, s.group, options, func(ctx context.Context, b client.Batch) error {
		select {
		case s.turn <- struct{}{}:
			defer func() { <-s.turn }()
		case <-ctx.Done():
			return context.Cause(ctx)
		}
		err := s.handle(ctx, b)
		if s.fatal != nil {
			stop()
		}
		return err
	})
	return errors.Join(s.fatal, err)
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
	s.fatal = writeDurably(s.out, lines.Bytes())
	return s.fatal
}

// writeDurably makes one write, so that workers can append to the same file.
func writeDurably(out io.Writer, lines []byte) error {
	if _, err := out.Write(lines); err != nil {
		return err
	}
	file, ok := out.(*os.File)
	if !ok {
		return nil
	}
	if info, err := file.Stat(); err != nil || !info.Mode().IsRegular() {
		return err
	}
	return file.Sync()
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
	child.Stdin = lines
	child.Stdout = s.out
	child.Stderr = os.Stderr
	child.WaitDelay = time.Second // a process that the command has left behind may hold a pipe
	err := child.Run()
	switch code := child.ProcessState.ExitCode(); {
	case err == nil, errors.Is(err, exec.ErrWaitDelay):
		return nil
	case ctx.Err() != nil:
		return fmt.Errorf("the command was killed: %w", context.Cause(ctx))
	case code == exitCannotRun, code == exitNotFound, errors.Is(err, exec.ErrNotFound):
		s.fatal = fmt.Errorf("cannot run --exec %q: %w", s.command, err)
	}
	return err
}
