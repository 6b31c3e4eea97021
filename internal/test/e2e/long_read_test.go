//go:build linux

package e2e

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/event"
)

// manyStreams returns events in the order of their times, and their lines. Some have a TTL, and the last lie in the future.
func manyStreams(count int) (events []client.Event, lines string) {
	start, expires := time.Now().Add(-time.Hour), time.Now().Add(24*time.Hour).Truncate(time.Second)
	var text []byte
	for i := range count {
		at := start.Add(time.Duration(i) * time.Millisecond)
		if i >= count-3 {
			at = at.Add(90 * time.Minute)
		}
		id := event.KeyID(at, nil)
		ev := client.Event{Stream: fmt.Sprint("dev/", i*7%1000), ID: id.String(), Type: "reading", Data: fmt.Appendf(nil, `{"n":%d}`, i)}
		var until time.Time
		if i%100 == 0 {
			until, ev.Expires = expires, client.FormatTime(expires)
		}
		events = append(events, ev)
		text = event.AppendExpiringLine(text, []byte(ev.Stream), id, until, []byte(ev.Type), ev.Data)
	}
	return events, string(text)
}

// temporaryFiles counts the files without a name that a node has open for sorts.
func (n *node) temporaryFiles() (count int) {
	links, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", n.cmd.Process.Pid))
	for _, link := range links {
		if target, _ := os.Readlink(link); strings.Contains(target, "/unnamed-") && strings.HasSuffix(target, "(deleted)") {
			count++
		}
	}
	return count
}

// withoutQueries forwards to a node, but refuses its queries as a busy node does.
func withoutQueries(t *testing.T, n *node) (address string) {
	target, _ := url.Parse(n.url())
	forward := httputil.NewSingleHostReverseProxy(target)
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/query_range") {
			http.Error(w, "too many queries", http.StatusTooManyRequests)
			return
		}
		forward.ServeHTTP(w, r)
	}))
	t.Cleanup(proxy.Close)
	return proxy.URL
}

// TestLongReads: the commands print the same lines by a query and by reads, and an erasure ends a paused read's file.
func TestLongReads(t *testing.T) {
	parallelFirst(t)
	// With this lag, the erasure ends before the node forgets the idle read.
	nodes := startCluster(t, 1, "--antientropy-purge-lag", "10s", "--antientropy-purge-pace", "2s")
	n := nodes[0]
	awaitNewestFeatures(t, nodes)
	events, want := manyStreams(26_000)
	for chunk := range slices.Chunk(events, 5000) {
		mustAppend(t, n, chunk)
	}
	busy := withoutQueries(t, n)
	for _, command := range []string{"read", "export"} {
		for _, address := range []string{n.url(), busy} {
			got := resultOf(t, "event", command, "dev/*", "--http", address)
			if command == "export" && address == busy && slices.Equal(sortedLines(got), sortedLines(want)) {
				continue // stream after stream
			}
			if strings.TrimSpace(got) != strings.TrimSpace(want) {
				t.Errorf("%s from %s: %d bytes, want %d:\n%.500s", command, address, len(got), len(want), got)
			}
		}
	}
	if files := n.temporaryFiles(); files > 0 {
		t.Errorf("finished reads have left %d files", files)
	}

	read := 0
	for m, err := range connect(t, 1, n).Query(t.Context(), `{stream=~"dev/.*"}`, client.QueryOptions{}) {
		read++
		if err != nil || (read > 15_000 && m.Stream == "dev/7") {
			t.Fatalf("event %d is of the stream %q: %v", read, m.Stream, err)
		}
		if read != 15_000 { // the end of the third page
			continue
		}
		before := n.temporaryFiles()
		outputOf(t, "", "stream", "erase", "dev/7", "--yes", "--wait", "--node", n.host)
		if after := n.temporaryFiles(); before != 1 || after != 0 {
			t.Errorf("%d temporary files before the erasure, and %d after it", before, after)
		}
	}
	if read != len(events)-11 {
		t.Errorf("%d events of %d, of which 11 were erased before their turn", read, len(events))
	}
}
