package batchsink

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"sync/atomic"
	"time"
)

const (
	// closedCheckInterval is how soon an idle worker notices that its standard output is closed.
	closedCheckInterval = 250 * time.Millisecond
	// abortTimeout is how long an aborted worker may try to commit, and to release its parts.
	abortTimeout = time.Second
)

var (
	errOutputClosed = errors.New("standard output is closed, so the worker has stopped")
	errUnreadOutput = errors.New("the worker's output was not read within --exec-timeout, which is no event's fault: repair its reader, and start the worker again")
	errAborted      = errors.New("a second signal has ended the worker, so unfinished batches will come again")
	errNotReleased  = errors.New("the last commit is not confirmed, so its parts may wait for the lease to end")
)

// Config says where batches go. Without Script and Program, they go to Stdout.
type Config struct {
	Group   string
	Script  string   // a command for the shell
	Program []string // or a program and its arguments
	// Parallel says that calls of Handle may overlap.
	Parallel bool
	// DeadLetters says that a failure can cost an event its handling, and not only a retry.
	DeadLetters bool
	// RetryCodes and ParkCodes are the exit codes that stand for client.ErrRetryLater and client.ErrPark.
	RetryCodes, ParkCodes []int

	Stdout, Stderr io.Writer
}

// Batch is events as NDJSON.
type Batch struct {
	Part    int
	Token   int64
	Attempt int
	Lines   []byte
}

// Sink handles the batches of one worker.
type Sink struct {
	config         Config
	args           []string // of the command; nil: there is none
	name           string   // of the command, for messages
	stdout, stderr *Output

	stop   context.CancelFunc // ends the worker
	fatal  atomic.Pointer[error]
	killed context.Context // its end kills the commands
	kill   context.CancelFunc
}

// New fails if the command's program cannot be found, so that such a worker never takes a part.
func New(config Config) (*Sink, error) {
	s := &Sink{config: config, stdout: NewOutput(config.Stdout), stderr: NewOutput(config.Stderr)}
	s.killed, s.kill = context.WithCancel(context.Background())
	var advice string
	switch {
	case config.Script != "":
		s.name = fmt.Sprintf("--exec %q", config.Script)
		var err error
		if s.args, err = shellArgs(config.Script); err != nil {
			return nil, fmt.Errorf("cannot run %s: %w", s.name, err)
		}
		advice = `to run a program without a shell, use "-- PROGRAM ARGS" in place of --exec`
	case len(config.Program) > 0:
		s.args = config.Program
		s.name = fmt.Sprintf("%q", config.Program[0])
		advice = `the word after "--" must be an executable file, and its arguments separate words; for a shell command, use --exec`
	default:
		return s, nil
	}
	if _, err := exec.LookPath(s.args[0]); err != nil {
		return nil, fmt.Errorf("cannot run %s: %w: %s", s.name, errors.Unwrap(err), advice)
	}
	return s, nil
}

// Run calls work, which calls Handle. The context of work ends at the first fatal failure, which
// Run returns with the error of work. When abort is closed, Run kills the commands, and returns
// within abortTimeout, even if work does not: the process must then exit.
func (s *Sink) Run(ctx context.Context, abort <-chan struct{}, work func(context.Context) error) error {
	ctx, s.stop = context.WithCancel(ctx)
	defer s.stop()
	done := make(chan error, 1)
	go func() { done <- work(ctx) }()
	check := time.NewTicker(closedCheckInterval)
	defer check.Stop()
	var giveUp <-chan time.Time
	for {
		select {
		case err := <-done:
			return errors.Join(s.failure(), err)
		case <-check.C:
			if ctx.Err() == nil && s.stdout.closed() {
				_ = s.fail(errOutputClosed) // it is returned when work has ended
			}
		case <-abort:
			abort = nil
			_ = s.fail(errAborted)
			s.kill()
			giveUp = time.After(abortTimeout)
		case <-giveUp:
			return errors.Join(s.failure(), errNotReleased)
		}
	}
}

// Handle returns nil if the batch may be committed. The end of ctx kills the command.
func (s *Sink) Handle(ctx context.Context, b Batch) error {
	if err := s.failure(); err != nil {
		return err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(s.killed, func() { cancel(errAborted) })()
	if s.args != nil {
		return s.execute(ctx, b)
	}
	return s.checkOutput(s.stdout.WriteBatch(ctx, b.Lines))
}

// checkOutput takes the result of a write to standard output. Every error but a delay is fatal.
func (s *Sink) checkOutput(err error) error {
	switch {
	case err == nil, errors.Is(err, errOutputBlocked):
		return err
	case s.stdout.closed():
		return s.fail(errOutputClosed)
	}
	return s.fail(fmt.Errorf("cannot write to standard output: %w", err))
}

// fail ends the worker for a failure that no retry will mend, and that is no event's fault.
func (s *Sink) fail(err error) error {
	// The order matters: once Handle can see the failure, the worker's context must have ended.
	s.stop()
	s.fatal.CompareAndSwap(nil, &err)
	return err
}

func (s *Sink) failure() error {
	if err := s.fatal.Load(); err != nil {
		return *err
	}
	return nil
}
