//go:build linux

package e2e

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/test/remains"
)

// newMarker repeats itself, so that no compressor leaves it readable.
func newMarker() string { return strings.Repeat(rand.Text(), 3) }

func (n *node) search(markers ...string) []remains.Find {
	n.t.Helper()
	finds, err := remains.SearchDir(n.dir, markers...)
	if err != nil {
		n.t.Fatal(err)
	}
	return finds
}

// loadStream loads events of some days ago, and returns a marker that each has in its data.
func (n *node) loadStream(stream, kind string, daysAgo, events int) (notes []string) {
	var lines strings.Builder
	for i := range events {
		notes = append(notes, newMarker())
		at := time.Now().AddDate(0, 0, -daysAgo).Unix() - int64(i)
		fmt.Fprintf(&lines, `{"stream":%q,"time":%d,"type":%q,"data":{"note":%q,"pad":"%x"}}`+"\n", stream, at, kind, notes[i], randomPadding())
	}
	outputOf(n.t, lines.String(), "event", "load", "-f", "-", "--node", n.host)
	return notes
}

func randomPadding() []byte {
	padding := make([]byte, 200)
	_, _ = rand.Read(padding) // it never fails
	return padding
}

// TestEraseCommandClearsAnEmptiedWindow has real packs, synopses and compactions, which the simulator's
// differ from. A single node drops the rows, and restarts before the wait that certifies the erasure.
func TestEraseCommandClearsAnEmptiedWindow(t *testing.T) {
	t.Parallel()
	nodes := startAll(newNodesIn(t, 132, 1, 1, "--antientropy-purge-lag", "10s", "--antientropy-purge-pace", "2s"))
	n := nodes[0]
	awaitNewestFeatures(t, nodes)
	shows := func(sample string) bool {
		_, page := get(n.admin() + "/metrics")
		return strings.Contains(page, "\n"+sample+"\n")
	}
	kind := newMarker()
	markers := append(n.loadStream("user/ada", kind, 100, 50), kind)
	kept := n.loadStream("user/bob", "login", 0, 4000)[:10]
	await(t, 5*time.Minute, "a pack in zstd, and its synopsis", func() bool {
		if !shows("dunlin_storage_unsealed_bytes 0") { // a search takes much CPU
			return false
		}
		finds := n.search(markers[0], kind)
		inPack := func(f remains.Find) bool { return f.Form == remains.ZstdPack }
		inSynopsis := func(f remains.Find) bool {
			return !slices.ContainsFunc(finds, func(o remains.Find) bool { return o.Path == f.Path && o.Marker != kind })
		}
		return slices.ContainsFunc(finds, inPack) && slices.ContainsFunc(finds, inSynopsis)
	})

	var deleted struct{ At int64 }
	if err := json.Unmarshal([]byte(outputOf(t, "", "stream", "erase", "user/ada", "-o", "json", "--node", n.host)), &deleted); err != nil {
		t.Fatal(err)
	}
	await(t, 5*time.Minute, "the hidden rows to be dropped", func() bool { return shows("dunlin_replica_purged_keys_total 50") })
	n.signal(syscall.SIGTERM)
	n.awaitEnd(time.Minute)
	n.start()
	n.awaitReady()
	if len(n.search(markers...)) == 0 {
		t.Fatal("no file has the deleted events any more: the test shows nothing")
	}

	code, out := cli(t, "stream", "erase", "user/ada", "--wait", "--at", fmt.Sprint(deleted.At), "--node", n.host)
	if code != 0 || !strings.Contains(out, "gone from all disks") {
		t.Fatalf("exit code %d: %s", code, out)
	}
	if finds := n.search(markers...); len(finds) > 0 {
		t.Errorf("after the erasure, files have %d markers, such as %v", len(finds), finds[0])
	}
	if finds := n.search(kept...); len(finds) < len(kept) {
		t.Errorf("files have only %d of %d events of another stream", len(finds), len(kept))
	}
}
