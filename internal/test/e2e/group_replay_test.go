//go:build linux

package e2e

import (
	"encoding/json"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/client"
)

// throughAReplay takes odd events by the commands from a verdict to the budget, and on to their replay.
func (w *workerCase) throughAReplay() {
	const stream = "failed/replay"
	data := []string{`"cut \ud83d here"`, `{"n": 12345678901234567890, "s":"<&>"}`, `"` + strings.Repeat("x", 1<<20-100) + `"`}
	for _, text := range data {
		if _, err := w.c.Append(w.t.Context(), "replay/0", client.Event{Data: []byte(text)}, ""); err != nil {
			w.t.Fatal(err)
		}
	}
	const flags = "--attempts 100 --retry-code 75 --park-code 65,66 --dead-letter-limit 2 --dead-letter " + stream
	worker := w.start(flags, `[ "$DUNLIN_ATTEMPT" = 1 ] && exit 75; exit 66`, "")
	w.awaitPart("the limit", func(p client.GroupPosition) bool { return p.Stall != nil && p.Stall.Reason == "dead_letter_limit" })
	w.wantCommand(0, "dunlin group resume replay --part", "show")
	w.wantCommand(0, "has a new budget", "resume")
	awaitCommittedBy(w.t, w.c, w.name)
	stopWorker(worker)

	replay := func(code int, want string, args ...string) {
		w.t.Helper()
		w.wantCommand(code, want, "replay", append([]string{"--dead-letter", stream}, args...)...)
	}
	handled := filepath.Join(w.dir, "handled")
	replay(0, "exit status 66", "--dry-run")
	replay(0, "Found 0 dead letters", "--until", "1h", "--exec", "false")
	replay(1, "add --yes", "--append")
	replay(1, "unread", "--", "true")
	replay(1, "Failed: 1. Not tried: 2.", "--retry-code", "75", "--exec", "exit 75")
	replay(1, "Failed: 3.", "--exec", "echo still down >&2; exit 1")
	w.awaitLetterCount("3 waiting")
	w.awaitLetterCount("0 replayed, 0 dismissed, 3 failed again)")
	replay(1, "Replayed: 1. Failed: 0. Not tried: 2.", "--exec", "cat >>"+handled+"; kill $PPID; sleep 2")
	replay(0, "Replayed: 2.", "--error", "still down", "--exec", "cat >>"+handled)
	replay(0, "Left out: 6", "--exec", "cat >>"+handled)
	exported := outputOf(w.t, "", "event", "export", "replay/0", "--http", w.url)
	if got := contents(handled); got != exported || !strings.Contains(got, data[1]) {
		w.t.Errorf("the command has got %.400s, want %.400s", got, exported)
	}

	forged := client.Event{Type: "dunlin.dead_letter/replay", Data: []byte(`{"event":{"stream":"other","id":"2cdf7600-1f6b-11f1-be23-e8160039594a","data":1}}`)}
	if _, err := w.c.Append(w.t.Context(), stream, forged, ""); err != nil {
		w.t.Fatal(err)
	}
	if err := w.c.DeleteStream(w.t.Context(), "replay/0", ""); err != nil {
		w.t.Fatal(err)
	}
	replay(1, "outside the group's prefix", "--again", "--append", "--yes")
	if got := outputOf(w.t, "", "event", "export", "replay/0", "--http", w.url); got != exported {
		w.t.Errorf("the stream has %.400s, want %.400s", got, exported)
	}
}

// withATTL follows an event's TTL into its dead letter, and into that of a failed replay.
func (w *workerCase) withATTL() {
	const stream = "failed/ttl"
	expires := client.FormatTime(time.Now().Add(time.Hour))
	if _, err := w.c.Append(w.t.Context(), w.name+"/0", client.Event{Data: []byte("1"), Expires: expires}, ""); err != nil {
		w.t.Fatal(err)
	}
	worker := w.start("--park-code 65 --dead-letter "+stream, "exit 65", "")
	awaitCommittedBy(w.t, w.c, w.name)
	stopWorker(worker)
	w.wantCommand(1, "Failed: 1.", "replay", "--", "false")

	var letters []client.Event
	for line := range strings.Lines(outputOf(w.t, "", "event", "export", stream, "--http", w.url)) {
		var ev client.Event
		if json.Unmarshal([]byte(line), &ev) == nil && ev.Type == "dunlin.dead_letter/"+w.name {
			letters = append(letters, ev)
		}
	}
	if len(letters) != 2 {
		w.t.Fatalf("got %d letters, want 2", len(letters))
	}
	want, _ := time.Parse(time.RFC3339, expires)
	for _, letter := range letters {
		// A TTL has whole seconds.
		if got, err := time.Parse(time.RFC3339, letter.Expires); err != nil || got.Sub(want).Abs() > 2*time.Second {
			w.t.Errorf("a letter expires at %q, and its event at %s", letter.Expires, expires)
		}
	}
}

// throughAnOutage sees the dead letters of an outage in each view, and pauses the group for the next outage.
func (w *workerCase) throughAnOutage() {
	w.wantCommand(0, "Dead letters: 0 waiting", "show")
	w.wantCommand(0, "no worker of group outage has had", "replay", "--dry-run")
	w.produce(3, 1)
	worker := w.start("--park-code 65 --batch-size 1 --dead-letter failed/outage", `cat >>"$1"; echo "down $(wc -l <"$1")" >&2; exit 65`, "calls")
	awaitCommittedBy(w.t, w.c, w.name)
	w.awaitLetterCount("Dead letters: 3 waiting")
	if got := outputOf(w.t, "", "group", "list", "--http", w.url); !strings.Contains(got, "3, oldest") {
		w.t.Errorf("group list prints %s", got)
	}
	w.wantCommand(0, `has never used the dead-letter stream "failed/outgae". It has used failed/outage`, "replay", "--dry-run", "--dead-letter", "failed/outgae")
	w.wantCommand(1, "add --yes", "dismiss")
	w.wantCommand(2, "--error is empty", "dismiss", "--error", "", "--yes")
	w.wantCommand(0, "Nothing was changed", "dismiss", "--dry-run", "--yes")
	w.wantCommand(0, "Dismissed 1 of 1", "dismiss", "--error", "down 2", "--yes")
	w.wantCommand(0, "Replayed: 2.", "replay", "--exec", "cat >/dev/null")
	w.awaitLetterCount("0 waiting (3 written to failed/outage, 2 replayed, 1 dismissed)")

	w.wantCommand(2, "at least 1s", "pause", "--for", "0s")
	w.wantCommand(0, "is paused until", "pause", "--for", "30m")
	await(w.t, groupPatience, "the parts to be released", func() bool {
		g, err := w.c.Group(w.t.Context(), w.name)
		return err == nil && g.UnownedParts == g.Parts
	})
	w.produce(1, 1)
	w.awaitSync()
	w.wantCommand(0, "stays paused", "resume")
	w.wantCommand(0, "Dead letters: 0 waiting", "show")
	w.wantCommand(0, "has 1 worker", "unpause")
	awaitCommittedBy(w.t, w.c, w.name)
	w.awaitLetterCount("Dead letters: 1 waiting")
	stopWorker(worker)
}

// awaitLetterCount waits for a text in "group show". A node reuses a count that was slow, as on a busy machine.
func (w *workerCase) awaitLetterCount(want string) {
	w.t.Helper()
	await(w.t, groupPatience, "group show to say "+want, func() bool {
		return strings.Contains(outputOf(w.t, "", "group", "show", w.name, "--http", w.url), want)
	})
}

func (w *workerCase) wantCommand(code int, want, command string, args ...string) {
	w.t.Helper()
	cmd := exec.CommandContext(w.t.Context(), binary, slices.Concat([]string{"group", command, w.name, "--http", w.url}, args)...)
	out, _ := cmd.CombinedOutput() // the exit code is checked
	if got := cmd.ProcessState.ExitCode(); got != code || !strings.Contains(string(out), want) {
		w.t.Fatalf("group %s %q: exit code %d, want %d with %q:\n%.2000s", command, args, got, code, want, out)
	}
}
