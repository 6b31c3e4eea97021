//go:build linux

package e2e

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

// This file keeps the cluster of a release as data, so that no test has to build that release again.
//
// A frozen cluster does not age, because its nodes' clocks go on from the time at which it was frozen.
// Long periods would not do: an undo window or a pause lasts a year at most. Commands and the
// test itself have the real time, so a check takes the time of a new event from releaseCluster.now.

var freezeInto = flag.String("freeze", "", "the file in which TestFreezeRelease keeps the release's cluster")

// Besides the nodes' directories n1 to n5, a frozen cluster has these.
const (
	backupDir     = "backup"
	archiveDir    = "archive"
	exampleConfig = "dunlin.example.yaml"
	factsFile     = "facts.json"
)

// frozenFacts is what the checks know of a frozen cluster. Stored files have the names of
// these fields, and of the exported fields of their types.
type frozenFacts struct {
	Stopped time.Time
	Address int // of the first node, in releaseSubnet
	Login   client.Login
	Format  float64

	Events        map[string]map[string]string // the data, by stream and id
	Deleted       []client.Event
	Values        map[string]string
	Secrets       map[string]string
	LoggedStreams int
	Features      *storedFeatures
	Policies      *storedPolicies
	Lines         *storedLines
	Archive       *storedArchive
	Pause         *client.GroupPause
}

// TestFreezeRelease has a release store what TestUpgradeFromRelease does, and keeps that. One node
// has been away, so hints are pending. Of the others, one crashes and three stop.
func TestFreezeRelease(t *testing.T) {
	if *freezeInto == "" {
		t.Skip("scripts/compat/freeze.sh runs it")
	}
	r := foundRelease(t)
	r.storeAll()
	r.leaveBehind(r.nodes[4])
	if r.releaseLogsRows() {
		r.appendLogged(r.nodes[1])
	}
	r.nodes[1].kill()
	for _, n := range r.running() {
		r.stop(n)
	}
	if !t.Failed() {
		r.freeze(*freezeInto)
	}
}

// TestUpgradeFromFrozenReleases upgrades the cluster of each release after a full stop, and makes
// the checks of TestUpgradeFromRelease. This version's commands and workers stand in for the release's.
func TestUpgradeFromFrozenReleases(t *testing.T) {
	if testing.Short() {
		t.Skip("it links another binary, and starts six nodes for each release")
	}
	t.Parallel()
	const suffix = ".tar.zst"
	files, _ := filepath.Glob("testdata/releases/*" + suffix)
	if len(files) == 0 {
		t.Fatal("no release is frozen")
	}
	program := filepath.Join(t.TempDir(), "dunlin")
	const linked = "-w -X github.com/dunlindb/dunlin/internal/node.clockFileVariable=CLOCK_FILE" +
		" -X github.com/dunlindb/dunlin/internal/node/fitness.trustVariable=TRUST_CLOCK"
	prints(t, exec.Command("go", "build", "-ldflags", linked, "-o", program, "../../../cmd/dunlin"))
	// The releases take turns. With more busy clusters than cores, nodes take each other for down.
	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), suffix), func(t *testing.T) {
			r := thaw(t, file, program)
			r.checkSums("as the release has left it", r.nodes[4])
			r.startAfterFullStop()
			r.checkUpgraded()
		})
	}
}

// startAfterFullStop wants the nodes of a release before the previous one to wait for the node that was away.
func (r *releaseCluster) startAfterFullStop() {
	others, last := r.nodes[:4], r.nodes[4]
	for _, n := range others {
		n.start()
	}
	if r.level() < schema.OldestFeatureLevel {
		for _, n := range others {
			n.awaitUnready(last.host + ":7481 does not respond")
		}
	}
	last.start()
	r.awaitAlive()
	await(r.t, upgradePatience, "the hints to be replayed", func() bool { return r.countedHints() == 0 })
	if !r.releaseHasFeatures() {
		r.useFeatures(others[2])
	}
	r.checkDenseAsBlocks("all nodes are upgraded", last)
	r.checkStored("all nodes are upgraded", r.nodes...)
}

// isThawed is true if no binary of the release is at hand.
func (r *releaseCluster) isThawed() bool { return r.release == binary }

// frozenDir is where a frozen cluster has the directory of a node.
func (r *releaseCluster) frozenDir(i int) string { return filepath.Join(r.root, fmt.Sprint("n", i+1)) }

// freeze writes a stopped cluster to a file.
func (r *releaseCluster) freeze(file string) {
	facts := frozenFacts{
		Stopped: time.Now(), Address: r.address, Login: r.nodes[0].login, Format: r.format,
		Events: map[string]map[string]string{}, Deleted: r.deleted, Values: r.values, Secrets: r.secrets, LoggedStreams: r.loggedStreams,
		Features: r.features, Policies: r.policies, Lines: r.lines, Archive: r.archive, Pause: r.pause,
	}
	for stream, entries := range r.events.streams {
		facts.Events[stream] = map[string]string{}
		for id, e := range entries {
			facts.Events[stream][id] = e.data
		}
	}
	text, err := json.Marshal(facts)
	r.must(err)
	r.must(os.WriteFile(filepath.Join(r.root, factsFile), text, 0o600))
	for i, n := range r.nodes {
		r.must(os.Rename(n.dir, r.frozenDir(i)))
	}
	tarred, err := exec.Command("tar", "-c", "-C", r.root, "--sort=name", "--owner=0", "--group=0", "--exclude=admin.*", ".").Output()
	r.must(err)
	// The replicas differ little, which only a window that spans them all can use.
	packer, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedBestCompression), zstd.WithWindowSize(64<<20))
	r.must(err)
	r.must(os.WriteFile(file, packer.EncodeAll(tarred, nil), 0o644))
}

// thaw lays out the cluster of a file, for a program that was linked to read its clock from CLOCK_FILE.
func thaw(t *testing.T, file, program string) *releaseCluster {
	root, facts := unpackFrozen(t, file)
	r := newReleaseCluster(t, facts.Address, binary, root)
	r.format, r.deleted, r.values, r.secrets, r.loggedStreams = facts.Format, facts.Deleted, facts.Values, facts.Secrets, facts.LoggedStreams
	r.features, r.policies, r.lines, r.archive, r.pause = facts.Features, facts.Policies, facts.Lines, facts.Archive, facts.Pause
	for stream, events := range facts.Events {
		for id, data := range events {
			r.events.acknowledge(r.events.expect(stream, id, data))
		}
	}
	if r.features != nil {
		r.features.backup = filepath.Join(r.root, backupDir)
	}
	if r.archive != nil {
		r.archive.location = filepath.Join(r.root, archiveDir)
	}

	const outage = 10 * time.Second
	r.clockOffset = time.Until(facts.Stopped.Add(outage))
	clockFile := filepath.Join(r.root, "clock")
	r.must(os.WriteFile(clockFile, []byte(r.clockOffset.String()), 0o600))
	r.clockEnv = []string{"CLOCK_FILE=" + clockFile}
	for i, n := range r.nodes {
		r.must(os.Rename(r.frozenDir(i), n.dir))
		n.program, n.login = program, facts.Login
		n.env = append([]string{"TRUST_CLOCK=1"}, r.clockEnv...)
		n.args = append(n.args, "--timeouts-write", "30s", "--timeouts-cql", "8s") // other tests share the cores
	}
	t.Cleanup(r.showLogsOnFailure)
	return r
}

func unpackFrozen(t *testing.T, file string) (root string, facts frozenFacts) {
	tarred, err := zstd.DecodeTo(nil, []byte(contents(file)))
	if err != nil {
		t.Fatalf("%s: %v", file, err)
	}
	root = t.TempDir()
	tar := exec.Command("tar", "-x", "-C", root)
	tar.Stdin = bytes.NewReader(tarred)
	prints(t, tar)
	decoder := json.NewDecoder(strings.NewReader(contents(filepath.Join(root, factsFile))))
	decoder.DisallowUnknownFields() // a renamed field would turn its checks off
	if err := decoder.Decode(&facts); err != nil {
		t.Fatalf("%s of %s: %v", factsFile, file, err)
	}
	return root, facts
}
