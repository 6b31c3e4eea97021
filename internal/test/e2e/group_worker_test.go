//go:build linux

package e2e

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/client"
)

// TestWorkerEnds ends real workers at chosen moments. The cases mostly wait for leases and syncs,
// so they share a node and run side by side, each with a group and a prefix of its own name.
func TestWorkerEnds(t *testing.T) {
	if testing.Short() {
		t.Skip("it waits for leases to end")
	}
	parallelFirst(t)
	n := startCluster(t, 1)[0]
	await(t, groupPatience, "the feature level", func() bool {
		s, _ := statusOf(n)
		return s.FeatureLevel > 0 && s.FeatureLevel == s.SupportedFeatureLevel
	})
	for name, run := range map[string]func(*workerCase){
		"append": (*workerCase).withinOneAppend,
		"letter": (*workerCase).afterADeadLetter,
		"limit":  (*workerCase).atTheDeadLetterLimit,
		"closed": (*workerCase).withAClosedOutput,
		"replay": (*workerCase).throughAReplay,
		"outage": (*workerCase).throughAnOutage,
		"ttl":    (*workerCase).withATTL,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			run(newWorkerCase(t, name, n))
		})
	}
}

// workerCase is a group of two parts, whose workers reach the node through a proxy.
type workerCase struct {
	t    *testing.T
	c    *client.Client
	name string
	dir  string
	node *node
	url  string // that workers get

	syncs atomic.Int64 // that have succeeded
	// cutAtAppend makes the proxy refuse all requests from the next append on, which the node still stores.
	cutAtAppend, cut atomic.Bool
}

func newWorkerCase(t *testing.T, name string, n *node) *workerCase {
	w := &workerCase{t: t, c: connect(t, 1, n), node: n, name: name, dir: t.TempDir()}
	createGroup(t, w.c, name, client.GroupConfig{Prefix: name + "/", Parts: 2, From: "start", LeaseSeconds: 15})
	target, err := url.Parse(n.url())
	if err != nil {
		t.Fatal(err)
	}
	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.ErrorLog = log.New(io.Discard, "", 0)
	proxy.ModifyResponse = w.observe
	server := httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
		if w.cut.Load() {
			out.WriteHeader(http.StatusBadGateway)
			return
		}
		proxy.ServeHTTP(out, r)
	}))
	t.Cleanup(server.Close)
	w.url = server.URL
	return w
}

func (w *workerCase) observe(r *http.Response) error {
	switch {
	case r.Request.Method != http.MethodPost || r.StatusCode >= http.StatusMultipleChoices:
	case strings.HasSuffix(r.Request.URL.Path, "/sync"):
		w.syncs.Add(1)
	case r.Request.ContentLength == 0: // a worker first checks with an empty append that it may write dead letters
	case w.cutAtAppend.CompareAndSwap(true, false):
		w.cut.Store(true)
	}
	return nil
}

func (w *workerCase) args(flags string, command ...string) []string {
	return slices.Concat([]string{"group", "consume", w.name, "--http", w.url}, strings.Fields(flags), command)
}

// start runs a worker whose script has $1 for the names of its files.
func (w *workerCase) start(flags, script, file string) *node {
	return startWorker(w.t, binary, w.args(flags, "--", "sh", "-c", script, "sh", filepath.Join(w.dir, file))...)
}

// produce appends the numbers from 0 in one request.
func (w *workerCase) produce(count, streams int) {
	events := make([]client.Event, count)
	for i := range events {
		events[i] = client.Event{Stream: fmt.Sprint(w.name, "/", i%streams), Data: fmt.Append(nil, i)}
	}
	if _, err := w.c.AppendBatch(w.t.Context(), events, ""); err != nil {
		w.t.Fatal(err)
	}
}

func (w *workerCase) awaitPart(what string, holds func(client.GroupPosition) bool) {
	w.t.Helper()
	await(w.t, groupPatience, what, func() bool {
		g, err := w.c.Group(w.t.Context(), w.name)
		return err == nil && slices.ContainsFunc(g.Positions, holds)
	})
}

// awaitSync waits for a sync that begins after the call. The first to end may have begun before.
func (w *workerCase) awaitSync() {
	w.t.Helper()
	before := w.syncs.Load()
	await(w.t, groupPatience, "two syncs", func() bool { return w.syncs.Load() >= before+2 })
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// holdingScript stores its batch. From a part's 100th event on, it does not end until $1.go exists.
const holdingScript = `cat >>"$1.$DUNLIN_PART"
[ "$(wc -l <"$1.$DUNLIN_PART")" -lt 100 ] && exit
touch "$1.$DUNLIN_PART.held"
until [ -e "$1.go" ]; do sleep 0.1; done`

// withinOneAppend ends one worker after another while each part is in a batch. The next worker may
// repeat that batch, and nothing that a sync could commit before it.
func (w *workerCase) withinOneAppend() {
	const events, batchSize = 2000, 20
	w.produce(events, 50)
	handled := map[string]bool{}
	repeatsMax := 0 // of each part, after the previous worker's end
	for _, run := range []struct {
		name, flags string
		end         func(worker *node, file string)
		repeats     int
	}{
		{"sigterm", "", w.finishBatches, 0},
		{"sigkill", "", w.kill, batchSize},
		{"stop-timeout", "--stop-timeout 1s", w.exceedStopTimeout, batchSize},
		{"ctrl-c", "--stop-timeout 1h", w.interruptAgain, batchSize},
		{"last", "", w.finishAll, 0},
	} {
		file := filepath.Join(w.dir, run.name)
		worker := w.start(fmt.Sprint("--parallel 2 --batch-size ", batchSize, " ", run.flags), holdingScript, run.name)
		await(w.t, groupPatience, "a command for each part", func() bool { return exists(file+".1.held") && exists(file+".2.held") })
		run.end(worker, file)
		for _, part := range []string{".1", ".2"} {
			repeats := 0
			for line := range strings.Lines(contents(file + part)) {
				if handled[line] {
					repeats++
				}
				handled[line] = true
			}
			if repeats > repeatsMax {
				w.t.Errorf("the worker %s%s has repeated %d events, want at most %d", run.name, part, repeats, repeatsMax)
			}
		}
		repeatsMax = run.repeats
	}
	if len(handled) != events {
		w.t.Errorf("%d of %d events were handled", len(handled), events)
	}
}

func (w *workerCase) release(file string) {
	if err := os.WriteFile(file+".go", nil, 0o600); err != nil {
		w.t.Fatal(err)
	}
}

func (w *workerCase) finishBatches(worker *node, file string) {
	worker.signal(syscall.SIGTERM)
	w.awaitSync()
	worker.signal(syscall.SIGTERM) // only a Ctrl-C counts as a second signal
	w.release(file)
	worker.awaitEnd(groupPatience)
	if !worker.cmd.ProcessState.Success() {
		w.t.Errorf("after SIGTERM: %v", worker.cmd.ProcessState)
	}
}

// kill also waits for the commands, which hold the worker's standard output.
func (w *workerCase) kill(worker *node, _ string) {
	w.awaitSync()
	worker.signal(syscall.SIGKILL)
	worker.awaitEnd(groupPatience)
}

func (w *workerCase) exceedStopTimeout(worker *node, _ string) {
	worker.signal(syscall.SIGTERM)
	w.awaitFailure(worker, "the stop timeout has interrupted a batch")
}

func (w *workerCase) interruptAgain(worker *node, _ string) {
	worker.signal(syscall.SIGINT)
	w.awaitSync()
	worker.signal(syscall.SIGINT)
	w.awaitFailure(worker, "a second signal has ended the worker")
}

func (w *workerCase) finishAll(worker *node, file string) {
	w.release(file)
	awaitCommittedBy(w.t, w.c, w.name)
	stopWorker(worker)
}

func (w *workerCase) awaitFailure(worker *node, want string) {
	w.t.Helper()
	worker.awaitEnd(groupPatience)
	if code := worker.cmd.ProcessState.ExitCode(); code != 1 || !strings.Contains(worker.log.String(), want) {
		w.t.Errorf("the exit code is %d, want 1 with %q", code, want)
	}
}

// deadLetter is the data of an event in a dead-letter stream.
type deadLetter struct {
	Error string
	Event client.Event
}

func deadLetters(t *testing.T, c *client.Client, stream string) (letters []deadLetter) {
	t.Helper()
	for ev, err := range c.Events(t.Context(), stream, client.ReadOptions{Level: "all"}) {
		var d deadLetter
		if err != nil || json.Unmarshal(ev.Data, &d) != nil {
			t.Fatalf("the dead letter %s: %v", ev.Data, err)
		}
		letters = append(letters, d)
	}
	return letters
}

// afterADeadLetter kills a worker between the append of a dead letter and its commit.
func (w *workerCase) afterADeadLetter() {
	const flags = "--attempts 1 --dead-letter failed/letter"
	const script = `batch=$(cat); case $batch in *'"data":5}'*) exit 1 ;; esac; echo "$batch" >>"$1"`
	w.produce(8, 1)
	w.cutAtAppend.Store(true)
	first := w.start(flags, script, "handled")
	await(w.t, groupPatience, "the dead letter", w.cut.Load)
	first.kill()

	w.url = w.node.url() // the proxy stays cut, for a request that the first worker has already sent
	second := w.start(flags, script, "handled")
	awaitCommittedBy(w.t, w.c, w.name)
	stopWorker(second)
	if !strings.Contains(second.log.String(), "as a dead letter") {
		w.t.Error("the second worker has not met the bad event")
	}
	if letters := deadLetters(w.t, w.c, "failed/letter"); len(letters) != 1 || string(letters[0].Event.Data) != "5" {
		w.t.Errorf("the dead letters are %+v, want one for the event 5", letters)
	}
	for _, good := range "0123467" {
		if !strings.Contains(contents(filepath.Join(w.dir, "handled")), fmt.Sprintf(`"data":%c}`, good)) {
			w.t.Errorf("the event %c was not handled", good)
		}
	}
}

// atTheDeadLetterLimit has commands that fail on every event. Those that end the worker get no dead letter.
func (w *workerCase) atTheDeadLetterLimit() {
	const flags = "--batch-size 1 --attempts 1 --dead-letter failed/limit --dead-letter-limit 2"
	w.produce(8, 1)
	w.awaitFailure(w.start(flags, "./missing", ""), "cannot run")
	w.awaitFailure(w.start(flags, "true", ""), "unread")

	worker := w.start(flags, `printf 'down\nforged\033[2J' >&2; exit 1`, "")
	const wantError = "exit status 1: down\nforged\033[2J"
	w.awaitPart("the limit", func(p client.GroupPosition) bool {
		return p.Stall != nil && p.Stall.Reason == "dead_letter_limit" && p.Stall.Error == wantError
	})
	stopWorker(worker)
	letters := deadLetters(w.t, w.c, "failed/limit")
	if len(letters) != 2 || letters[0].Error != wantError || letters[1].Error != wantError {
		w.t.Errorf("the dead letters are %+v, want two with the error %q", letters, wantError)
	}
	if !strings.Contains(worker.log.String(), `exit status 1: down\nforged\x1b[2J`) {
		w.t.Error("the worker's log lacks the error as plain text")
	}
}

// withAClosedOutput closes the pipe while the worker has far more to write than a pipe holds.
func (w *workerCase) withAClosedOutput() {
	w.produce(10_000, 50)
	for _, flags := range []string{"--at-most-once", "--exec cat", "--parallel 2 --attempts 1 --dead-letter failed/closed --exec cat"} {
		var stderr buffer
		worker := exec.CommandContext(w.t.Context(), binary, w.args(flags)...)
		worker.Stderr = &stderr
		out, err := worker.StdoutPipe()
		if err != nil {
			w.t.Fatal(err)
		}
		if err := worker.Start(); err != nil {
			w.t.Fatal(err)
		}
		// The exit code shows a worker that has ended first.
		_ = out.(*os.File).SetReadDeadline(time.Now().Add(groupPatience))
		if _, err := out.Read(make([]byte, 1)); errors.Is(err, os.ErrDeadlineExceeded) {
			w.t.Fatalf("%q: the worker has written nothing:\n%s", flags, &stderr)
		}
		_ = out.Close()
		await(w.t, groupPatience, "the worker to end", func() bool { return strings.Contains(stderr.String(), "dunlin: ") })
		_ = worker.Wait()
		if code := worker.ProcessState.ExitCode(); code != 1 || !strings.Contains(stderr.String(), "standard output is closed") {
			w.t.Errorf("%q: the exit code is %d:\n%s", flags, code, &stderr)
		}
		if g, err := w.c.Group(w.t.Context(), w.name); err != nil || g.UnownedParts != 2 {
			w.t.Errorf("%q: the worker has not released its parts: %+v, %v", flags, g, err)
		}
	}
	if letters := deadLetters(w.t, w.c, "failed/closed"); len(letters) > 0 {
		w.t.Errorf("a closed output has caused the dead letters %+v", letters)
	}
}
