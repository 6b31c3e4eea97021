package breadth

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/dunlindb/dunlin/scripts/compare/internal/servers"
)

// programs is the folder of client.py and client.mjs.
const programs = "scripts/compare/breadth/"

// nodeFlags do not depend on the machine, and let no query wait for its share of the CPU.
var nodeFlags = []string{"--replication-factor=1", "--memory-budget=1GiB", "--query-cpu-percent=100"}

// site is a node, its events, and a directory for the files of its clients.
type site struct {
	*options
	node      *servers.Dunlin
	dir, host string
	events    []logEvent
	hasValues bool // see storeValues
}

// outcome is what a client has printed, and the CPU time of its process.
type outcome struct {
	output []byte
	cpu    time.Duration
}

type action func(context.Context) (outcome, error)

// inOrder joins actions and their outcomes. It skips those that are nil.
func inOrder(actions ...action) action {
	return func(ctx context.Context) (all outcome, err error) {
		for _, do := range actions {
			if do == nil {
				continue
			}
			got, err := do(ctx)
			if err != nil {
				return all, err
			}
			all.output = append(all.output, got.output...)
			all.cpu += got.cpu
		}
		return all, nil
	}
}

func (s *site) rest(ctx context.Context) (outcome, error) {
	return outcome{}, s.node.AwaitQuiet(ctx, time.Minute)
}

func (s *site) seal(ctx context.Context) (outcome, error) {
	return outcome{}, s.node.AwaitLastSeal(ctx)
}

// write replaces the standard input of the following clients.
func (s *site) write(events []logEvent, format func(logEvent) string) action {
	return func(context.Context) (outcome, error) {
		return outcome{}, os.WriteFile(s.input(), []byte(join(events, "\n", format)+"\n"), 0o600)
	}
}

func (s *site) input() string { return filepath.Join(s.dir, "input") }

func (s *site) command(args ...string) action { return s.process(0, s.dunlin, args...) }

// follow is command for one that never ends.
func (s *site) follow(lines int, args ...string) action { return s.process(lines, s.dunlin, args...) }

func (s *site) inPython(args ...string) action {
	return s.process(0, s.python, append([]string{programs + "client.py"}, args...)...)
}

func (s *site) inNode(args ...string) action {
	return s.process(0, "node", append([]string{programs + "client.mjs"}, args...)...)
}

// process runs a client. Unless lines is 0, it ends the client once that has printed so many.
func (s *site) process(lines int, program string, args ...string) action {
	return func(ctx context.Context) (outcome, error) {
		input, err := os.Open(s.input())
		if err != nil {
			return outcome{}, err
		}
		defer func() { _ = input.Close() }()
		output, err := os.Create(filepath.Join(s.dir, "output")) // a worker refuses a pipe
		if err != nil {
			return outcome{}, err
		}
		defer func() { _ = output.Close() }()
		var stderr bytes.Buffer
		cmd := exec.CommandContext(ctx, program, args...)
		cmd.Env = append(os.Environ(), "DUNLIN_NODE="+s.host, "DUNLIN_DATA_DIR="+s.node.DataDir(0), "DUNLIN_USER=", "DUNLIN_PASSWORD=", "DUNLIN_CA=")
		cmd.Stdin = input
		cmd.Stdout, cmd.Stderr = output, &stderr
		if err := runUntil(cmd, output, lines); err != nil {
			return outcome{}, fmt.Errorf("%s %s: %w: %.500s", program, strings.Join(args, " "), err, &stderr)
		}
		text, err := os.ReadFile(output.Name())
		return outcome{output: text, cpu: cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()}, err
	}
}

func runUntil(cmd *exec.Cmd, output io.ReaderAt, lines int) error {
	if err := cmd.Start(); err != nil {
		return err
	}
	exited := make(chan error, 1)
	go func() { exited <- cmd.Wait() }()
	buffer := make([]byte, 1<<20)
	for read := int64(0); lines > 0 && len(exited) == 0; {
		n, _ := output.ReadAt(buffer, read) // the check of the answer finds what an error has cost
		read += int64(n)
		if lines -= bytes.Count(buffer[:n], []byte{'\n'}); lines <= 0 {
			_ = cmd.Process.Signal(syscall.SIGTERM) // fails only if it has exited
		}
		if n < len(buffer) {
			time.Sleep(10 * time.Millisecond)
		}
	}
	return <-exited
}

// request has no client whose CPU is counted.
func (s *site) request(method, path, contentType, body string) action {
	return func(ctx context.Context) (outcome, error) {
		req, err := http.NewRequestWithContext(ctx, method, s.node.URLs()[0]+path, strings.NewReader(body))
		if err != nil {
			return outcome{}, err
		}
		req.Header.Set("Content-Type", contentType)
		req.Header.Set("Accept-Encoding", "identity")
		response, err := http.DefaultClient.Do(req)
		if err != nil {
			return outcome{}, err
		}
		defer func() { _ = response.Body.Close() }()
		text, err := io.ReadAll(response.Body)
		if err == nil && response.StatusCode >= http.StatusMultipleChoices {
			err = fmt.Errorf("%s %s: %s: %.500s", method, path, response.Status, text)
		}
		return outcome{output: text}, err
	}
}
