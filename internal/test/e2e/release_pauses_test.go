//go:build linux

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/client"
)

// This file has what TestUpgradeFromRelease adds for releases from 0.7 on: a paused group that knows its
// dead-letter stream, a dismissed letter, and the positions up to which the nodes have synced their logs.

const pausedGroup, pausedLetters = "paused", "failed/paused"

// heldEvent is the data of the event that waits for the end of the pause.
const heldEvent = `"held"`

func (r *releaseCluster) releaseHasPauses() bool {
	return r.level() >= release07
}

// storePause has the release write two dead letters, dismiss one of them, and pause the group for a day.
func (r *releaseCluster) storePause() {
	n := r.nodes[0]
	c := connect(r.t, 24, n)
	appendEvent := func(data string) {
		_, err := c.Append(r.t.Context(), "paused/0", client.Event{Data: json.RawMessage(data)}, "all")
		r.must(err)
	}
	appendEvent(`"obsolete"`)
	appendEvent(`"wanted"`)
	createGroup(r.t, c, pausedGroup, client.GroupConfig{Prefix: "paused/", Parts: 1, From: "start", LeaseSeconds: 15})
	w := r.startGroupCommand(n, "consume", pausedGroup, "--batch-size", "1", "--attempts", "1", "--dead-letter", pausedLetters,
		"--", "sh", "-c", "cat >&2; exit 1") // so the letter's error has the event's data
	awaitCommittedBy(r.t, c, pausedGroup)
	stopWorker(w)
	r.runGroupCommand(n, "dismiss", pausedGroup, "--error", "obsolete", "--yes")
	r.runGroupCommand(n, "pause", pausedGroup, "--for", "24h")
	appendEvent(heldEvent)

	g, err := c.Group(r.t.Context(), pausedGroup)
	r.must(err)
	if r.pause = g.Pause; r.pause == nil || time.Until(r.pause.Until) < 23*time.Hour {
		r.t.Fatalf("the release's pause is %+v, want one of a day", r.pause)
	}
	r.checkPause("the release runs", n)
}

// startGroupCommand runs a subcommand of the release's "group" through one node.
func (r *releaseCluster) startGroupCommand(n *node, verb, group string, flags ...string) *node {
	command := &node{t: r.t, host: fmt.Sprint("the release's group ", verb), program: r.release}
	command.args = slices.Concat([]string{"group", verb, group, "--http", n.url()}, flags)
	command.env = []string{"DUNLIN_USER=" + n.login.User, "DUNLIN_PASSWORD=" + n.login.Password}
	command.start()
	return command
}

func (r *releaseCluster) runGroupCommand(n *node, verb, group string, flags ...string) {
	command := r.startGroupCommand(n, verb, group, flags...)
	command.awaitEnd(upgradePatience)
	if !command.cmd.ProcessState.Success() {
		r.t.Fatalf("%q: %v\n%s", command.args, command.cmd.ProcessState, command.log.String())
	}
}

// checkPause reads the pause and the count of the letters through one node.
func (r *releaseCluster) checkPause(where string, n *node) {
	if r.pause == nil {
		return
	}
	c := connect(r.t, 25, n)
	var g client.Group
	// A node keeps a count for a while, which may be from before the dismissal.
	await(r.t, upgradePatience, where+": a count with the dismissed letter", func() bool {
		var err error
		g, err = c.Group(r.t.Context(), pausedGroup)
		count := g.DeadLetters.Count
		return err == nil && count != nil && count.Accuracy == client.WaitingCounted && count.Dismissed > 0
	})
	if g.Pause == nil || !g.Pause.Since.Equal(r.pause.Since) || !g.Pause.Until.Equal(r.pause.Until) {
		r.t.Errorf("%s: the pause is %+v, want %+v", where, g.Pause, r.pause)
	}
	streams, count := g.DeadLetters.Streams, g.DeadLetters.Count
	if !slices.Equal(streams, []string{pausedLetters}) || count.Written != 2 || count.Waiting != 1 || count.Dismissed != 1 {
		r.t.Errorf("%s: the dead letters in %q are %+v, want one that waits and one that is dismissed", where, streams, count)
	}
}

// endPause wants this version's worker to stand by until the pause ends, and then to get the held event alone.
func (r *releaseCluster) endPause(n *node) {
	if r.pause == nil {
		return
	}
	c := connect(r.t, 26, n)
	ctx, stop := context.WithTimeout(r.t.Context(), upgradePatience)
	defer stop()
	var got []string
	ended := make(chan error, 1)
	go func() {
		ended <- c.Consume(ctx, pausedGroup, client.ConsumeOptions{Serial: true}, func(_ context.Context, b client.Batch) error {
			for _, ev := range b.Events {
				got = append(got, string(ev.Data))
			}
			stop()
			return nil
		})
	}()
	await(r.t, upgradePatience, "a worker to stand by", func() bool {
		g, err := c.Group(r.t.Context(), pausedGroup)
		return ctx.Err() != nil || (err == nil && g.Workers == 1 && g.UnownedParts == 1)
	})
	if ctx.Err() != nil {
		r.t.Error("the worker has not stood by during the release's pause")
	}
	_, err := c.UnpauseGroup(r.t.Context(), pausedGroup)
	r.must(err)
	r.must(<-ended)
	if !slices.Equal(got, []string{heldEvent}) {
		r.t.Errorf("after the pause the worker gets %q, want %s", got, heldEvent)
	}
	r.pause = nil
}

// checkSyncedPositions wants no start to have found less on its disk than the other version had reported as synced.
func (r *releaseCluster) checkSyncedPositions(where string, n *node) {
	if r.releaseHasPauses() && awaitMetric(n, "dunlin_node_last_lost_synced_writes_timestamp_seconds") != 0 {
		r.t.Errorf("%s: the node reports that it has lost synced writes", where)
	}
}
