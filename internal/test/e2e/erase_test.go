//go:build linux

package e2e

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/client"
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
	parallelFirst(t)
	nodes := startCluster(t, 1, "--antientropy-purge-lag", "10s", "--antientropy-purge-pace", "2s")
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

	if err := clientOfErasures(n).DeleteStream(t.Context(), "user/ada", "all"); err != nil { // an erasure would wipe the files at once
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

	code, out := cli(t, "stream", "erase", "user/ada", "--wait", "--node", n.host)
	if code != 0 || !strings.Contains(out, "No hidden copies remain on any disk") {
		t.Fatalf("exit code %d: %s", code, out)
	}
	if finds := n.search(markers...); len(finds) > 0 {
		t.Errorf("after the erasure, files have %d markers, such as %v", len(finds), finds[0])
	}
	if finds := n.search(kept...); len(finds) < len(kept) {
		t.Errorf("files have only %d of %d events of another stream", len(finds), len(kept))
	}
}

func clientOfErasures(n *node) *client.Client {
	n.t.Helper()
	c, err := client.New(client.Config{Nodes: []string{n.host}})
	if err != nil {
		n.t.Fatal(err)
	}
	return c
}

// TestEraseCommandsFinishWithoutWait: both commands return at once, and the node is killed. It must still remove
// the events and their dead letters from its files.
func TestEraseCommandsFinishWithoutWait(t *testing.T) {
	parallel(t)
	nodes := startCluster(t, 1, "--antientropy-purge-lag", "10s", "--antientropy-purge-pace", "2s")
	n := nodes[0]
	awaitNewestFeatures(t, nodes)
	erased := slices.Concat(n.loadStream("user/ada", "login", 0, 1), n.loadStream("user/bob", "login", 0, 1))
	n.loadStream("user/cyd", "login", 0, 1)
	succeed(t, "group", "create", "g", "user/*", "--from", "start", "--parts", "1", "--node", n.host)
	letters := func() string { return outputOf(t, "", "event", "read", "failed", "--node", n.host) }
	working, stop := context.WithCancel(t.Context())
	stopped := make(chan error, 1)
	go func() {
		fail := func(context.Context, client.Batch) error { return errors.New("failed") }
		stopped <- clientOfErasures(n).Consume(working, "g", client.ConsumeOptions{Attempts: 1, BatchSize: 1, DeadLetter: "failed", OnError: func(error) {}}, fail)
	}()
	await(t, 2*time.Minute, "three dead letters", func() bool { return strings.Count(letters(), "\n") == 3 })
	stop()
	<-stopped

	var timestamps []string
	for _, args := range [][]string{{"stream", "erase", "user/ada"}, {"event", "erase", fmt.Sprintf(`{stream=~"user/.+"} |= %q`, erased[1])}} {
		var result struct {
			At     int64
			Erased bool
		}
		if err := json.Unmarshal([]byte(outputOf(t, "", append(args, "--yes", "-o", "json", "--node", n.host)...)), &result); err != nil || result.Erased {
			t.Fatalf("%s: %+v, %v", args, result, err)
		}
		timestamps = append(timestamps, fmt.Sprint(result.At))
	}
	if left := letters(); strings.Count(left, "\n") != 1 || !strings.Contains(left, "user/cyd") {
		t.Errorf("a replay would find the dead letters %s", left)
	}
	n.signal(syscall.SIGKILL)
	n.awaitEnd(time.Minute)
	n.start()
	n.awaitReady()
	for _, at := range timestamps {
		await(t, 5*time.Minute, "the erasure "+at, func() bool {
			code, out := cli(t, "erasure", "list", "--at", at, "--node", n.host)
			if (code == 0) != strings.Contains(out, " erased ") {
				t.Errorf("exit code %d: %s", code, out)
			}
			return code == 0
		})
	}
	if finds := n.search(erased...); len(finds) > 0 {
		t.Errorf("after the erasures, files have %v", finds)
	}
}
