//go:build linux

package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/dunlindb/dunlin/client"
)

// This file has the dead letters that TestUpgradeFromRelease adds for releases from 0.5 on. The
// release's worker fails on every event of a group, until it reaches its limit of dead letters.

const parkedGroup, parkedStream = "parking", "failed/parking"

// The group's stream has the events 0 to 4, and the first two become dead letters.
var parkedEvents, stalledEvents = []string{"0", "1"}, []string{"2", "3", "4"}

func (r *releaseCluster) storeDeadLetters() {
	c := connect(r.t, 18, r.nodes[0])
	for _, data := range slices.Concat(parkedEvents, stalledEvents) {
		_, err := c.Append(r.t.Context(), "parking/0", client.Event{Data: json.RawMessage(data)}, "all")
		r.must(err)
	}
	createGroup(r.t, c, parkedGroup, client.GroupConfig{Prefix: "parking/", Parts: 1, From: "start", LeaseSeconds: 15})
	r.failUntilTheLimit("the release runs", r.release, r.nodes[0])
}

// startParking runs a worker whose handler is a shell script.
func (r *releaseCluster) startParking(program string, n *node, script string) *node {
	w := &node{t: r.t, host: "the worker of " + parkedGroup, program: program}
	w.args = []string{
		"group", "consume", parkedGroup, "--http", n.url(), "--batch-size", "1", "--attempts", "1",
		"--dead-letter", parkedStream, "--dead-letter-limit", fmt.Sprint(len(parkedEvents)), "--", "sh", "-c", script,
	}
	w.env = []string{"DUNLIN_USER=" + n.login.User, "DUNLIN_PASSWORD=" + n.login.Password}
	w.start()
	return w
}

// checkDeadLetters wants this version's worker to know that the release's worker has reached the limit.
func (r *releaseCluster) checkDeadLetters(while string, n *node) {
	if r.releaseHasSynopses() {
		r.failUntilTheLimit(while, binary, n)
	}
}

func (r *releaseCluster) failUntilTheLimit(while, program string, n *node) {
	c := connect(r.t, 19, n)
	// The handler's error tells this worker's stall from that of an earlier worker.
	w := r.startParking(program, n, fmt.Sprintf("echo %s >&2; exit 1", while))
	await(r.t, upgradePatience, "the limit of dead letters while "+while, func() bool {
		g, err := c.Group(r.t.Context(), parkedGroup)
		if err != nil {
			return false
		}
		stall := g.Positions[0].Stall
		return stall != nil && stall.Reason == "dead_letter_limit" && strings.Contains(stall.Error, while)
	})
	stopWorker(w)
	r.requireParked(while, c)
}

func (r *releaseCluster) requireParked(while string, c *client.Client) {
	var got []string
	for _, letter := range deadLetters(r.t, c, parkedStream) {
		got = append(got, string(letter.Event.Data))
	}
	if !slices.Equal(got, parkedEvents) {
		r.t.Errorf("%s: the dead letters are those of the events %q, want %q", while, got, parkedEvents)
	}
}

// passDeadLetters runs a handler that works. It must get the stalled events, and no parked event.
func (r *releaseCluster) passDeadLetters(n *node) {
	if !r.releaseHasSynopses() {
		return
	}
	c := connect(r.t, 20, n)
	handled := filepath.Join(r.t.TempDir(), "handled")
	w := r.startParking(binary, n, fmt.Sprintf("cat >>'%s'", handled))
	r.awaitCommitted(c, parkedGroup)
	stopWorker(w)
	text, err := os.ReadFile(handled)
	r.must(err)
	var got []string
	for line := range strings.Lines(string(text)) {
		var ev client.Event
		r.must(json.Unmarshal([]byte(line), &ev))
		got = append(got, string(ev.Data))
	}
	if got = slices.Compact(got); !slices.Equal(got, stalledEvents) {
		r.t.Errorf("the repaired handler gets the events %q, want %q", got, stalledEvents)
	}
	r.requireParked("the handler works", c)
	if !r.isThawed() {
		r.superviseOlderWorker(n)
	}
}

// superviseOlderWorker pauses the release's worker, whose letters the upgraded cluster must not count as none.
func (r *releaseCluster) superviseOlderWorker(n *node) {
	const group, stream = "older", "failed/older"
	c, ctx := connect(r.t, 21, n), r.t.Context()
	createGroup(r.t, c, group, client.GroupConfig{Prefix: "older/", Parts: 1, From: "start", LeaseSeconds: 15})
	w := &node{t: r.t, host: "the release's worker", program: r.release}
	w.args = []string{"group", "consume", group, "--http", n.url(), "--attempts", "1", "--dead-letter", stream, "--", "false"}
	w.env = []string{"DUNLIN_USER=" + n.login.User, "DUNLIN_PASSWORD=" + n.login.Password}
	w.start()
	awaitGroup := func(what string, holds func(client.Group) bool) {
		await(r.t, upgradePatience, what, func() bool {
			g, err := c.Group(ctx, group)
			return err == nil && holds(g)
		})
	}
	awaitOwnersOf(r.t, c, group, 1)
	await(r.t, upgradePatience, "a pause", func() bool {
		_, err := c.PauseGroup(ctx, group, 0)
		return err == nil
	})
	awaitGroup("the release's worker to stand by", func(g client.Group) bool { return g.Workers == 1 && g.UnownedParts == 1 })
	_, err := c.Append(ctx, "older/0", client.Event{Data: json.RawMessage("1")}, "quorum")
	r.must(err)
	_, err = c.UnpauseGroup(ctx, group)
	r.must(err)
	awaitCommittedBy(r.t, c, group)
	stopWorker(w)
	awaitGroup("the letter to be counted", func(g client.Group) bool { return g.DeadLetters.Count != nil && g.DeadLetters.Count.Waiting == 1 })
}
