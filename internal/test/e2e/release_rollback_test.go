//go:build linux

package e2e

import (
	"fmt"
	"path/filepath"
	"syscall"
	"testing"
)

// TestRollbackToRelease moves one node back and forth between this tree and a release. Releases before 0.5
// leave the marks of a clean stop and the checkpoints as they find them. No start may take that for damage,
// or for an older copy. The other node stays on the release, so that the feature level permits the rollback.
// This tree runs at its largest default budget, and the release at its own default.
func TestRollbackToRelease(t *testing.T) {
	if *releaseDir == "" {
		t.Skip("make compat runs it")
	}
	release := filepath.Join(*releaseDir, "bin", "dunlin")
	releaseKnowsMarks := exists(filepath.Join(*releaseDir, "storage", "internal", "stopmark"))
	nodes := newNodes(t, *releaseAddress, 2, "--antientropy-purge-lag", "10s")
	for _, n := range nodes {
		n.program = release
		n.start()
	}
	for _, n := range nodes {
		n.awaitReady()
		n.awaitMembers(len(nodes))
	}
	n, events := nodes[1], newJournal()
	n.kill()

	for i, run := range []struct {
		program string
		end     syscall.Signal
	}{
		{binary, syscall.SIGTERM},
		{release, syscall.SIGTERM},
		{binary, syscall.SIGTERM},
		{release, syscall.SIGKILL},
		{binary, syscall.SIGTERM},
	} {
		n.program = run.program
		n.env = nil
		if run.program == binary {
			n.env = []string{"DUNLIN_MEMORY_BUDGET=2GiB"}
		}
		n.start()
		n.awaitReady()
		c := connect(t, uint64(i), n)
		await(t, upgradePatience, "a write to both nodes", func() bool {
			_, err := events.append(t.Context(), c, "rollback", fmt.Sprint(i), "all")
			return err == nil
		})
		fence := awaitMetric(n, "dunlin_replica_fence_seconds")
		await(t, upgradePatience, "the write fence to rise", func() bool { return awaitMetric(n, "dunlin_replica_fence_seconds") > fence })
		events.check(t, c, fmt.Sprintf("run %d", i), "one", events.names()...)
		n.signal(run.end)
		n.awaitEnd(readyDeadline)
		// A release that knows the marks removes them at its start, so its crash leaves none.
		want := run.end == syscall.SIGTERM || !releaseKnowsMarks
		if marked := exists(filepath.Join(n.dir, "rows", "STOPPED")); marked != want {
			t.Fatalf("after run %d the row store has a mark, valid or outdated: %t, want %t", i, marked, want)
		}
	}
}
