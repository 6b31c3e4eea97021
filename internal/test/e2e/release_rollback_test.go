//go:build linux

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/dunlindb/dunlin/internal/model/schema"
)

// TestRollbackToRelease puts a node of this tree beside nodes of a release, and takes it back to the release.
// make compat gives it the previous release, and with RELEASE=X.Y an older one.
func TestRollbackToRelease(t *testing.T) {
	if *releaseDir == "" {
		t.Skip("make compat runs it")
	}
	r := &releaseCluster{t: t, release: filepath.Join(*releaseDir, "bin", "dunlin")}
	alone := newCluster(t, 1)[0]
	alone.program = r.release
	alone.start()
	await(t, upgradePatience, "the release's feature level", func() bool {
		r.format = awaitMetric(alone, "dunlin_catalog_format")
		return r.level() > 0
	})
	alone.kill()
	if r.level() < schema.OldestFeatureLevel {
		r.waitBesideOlderRelease()
	} else {
		r.alternate()
	}
}

// waitBesideOlderRelease wants a node of this tree to serve nothing and change nothing, whether it is a
// member or wants to join. At the end all nodes stop during a join, which this tree must finish.
func (r *releaseCluster) waitBesideOlderRelease() {
	r.nodes = newCluster(r.t, 4)
	t := r.t
	members, joiner := r.nodes[:3], r.nodes[3]
	old, n := members[0], members[2]
	startWith := func(program string, nodes []*node) {
		for _, m := range nodes {
			m.program = program
			m.start()
		}
	}
	awaitMembers := func(nodes []*node) {
		for _, m := range nodes {
			m.awaitReady()
			m.awaitMembers(len(nodes))
		}
	}
	startWith(r.release, members)
	awaitMembers(members)
	events, c := newJournal(), connect(t, 1, old)
	write := func(level string) {
		for i := range 20 {
			await(t, upgradePatience, "a write at "+level, func() bool {
				_, err := events.append(t.Context(), c, fmt.Sprint("beside/", i), `"`+level+`"`, level)
				return err == nil
			})
		}
	}
	write("all")
	version := r.status(old).CatalogVersion

	r.stop(n)
	startWith(binary, []*node{n, joiner})
	n.expectWait("runs an older release")
	write("quorum")
	for _, seed := range []*node{old, n} {
		joiner.kill()
		joiner.args[len(joiner.args)-1] = seed.host
		joiner.start()
		joiner.awaitUnready("docs/upgrade.md")
		joiner.awaitLog("docs/upgrade.md")
	}
	joiner.kill()
	if s := r.status(old); s.CatalogVersion != version || len(s.Members) != len(members) {
		t.Errorf("the catalog went from version %d to %d, and has %d members", version, s.CatalogVersion, len(s.Members))
	}

	t.Log("the node goes back to the release, and misses the beginning of a join")
	r.stop(n)
	startWith(r.release, []*node{n})
	awaitMembers(members)
	write("all")
	events.check(t, connect(t, 2, n), "after the rollback", "all", events.names()...)
	r.stop(n)
	r.must(os.RemoveAll(joiner.dir))
	joiner.args[len(joiner.args)-1] = old.host
	startWith(r.release, []*node{joiner})
	joiner.awaitReady()
	if s := r.status(old); s.Change == nil {
		t.Fatal("the join has ended although a member is down")
	}
	for _, m := range r.running() {
		m.kill()
	}
	startWith(binary, r.nodes)
	awaitMembers(r.nodes)
	write("all")
	events.check(t, connect(t, 3, joiner), "after the upgrade", "all", events.names()...)
}

// alternate moves one node back and forth between this tree and the previous release. No start may take the
// other version's marks of a clean stop or its checkpoints for damage, or for an older copy. The founder stays
// on the release, so that the feature level permits the rollback, and the node joins it with this tree.
// This tree runs at its largest default budget, and the release at its own default.
func (r *releaseCluster) alternate() {
	t, release := r.t, r.release
	nodes := newCluster(t, 2, "--antientropy-purge-lag", "10s")
	nodes[0].program = release
	startAll(nodes)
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
		want := run.end == syscall.SIGTERM
		if marked := exists(filepath.Join(n.dir, "rows", "STOPPED")); marked != want {
			t.Fatalf("after run %d the row store has a mark, valid or outdated: %t, want %t", i, marked, want)
		}
	}
}
