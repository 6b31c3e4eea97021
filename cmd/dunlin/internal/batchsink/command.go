package batchsink

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"syscall"
	"time"

	"github.com/dunlindb/dunlin/internal/process/conc"
)

// The exit codes by which a shell, or env in a script's first line, says that it could not start a command.
const (
	exitCannotRun = 126
	exitNotFound  = 127
)

// lastOutputTimeout is how long the output of a killed command may take to be written.
const lastOutputTimeout = time.Second

// outcome is what a command has done with a batch.
type outcome struct {
	exit        error  // nil: exit code 0
	unread      int    // bytes of its input
	lastText    string // the end of its standard error
	output      error  // of writing its standard output, where the worker does that
	errorOutput error  // of writing its standard error, which is no reason to repeat a batch
}

// execute runs the command, and decides whose fault a failure is.
func (s *Sink) execute(ctx context.Context, b Batch) error {
	o, err := s.runCommand(ctx, b)
	exit, exited := errors.AsType[*exec.ExitError](o.exit)
	switch {
	case err != nil && ctx.Err() != nil:
		return fmt.Errorf("the command was not started: %w", context.Cause(ctx))
	case err != nil:
		return s.fail(fmt.Errorf("cannot run %s: %w%s", s.name, err, startAdvice(err)))
	case s.stdout.closed(): // the exit code cannot tell: a pipeline may even succeed
		return s.fail(errOutputClosed)
	case s.config.DeadLetters && errors.Is(ctx.Err(), context.DeadlineExceeded) && s.wasBlocked(o):
		return s.fail(errUnreadOutput)
	case o.exit == nil && o.unread > 0: // each retry would handle the first events again
		return s.fail(fmt.Errorf(`%s has left %d bytes of its input unread, so the batch is not committed: `+
			`read every line, or discard the rest, as "cat >/dev/null" does`, s.name, o.unread))
	case o.exit == nil, o.output != nil && !errors.Is(o.output, errOutputBlocked):
		return s.checkOutput(o.output)
	case ctx.Err() != nil:
		return o.explain(fmt.Errorf("the command was killed: %w", context.Cause(ctx)))
	case exited && (exit.ExitCode() == exitCannotRun || exit.ExitCode() == exitNotFound):
		return s.fail(fmt.Errorf("cannot run %s: %w", s.name, o.explain(o.exit)))
	case exited:
		return s.config.addVerdict(o.explain(o.exit), exit.ExitCode())
	}
	return o.explain(o.exit)
}

// startAdvice explains the errors for a script that New has found, and that the kernel cannot start.
func startAdvice(err error) string {
	switch {
	case errors.Is(err, syscall.ENOENT):
		return ": if the file exists, the interpreter in its #! line does not, as with Windows line ends"
	case errors.Is(err, syscall.ENOEXEC):
		return ": begin a script with a #! line"
	}
	return ""
}

// wasBlocked reports whether an output of the worker may have held up the batch. A command that
// writes to standard output itself leaves only a full pipe to show that.
func (s *Sink) wasBlocked(o outcome) bool {
	if errors.Is(o.output, errOutputBlocked) {
		return true
	}
	return o.exit != nil && (errors.Is(o.errorOutput, errOutputBlocked) || s.stdout.full())
}

func (o outcome) explain(err error) error {
	if o.lastText == "" {
		return err
	}
	return fmt.Errorf("%w: %s", err, o.lastText)
}

// runCommand returns an error only for a failure of the worker or its machine.
func (s *Sink) runCommand(ctx context.Context, b Batch) (o outcome, err error) {
	in, err := newInput(b.Lines)
	if err != nil {
		return o, fmt.Errorf("cannot store its input: %w", err)
	}
	defer in.Close()
	child := exec.CommandContext(ctx, s.args[0], s.args[1:]...)
	child.Env = append(os.Environ(), "DUNLIN_GROUP="+s.config.Group, fmt.Sprint("DUNLIN_PART=", b.Part),
		fmt.Sprint("DUNLIN_PART_TOKEN=", b.Token), fmt.Sprint("DUNLIN_ATTEMPT=", b.Attempt))
	child.Stdin = in.file()

	writing, stopWriting := outlast(ctx, lastOutputTimeout)
	defer stopWriting()
	stderr, err := startRelay(writing, s.stderr, 0)
	if err != nil {
		return o, err
	}
	child.Stderr = stderr.input
	stdout, err := s.connectStdout(writing, child)
	if err == nil {
		o.exit, err = runProcess(child)
	}
	o.lastText, o.errorOutput = stderr.finish(true)
	if stdout != nil {
		_, o.output = stdout.finish(o.exit != nil)
	}
	if err == nil && o.exit == nil {
		o.unread, err = in.unread()
	}
	return o, err
}

// connectStdout returns nil if the command can write to the worker's standard output itself.
func (s *Sink) connectStdout(ctx context.Context, child *exec.Cmd) (*relay, error) {
	hold := 0
	if s.config.Parallel {
		hold = heldOutputMax
	} else if file, ok := s.config.Stdout.(*os.File); ok {
		child.Stdout = file
		return nil, nil
	}
	r, err := startRelay(ctx, s.stdout, hold)
	if err != nil {
		return nil, err
	}
	child.Stdout = r.input
	return r, nil
}

// outlast returns a context that ends some time after ctx.
func outlast(ctx context.Context, by time.Duration) (context.Context, context.CancelFunc) {
	later, cancel := context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() {
		_ = conc.Sleep(later, by) // it fails only if later has already ended
		cancel()
	})
	return later, func() {
		stop()
		cancel()
	}
}
