//go:build linux

package batchsink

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
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/process/conc"
)

// The sizes of batches, in lines: in a pipe as it is, in a grown pipe, and in a file.
const small, medium, large = 2, 2000, 20_000

// patience only ends a test that would hang.
const patience = 30 * time.Second

func batchOf(lines int) Batch {
	return Batch{Part: 3, Token: 77, Lines: bytes.Repeat(fmt.Appendf(nil, "%099d\n", 0), lines)}
}

// TestMain lets the tests use their own binary as a command, and as a worker.
func TestMain(m *testing.M) {
	switch os.Getenv("ROLE") {
	case "mmap":
		exitWith(mapInput())
	case "rewind":
		_, err := io.Copy(io.Discard, os.Stdin)
		_, _ = os.Stdin.Seek(0, io.SeekStart) // a pipe refuses
		exitWith(err)
	case "worker":
		s, err := New(Config{Script: os.Getenv("SCRIPT"), Stdout: os.Stdout, Stderr: os.Stderr})
		if err != nil {
			exitWith(err)
		}
		exitWith(s.Run(context.Background(), nil, func(ctx context.Context) error { return s.Handle(ctx, batchOf(large)) }))
	}
	os.Exit(m.Run())
}

func exitWith(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(0)
}

// mapInput maps a file, and reads anything else.
func mapInput() error {
	info, err := os.Stdin.Stat()
	if err != nil || !info.Mode().IsRegular() {
		_, err := io.Copy(io.Discard, os.Stdin)
		return err
	}
	_, err = syscall.Mmap(0, 0, int(info.Size()), syscall.PROT_READ, syscall.MAP_PRIVATE)
	return err
}

func newSink(t *testing.T, config Config) *Sink {
	t.Helper()
	config.Stdout = cmp.Or(config.Stdout, io.Discard)
	config.Stderr = cmp.Or(config.Stderr, io.Discard)
	s, err := New(config)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// handleOne says whether the worker's context had ended when Handle returned.
func handleOne(t *testing.T, config Config, b Batch) (fatal bool, err error) {
	t.Helper()
	s := newSink(t, config)
	ended := s.Run(t.Context(), nil, func(ctx context.Context) error {
		err = s.Handle(t.Context(), b)
		fatal = ctx.Err() != nil
		return nil
	})
	if fatal != (ended != nil) {
		t.Errorf("the worker's context has ended: %t, but Run returns %v", fatal, ended)
	}
	return fatal, err
}

// newPipe returns a pipe whose reader fails rather than hangs.
func newPipe(t *testing.T) (r, w *os.File) {
	t.Helper()
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = r.Close(), w.Close() })
	if err := r.SetReadDeadline(time.Now().Add(patience)); err != nil {
		t.Fatal(err)
	}
	return r, w
}

func TestAProgramRunsWithoutAShell(t *testing.T) {
	printenv, err := exec.LookPath("printenv")
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", t.TempDir())
	t.Setenv("$A b", "kept")
	var out bytes.Buffer
	program := []string{printenv, "DUNLIN_GROUP", "DUNLIN_PART", "DUNLIN_PART_TOKEN", "$A b"}
	_, err = handleOne(t, Config{Group: "g", Program: program, Stdout: &out}, batchOf(0))
	if err != nil || out.String() != "g\n3\n77\nkept\n" {
		t.Errorf("the output is %q: %v", &out, err)
	}
	if _, err := New(Config{Script: printenv}); err == nil || !strings.Contains(err.Error(), "-- PROGRAM") {
		t.Errorf("--exec without a shell: %v", err)
	}
}

func TestUnreadInputIsFatal(t *testing.T) {
	t.Setenv("TMPDIR", "/nonexistent") // as in the image
	t.Setenv("SELF", os.Args[0])
	all := []int{small, medium, large}
	for _, c := range []struct {
		script  string
		sizes   []int
		refused bool
	}{
		{"true", all, true},
		{"read e", all, true},
		{"true </dev/stdin", all, true},
		{"head -n 1 /dev/stdin", []int{medium}, true},
		{"cat >/dev/null; true", all, false},
		{"cat /dev/stdin", all, false},
		{`ROLE=mmap "$SELF"`, []int{small, large}, false},
		{`ROLE=rewind "$SELF"`, []int{small, large}, false},
		{"tail -n 1", all, false},
		{"env -u TMPDIR tac", []int{small, medium}, false}, // in a file, it would stop after the first block
	} {
		for _, lines := range c.sizes {
			fatal, err := handleOne(t, Config{Script: c.script}, batchOf(lines))
			if fatal != c.refused || c.refused != (err != nil) || c.refused && !strings.Contains(err.Error(), "unread") {
				t.Errorf("%q with %d lines: fatal: %t, %v", c.script, lines, fatal, err)
			}
		}
	}
}

func TestACommandGetsItsWholeBatch(t *testing.T) {
	for _, lines := range []int{small, medium, large} {
		var out bytes.Buffer
		b := batchOf(lines)
		if _, err := handleOne(t, Config{Program: []string{"cat"}, Stdout: &out}, b); err != nil || !bytes.Equal(out.Bytes(), b.Lines) {
			t.Errorf("%d lines: %d of %d bytes have come: %v", lines, out.Len(), len(b.Lines), err)
		}
	}
}

func TestWhoseFaultAFailureIs(t *testing.T) {
	program := filepath.Join(t.TempDir(), "program")
	if err := os.Symlink(os.Args[0], program); err != nil {
		t.Fatal(err)
	}
	vanished := newSink(t, Config{Program: []string{program}})
	if err := os.Remove(program); err != nil {
		t.Fatal(err)
	}
	err := vanished.Run(t.Context(), nil, func(ctx context.Context) error {
		_ = vanished.Handle(ctx, batchOf(small))
		return nil
	})
	if !errors.Is(err, os.ErrNotExist) {
		t.Errorf("a program that is removed later: %v", err)
	}
	for script, wantFatal := range map[string]bool{"exit 1": false, "kill -9 $$": false, "./missing": true, "/dev/null": true} {
		if fatal, err := handleOne(t, Config{Script: script}, batchOf(small)); err == nil || fatal != wantFatal {
			t.Errorf("%q: fatal: %t, %v", script, fatal, err)
		}
	}
}

func TestAnErrorEndsWithStandardError(t *testing.T) {
	var stderr bytes.Buffer
	_, err := handleOne(t, Config{Script: `cat >&2; printf 'no \377card' >&2; exit 3`, Stderr: &stderr}, batchOf(medium))
	got := fmt.Sprint(err)
	if !strings.HasPrefix(got, "exit status 3: …0") || !strings.HasSuffix(got, "0\nno ?card") || len(got) > 900 {
		t.Errorf("the error has %d bytes: %q", len(got), got)
	}
	if want := string(batchOf(medium).Lines) + "no \377card\n"; stderr.String() != want {
		t.Errorf("standard error has %d bytes, want %d", stderr.Len(), len(want))
	}
}

func TestAClosedOutputIsFatal(t *testing.T) {
	for _, config := range []Config{{}, {Script: "cat"}, {Script: "cat; true"}, {Script: "cat", Parallel: true}} {
		r, w := newPipe(t)
		_ = r.Close()
		config.Stdout = w
		if fatal, err := handleOne(t, config, batchOf(small)); !fatal || !errors.Is(err, errOutputClosed) {
			t.Errorf("%+v: fatal: %t, %v", config, fatal, err)
		}
	}
}

// timeout is a context whose deadline passes when a test cancels it.
type timeout struct{ context.Context }

func (c timeout) Value(any) any { return nil } // or a derived context would find the embedded one

func (c timeout) Err() error {
	if c.Context.Err() != nil {
		return context.DeadlineExceeded
	}
	return nil
}

// TestABlockedOutputCausesNoDeadLetter lets the timeout pass once the output is full.
func TestABlockedOutputCausesNoDeadLetter(t *testing.T) {
	for name, c := range map[string]struct {
		config Config
		fatal  bool
	}{
		"a command that has succeeded": {Config{Script: "cat", Parallel: true, DeadLetters: true}, true},
		"a command that is blocked":    {Config{Script: "cat", DeadLetters: true}, true},
		"standard error":               {Config{Script: "cat >&2", DeadLetters: true}, true},
		"no dead letters":              {Config{Script: "cat", Parallel: true}, false},
		"a command that hangs":         {Config{Script: "echo; exec sleep 90", DeadLetters: true}, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r, w := newPipe(t)
			c.config.Stdout = w
			if name == "standard error" {
				c.config.Stdout, c.config.Stderr = nil, w
			}
			ctx, expire := context.WithCancel(t.Context())
			go func() {
				defer expire()
				_, _ = r.Read(make([]byte, 1))
				for name != "a command that hangs" && !wouldBlock(w) && ctx.Err() == nil {
					_ = conc.Sleep(ctx, time.Millisecond)
				}
			}()
			s := newSink(t, c.config)
			err := s.Run(t.Context(), nil, func(context.Context) error {
				if s.Handle(timeout{ctx}, batchOf(large)) == nil {
					t.Error("the batch has succeeded")
				}
				return nil
			})
			if errors.Is(err, errUnreadOutput) != c.fatal {
				t.Errorf("the worker has ended with %v", err)
			}
		})
	}
}

func TestAClosedOutputEndsAnIdleWorker(t *testing.T) {
	r, w := newPipe(t)
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	err := newSink(t, Config{Stdout: w}).Run(ctx, nil, func(ctx context.Context) error {
		_ = r.Close()
		<-ctx.Done()
		return nil
	})
	if !errors.Is(err, errOutputClosed) {
		t.Error(err)
	}
}

// TestParallelOutputIsNotTorn has commands that print half a line, and then wait for each other.
func TestParallelOutputIsNotTorn(t *testing.T) {
	t.Chdir(t.TempDir())
	const script = `p=$DUNLIN_PART; echo $p; printf $p; printf $p >&2; touch $p
		until [ -e 1 ] && [ -e 2 ] && [ -e 3 ]; do sleep 0.01; done; echo $p; echo $p >&2`
	var stdout, stderr bytes.Buffer
	s := newSink(t, Config{Script: script, Parallel: true, Stdout: &stdout, Stderr: &stderr})
	err := s.Run(t.Context(), nil, func(ctx context.Context) error {
		var running sync.WaitGroup
		failures := make([]error, 3)
		for i := range failures {
			running.Go(func() { failures[i] = s.Handle(ctx, Batch{Part: i + 1}) })
		}
		running.Wait()
		return errors.Join(failures...)
	})
	for _, p := range []string{"1", "2", "3"} {
		if err != nil || !strings.Contains(stdout.String(), p+"\n"+p+p+"\n") || !strings.Contains(stderr.String(), p+p+"\n") {
			t.Errorf("the outputs are %q and %q: %v", &stdout, &stderr, err)
		}
	}
}

func TestOutputBeyondTheLimitIsWrittenInLines(t *testing.T) {
	var writes writeLog
	b := batchOf(heldOutputMax/100 + medium)
	if _, err := handleOne(t, Config{Script: "cat", Parallel: true, Stdout: &writes}, b); err != nil {
		t.Fatal(err)
	}
	if len(writes) != 2 || len(writes[0])%100 != 0 || !bytes.Equal(bytes.Join(writes, nil), b.Lines) {
		t.Errorf("the output is incomplete, or its %d writes are not two with whole lines", len(writes))
	}
}

type writeLog [][]byte

func (w *writeLog) Write(p []byte) (int, error) {
	*w = append(*w, bytes.Clone(p))
	return len(p), nil
}

// TestAProcessThatIsLeftBehindLivesOn: it neither holds up the batch, nor loses its output.
func TestAProcessThatIsLeftBehindLivesOn(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := syscall.Mkfifo("go", 0o600); err != nil {
		t.Fatal(err)
	}
	proceed, err := os.OpenFile("go", os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer proceed.Close()
	r, w := newPipe(t)
	if _, err := handleOne(t, Config{Script: "{ read x <go; echo late >&2; } & echo early >&2", Stderr: w}, Batch{}); err != nil {
		t.Fatal(err)
	}
	fmt.Fprintln(proceed)
	got := make([]byte, len("early\nlate\n"))
	if _, err := io.ReadFull(r, got); string(got) != "early\nlate\n" {
		t.Errorf("standard error has %q: %v", got, err)
	}
}

// pipeline prints a line when both its processes exist. Standard output is at its end once they have died.
const pipeline = `{ echo; exec sleep 90; } | { read x; echo started; exec sleep 90; }`

func awaitStart(t *testing.T, r io.Reader) {
	t.Helper()
	if line, err := bufio.NewReader(r).ReadString('\n'); line != "started\n" {
		t.Errorf("the command prints %q: %v", line, err)
	}
}

func awaitDeath(t *testing.T, r, w *os.File) {
	t.Helper()
	_ = w.Close()
	if _, err := io.ReadAll(r); err != nil {
		t.Errorf("a process of the command lives on: %v", err)
	}
}

func TestAbortKillsThePipeline(t *testing.T) {
	r, w := newPipe(t)
	s := newSink(t, Config{Script: pipeline, Stdout: w})
	abort := make(chan struct{})
	go func() {
		awaitStart(t, r)
		close(abort)
	}()
	handled := make(chan error, 1)
	err := s.Run(t.Context(), abort, func(context.Context) error {
		handled <- s.Handle(t.Context(), batchOf(small))
		<-t.Context().Done() // as if no node took the last commit
		return nil
	})
	if !errors.Is(err, errAborted) || !errors.Is(err, errNotReleased) {
		t.Error(err)
	}
	if err := <-handled; !errors.Is(err, errAborted) {
		t.Errorf("the batch: %v", err)
	}
	awaitDeath(t, r, w)
}

// killWorker kills a process that runs a script, once that has printed "started".
func killWorker(t *testing.T, script string) (r, w *os.File) {
	r, w = newPipe(t)
	worker := exec.Command(os.Args[0])
	worker.Env = append(os.Environ(), "ROLE=worker", "SCRIPT="+script)
	worker.Stdout = w
	if err := worker.Start(); err != nil {
		t.Fatal(err)
	}
	awaitStart(t, r)
	if err := worker.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	_ = worker.Wait() // it was killed
	return r, w
}

// awaitArmed is a script that waits until its worker has given a pipe the flag O_ASYNC, which is 020000.
const awaitArmed = `until [ "$(cat /proc/$PPID/fdinfo/* 2>/dev/null | grep -c '^flags:.*[2367]....$')" -ge 2 ]; do sleep 0.01; done; `

func TestAKilledWorkerKillsThePipeline(t *testing.T) {
	r, w := killWorker(t, awaitArmed+pipeline)
	awaitDeath(t, r, w)
}

func TestAProcessThatOutlivesItsWorkerHasTheWholeBatch(t *testing.T) {
	r, w := killWorker(t, `exec 3<&0; setsid sh -c "echo started; while [ -e /proc/$PPID ]; do sleep 0.01; done; wc -c <&3" & wait`)
	_ = w.Close()
	if got, err := io.ReadAll(r); string(got) != fmt.Sprintln(len(batchOf(large).Lines)) {
		t.Errorf("the process has read %q bytes: %v", got, err)
	}
}
