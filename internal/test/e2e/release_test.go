//go:build linux

package e2e

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/frontend/admin"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

const upgradePatience = 3 * time.Minute

var releaseDir = flag.String("release", "", "the source tree of a release, with its binary in bin/dunlin, for TestUpgradeFromRelease")

// A frozen cluster keeps its addresses, so each release has its own in this subnet.
const releaseSubnet = 230

var releaseAddress = flag.Int("release-address", 1, "the first of the addresses in releaseSubnet at which a release founds its cluster")

// The feature levels of the releases.
const (
	release03 schema.FeatureLevel = 5 + iota
	release04
	release05
	release06
	release07
	release08
)

// releaseCluster is a protected cluster that a release has founded, and what clients have stored in it.
// It has five nodes and five replicas, so that a quorum is left while one node is away and another restarts.
type releaseCluster struct {
	t       *testing.T
	release string // its binary; once it is thawed, this version's
	nodes   []*node
	address int     // of the first node, in releaseSubnet
	format  float64 // of the release's catalog
	root    string  // has the release's backup and archive

	// The clocks of a thawed cluster go on from the time at which it was frozen.
	clockOffset time.Duration
	clockEnv    []string // gives a node that clock

	events   *journal
	secrets  map[string]string // by user
	deleted  []client.Event
	features *storedFeatures    // nil for 0.2, which has none of them
	policies *storedPolicies    // nil before 0.4
	lines    *storedLines       // nil before 0.5
	archive  *storedArchive     // nil before 0.6
	pause    *client.GroupPause // nil before 0.7

	loggedStreams int // that appendLogged has written
	denseBatches  int // that appendDense has sent

	mu     sync.Mutex        // guards the fields below
	values map[string]string // by key; empty: deleted
	rows   []string          // of fleet.log, as JSON
}

// TestUpgradeFromRelease upgrades a cluster of the previous release node by node. TestUpgradeFromFrozenReleases
// has the older ones. The cluster holds events, values, tables, users, tombstones and pending hints.
// From 0.3 on it also holds sealed runs, counters, indexes, Paxos state and offline tables, and
// the release's backup of it must restore. From 0.4 on it also holds a consumer group, retention
// rules, a user's limit and the sums of runs. From 0.5 on it also holds synopses, pushed lines and
// dead letters. From 0.6 on it also has narrow windows, a size limit, unsealed rows in its logs, and an
// archive. From 0.7 on it also has a paused group, a dismissed dead letter, and an erasure in its archive.
// From 0.8 on its logs also hold blocks.
// Nothing is lost or comes back.
func TestUpgradeFromRelease(t *testing.T) {
	if *releaseDir == "" {
		t.Skip("make compat runs it")
	}
	r := foundRelease(t)
	if r.level() < schema.OldestFeatureLevel {
		t.Skip("the release upgrades only after a full stop")
	}
	r.storeAll()
	r.upgradeNodeByNode()
	r.checkUpgraded()
}

// checkUpgraded uses each feature that the release has stored something with. All nodes run this version.
func (r *releaseCluster) checkUpgraded() {
	first, last := r.nodes[0], r.nodes[4]
	r.checkPolicies("after the upgrade", last)
	r.checkLines("after the upgrade", r.nodes...)
	r.checkDeadLetters("after the upgrade", last)
	r.passDeadLetters(last)
	r.endPause(last)
	r.checkWritten()
	r.checkFeatures("after the upgrade", last)
	r.undropNext("after the upgrade", last)
	r.checkReleaseBackup()
	r.checkExtract(last)
	r.awaitRetention()
	r.buildSynopses(last)
	r.stop(first)
	r.checkSums("after the upgrade", first)
}

func (r *releaseCluster) level() schema.FeatureLevel { return document.LevelOf(int(r.format)) }

// now is the time of the nodes' clocks.
func (r *releaseCluster) now() time.Time { return time.Now().Add(r.clockOffset) }

// leaveBehind stops a node, which then misses deletions and writes. It returns the number of counted hints.
func (r *releaseCluster) leaveBehind(n *node) int64 {
	r.stop(n)
	r.checkSums("as the release has left it", n)
	r.deleteData()
	r.storeOnlyAsHints()
	return r.awaitCountedHints()
}

// upgradeNodeByNode runs while clients write over HTTP and CQL, and programs in Python, Node and Go use
// the cluster. No write fails, and the feature level waits for the last node.
func (r *releaseCluster) upgradeNodeByNode() {
	t := r.t
	first, last := r.nodes[0], r.nodes[4]
	stopWriters := r.startWriters()
	defer stopWriters()
	programs := r.startPrograms()

	t.Log("one node misses deletions and writes; the others, which hold hints for it, are upgraded")
	held := r.leaveBehind(last)
	for _, n := range r.nodes[:4] {
		r.switchOver(n, binary, n == r.nodes[1])
	}
	if kept := r.countedHints(); kept != held {
		t.Fatalf("the release held %d counted hints, and %d are left after the upgrade", held, kept)
	}
	r.requireLevelUnchanged("the last node is away")

	t.Log("it returns on the release, and is sent the hints; another node goes back to the release")
	r.start(last, r.release)
	await(t, upgradePatience, "the hints to be replayed", func() bool { return r.countedHints() == 0 })
	r.switchOver(r.nodes[2], r.release, false)
	r.checkStored("both versions run", last, first)
	r.checkSharedReads("both versions run", first, false)
	r.checkPolicies("both versions run", first)
	r.checkLines("both versions run", last, first)
	r.checkErasures(first, last)
	r.grantStreamNamedAsBucket(first, last)
	r.appendDense("both versions run", first, last)
	r.checkSeries("both versions run", first, last)
	r.checkDeadLetters("both versions run", first)
	programs.check("both versions run")
	r.undropNext("both versions run", first)
	r.execute(wire.Quorum, "CREATE TABLE fleet.brief (k int PRIMARY KEY)\nTRUNCATE fleet.brief\nDROP TABLE fleet.brief")
	r.restart(last, binary)
	r.requireLevelUnchanged("one node runs the release")
	r.appendDense("one node runs the release", last, r.nodes[2])

	t.Log("the last node is upgraded")
	r.restart(r.nodes[2], binary)
	r.awaitNewestLevel()
	r.awaitWrites()
	stopWriters()
	programs.finish()
	r.checkStored("all nodes are upgraded", last, first)
	r.checkSharedReads("all nodes are upgraded", first, true)
	r.checkStreamNamedAsBucket(first)
	r.rollBackAfterUpgrade(first)

	t.Log("all nodes crash and start again")
	r.appendAroundCutoff()
	r.checkDenseAsBlocks("all nodes are upgraded", first)
	r.checkSeries("all nodes are upgraded", first, last)
	r.crashAll()
	r.checkDense("all nodes have crashed", last)
	r.checkStored("all nodes have crashed", r.nodes...)
	programs.check("all nodes have crashed")
}

// storeAll has the release store something with each feature that it has.
func (r *releaseCluster) storeAll() {
	r.execute(wire.Quorum, releaseTables)
	r.storeUsers()
	r.storeData()
	if r.releaseHasPolicies() {
		r.setRules() // early, because their cutoff takes up to a minute
	}
	if r.releaseHasSizeLimits() {
		r.storeArchive()
	}
	if r.releaseHasSynopses() {
		r.storeLines() // before the release seals its events, and backs them up
	}
	if r.releaseHasFeatures() {
		r.storeFeatures()
	}
	if r.releaseHasPolicies() {
		r.storePolicies()
	}
	if r.releaseHasSynopses() {
		r.storeDeadLetters()
	}
	if r.releaseHasPauses() {
		r.storePause()
	}
}

// rollBackAfterUpgrade takes a node back to the release, if the feature level has not risen. The
// node's next start is with this version again.
func (r *releaseCluster) rollBackAfterUpgrade(n *node) {
	if r.level() < schema.NewestFeatureLevel() {
		return
	}
	r.stop(n)
	n.program = r.release
	n.start()
	r.awaitAlive()
	r.checkStored("a node has gone back to the release", n)
	n.program = binary
}

// newReleaseCluster lays the nodes out. All of them, upgraded ones too, read the release's example of a configuration.
func newReleaseCluster(t *testing.T, address int, release, root string) *releaseCluster {
	r := &releaseCluster{
		t:       t,
		release: release,
		root:    root,
		address: address,
		nodes:   newClusterAt(t, reserveHosts(t, releaseSubnet, address, 5), "--config", filepath.Join(root, exampleConfig)),
		events:  newJournal(),
		secrets: map[string]string{},
		values:  map[string]string{},
	}
	r.nodes[0].args = append(r.nodes[0].args, "--replication-factor", "5")
	return r
}

// foundRelease starts a cluster of the release.
func foundRelease(t *testing.T) *releaseCluster {
	r := newReleaseCluster(t, *releaseAddress, filepath.Join(*releaseDir, "bin", "dunlin"), t.TempDir())
	r.must(os.WriteFile(filepath.Join(r.root, exampleConfig), []byte(contents(filepath.Join(*releaseDir, exampleConfig))), 0o600))
	r.nodes[0].args = append(r.nodes[0].args, r.narrowWindows()...)
	for _, n := range r.nodes {
		n.program = r.release
		n.env = []string{"TRUST_CLOCK=1"} // see scripts/compat/common.sh
		n.start()
	}
	r.awaitAlive()
	administrator := r.changeAccess("auth", "on")
	for _, n := range r.nodes {
		n.login = client.Login{User: administrator.User.Name, Password: administrator.Secret}
	}
	await(t, upgradePatience, "the release's feature level", func() bool {
		s := r.status(r.nodes[0])
		return len(s.Members) > 0 && s.FeatureLevel == s.SupportedFeatureLevel // 0.2 reports neither
	})
	r.format = awaitMetric(r.nodes[0], "dunlin_catalog_format")
	if r.format == 0 {
		t.Fatal("the release reports no format of its catalog")
	}
	t.Cleanup(r.showLogsOnFailure)
	return r
}

func (r *releaseCluster) showLogsOnFailure() {
	if !r.t.Failed() {
		return
	}
	for _, n := range r.nodes {
		if n.log == nil { // it has not started
			continue
		}
		log := n.log.String()
		r.t.Logf("the end of the log of %s:\n%s", n.host, log[max(0, len(log)-2000):])
	}
}

// changeAccess runs a command of the release's command line against the first node.
func (r *releaseCluster) changeAccess(args ...string) (done client.AccessChanged) {
	r.t.Helper()
	out := r.runRelease(append(args, "--data-dir", r.nodes[0].dir, "-o", "json")...)
	if err := json.Unmarshal([]byte(out), &done); err != nil {
		r.t.Fatalf("%q: %v\n%s", args, err, out)
	}
	return done
}

// runRelease runs a command of the release's command line that must succeed, and returns its standard output.
func (r *releaseCluster) runRelease(args ...string) string {
	r.t.Helper()
	cmd := exec.Command(r.release, args...)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		r.t.Fatalf("%q: %v\n%s%s", args, err, out, &stderr)
	}
	return string(out)
}

// askAdmin decodes a response of a node's admin port, and reports whether there was one.
func (r *releaseCluster) askAdmin(n *node, ask func(*client.Admin, context.Context) (json.RawMessage, error), into any) bool {
	local, err := client.ReadLocal(n.dir)
	if err != nil {
		return false
	}
	a, err := client.NewAdmin(local.URL, client.Login{}, local.Key)
	if err != nil {
		return false
	}
	ctx, cancel := context.WithTimeout(r.t.Context(), 5*time.Second)
	defer cancel()
	body, err := ask(a, ctx)
	return err == nil && json.Unmarshal(body, into) == nil
}

// awaitMetric repeats a scrape that fails. On a busy machine one may time out, which must not read as 0.
func awaitMetric(n *node, prefix string) float64 {
	n.t.Helper()
	var body string
	await(n.t, upgradePatience, "the metrics of "+n.host, func() bool {
		var status int
		status, body = get(n.metricsURL())
		return status == http.StatusOK
	})
	return sumOfSeries(n, body, prefix)
}

// status is empty if the node does not respond.
func (r *releaseCluster) status(n *node) (s admin.Status) {
	r.askAdmin(n, (*client.Admin).Status, &s)
	return s
}

func (r *releaseCluster) running() (nodes []*node) {
	for _, n := range r.nodes {
		if !n.ended() {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

// awaitAlive waits until the running nodes are ready, full members, and alive to each other.
func (r *releaseCluster) awaitAlive() {
	r.t.Helper()
	running := r.running()
	for _, n := range running {
		n.awaitReady()
		await(r.t, upgradePatience, fmt.Sprintf("%s to see %d members alive", n.host, len(running)), func() bool {
			s := r.status(n)
			alive := 0
			for _, m := range s.Members {
				if m.Alive && m.State == "normal" {
					alive++
				}
			}
			return alive == len(running) && s.Change == nil
		})
	}
}

func (r *releaseCluster) stop(n *node) {
	r.t.Helper()
	n.signal(syscall.SIGTERM)
	n.awaitEnd(readyDeadline)
}

func (r *releaseCluster) start(n *node, program string) {
	r.t.Helper()
	n.program = program
	n.start()
	n.awaitReady()
	r.awaitAlive()
	r.awaitWrites()
}

func (r *releaseCluster) restart(n *node, program string) {
	r.t.Helper()
	r.stop(n)
	r.start(n, program)
}

func (r *releaseCluster) crashAll() {
	for _, n := range r.nodes {
		n.kill()
	}
	for _, n := range r.nodes {
		n.start()
	}
	for _, n := range r.nodes {
		n.awaitReady()
	}
	r.awaitAlive()
}

// countedHints is how many hints that stand for an acknowledgement the running nodes hold.
func (r *releaseCluster) countedHints() (count int64) {
	r.t.Helper()
	for _, n := range r.running() {
		var hints admin.Hints
		await(r.t, readyDeadline, "the hints of "+n.host, func() bool { return r.askAdmin(n, (*client.Admin).Hints, &hints) })
		for _, target := range hints.Targets {
			count += target.Counted.Hints
		}
	}
	return count
}

// awaitCountedHints waits until hints of both classes are pending, and returns the number of counted ones.
func (r *releaseCluster) awaitCountedHints() int64 {
	r.t.Helper()
	await(r.t, upgradePatience, "plain hints", func() bool {
		var hints admin.Hints
		r.askAdmin(r.nodes[0], (*client.Admin).Hints, &hints)
		return len(hints.Targets) > 0 && hints.Targets[0].Plain.Hints > 0
	})
	count := r.countedHints()
	if count == 0 {
		r.t.Fatal("no counted hint is pending")
	}
	return count
}

// requireLevelUnchanged watches for longer than nodes take to ask each other for their levels.
// It reads the format of the catalog, which every release reports: each level has its own.
func (r *releaseCluster) requireLevelUnchanged(while string) {
	r.t.Helper()
	until := time.Now().Add(4 * time.Second)
	for tick := time.Tick(time.Second); time.Now().Before(until); {
		<-tick
		for _, n := range r.running() {
			if format := awaitMetric(n, "dunlin_catalog_format"); format > r.format {
				r.t.Fatalf("the catalog of %s went from format %.0f to %.0f while %s", n.host, r.format, format, while)
			}
		}
	}
}

// startWriters writes events, values and rows at quorum until it is stopped. Each writer moves on
// to another node when one fails, as drivers do; a write that no node takes fails the test.
func (r *releaseCluster) startWriters() (stop func()) {
	ctx, cancel := context.WithCancel(r.t.Context())
	c := connect(r.t, 1, r.nodes...)
	var wg sync.WaitGroup
	repeat := func(write func(i int) error) {
		wg.Go(func() {
			tick := time.Tick(25 * time.Millisecond)
			for i := 0; ctx.Err() == nil; i++ {
				if err := write(i); err != nil && r.t.Context().Err() == nil {
					r.t.Errorf("a write failed during the upgrade: %v", err)
					return
				}
				<-tick
			}
		})
	}
	repeat(func(i int) error {
		stream := fmt.Sprint("meanwhile/", i%8)
		id, err := r.events.append(r.t.Context(), c, stream, fmt.Sprint(i), "quorum")
		if err == nil {
			r.events.readBack(ctx, c, stream, id, fmt.Sprint(i))
		}
		return err
	})
	repeat(func(i int) error { return r.put(c, fmt.Sprint("meanwhile-", i%50), fmt.Sprint(i)) })
	repeat(r.insertRow)
	return func() {
		cancel()
		wg.Wait()
	}
}

func (r *releaseCluster) insertRow(i int) (err error) {
	row := fmt.Sprintf(`{"p": %d, "c": %d}`, i%16, i)
	for attempt := range 2 * len(r.nodes) {
		n := r.nodes[(i+attempt)%len(r.nodes)]
		if _, err = r.query(n, n.login, wire.Quorum, "INSERT INTO fleet.log JSON '"+row+"'"); err == nil {
			r.mu.Lock()
			defer r.mu.Unlock()
			r.rows = append(r.rows, row)
			return nil
		}
	}
	return err
}

// awaitWrites waits until the cluster as it is has taken more writes.
func (r *releaseCluster) awaitWrites() {
	r.t.Helper()
	from, _ := r.events.counts()
	await(r.t, upgradePatience, "writes", func() bool {
		if r.t.Failed() {
			r.t.FailNow()
		}
		acked, _ := r.events.counts()
		return acked >= from+40
	})
}
