//go:build linux

package e2e

import (
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/test/remains"
)

// pushBlock sends enough lines of one stream for a block, and requires that the node stores them as one.
// It returns a marker of each line.
func (n *node) pushBlock(app string) (markers []string) {
	n.t.Helper()
	const lines, counter = 120, "dunlin_storage_block_rows_total"
	var values []string
	before, at := metric(n, counter), time.Now().UnixNano()
	for i := range lines {
		markers = append(markers, newMarker())
		values = append(values, fmt.Sprintf(`["%d","the request %s is done"]`, at+int64(i)*1e3, markers[i]))
	}
	body := fmt.Sprintf(`{"streams":[{"stream":{"app":%q},"values":[%s]}]}`, app, strings.Join(values, ","))
	response, err := http.Post(n.url()+"/loki/api/v1/push", "application/json", strings.NewReader(body))
	if err != nil || response.Body.Close() != nil || response.StatusCode != http.StatusNoContent {
		n.t.Fatalf("push: %v, %v", response, err)
	}
	if stored := metric(n, counter) - before; stored != lines {
		n.t.Fatalf("%v of %d lines are stored as a block", stored, lines)
	}
	return markers
}

// requireOnlyInLoggedPacks requires that compressed packs in logs have a marker, and no other file.
func (n *node) requireOnlyInLoggedPacks(marker string) {
	n.t.Helper()
	finds := n.search(marker)
	if len(finds) == 0 || slices.ContainsFunc(finds, func(f remains.Find) bool { return filepath.Ext(f.Path) != ".log" }) {
		n.t.Fatalf("the marker is in %v, want only logs", finds)
	}
}

func requireMarkers(t *testing.T, what, output string, want []string) {
	t.Helper()
	missing := slices.DeleteFunc(slices.Clone(want), func(marker string) bool { return strings.Contains(output, marker) })
	if got := strings.Count(output, "the request "); got != len(want) || len(missing) > 0 {
		t.Fatalf("%s has %d events, and lacks %d of %d", what, got, len(missing), len(want))
	}
}

// Backups, an erasure and a start with a damaged log each meet packs that lie only in a log.
func TestBlocksThatLieOnlyInALog(t *testing.T) {
	if testing.Short() {
		t.Skip("long: make test-all runs it")
	}
	parallel(t)
	nodes := startCluster(t, 1, "--antientropy-purge-lag", "10s", "--antientropy-purge-pace", "2s")
	n, o := nodes[0], operator{nodes[0]}
	awaitNewestFeatures(t, nodes)
	export := func(location string) string {
		return outputOf(t, "", "backup", "export", location, "--table", "dunlin.events")
	}
	read := func() string { return outputOf(t, "", "event", "read", "loki/*", "--node", n.host) }

	// The second backup is incremental, and must notice a block in a leaf that the first has saved.
	online, stored := filepath.Join(t.TempDir(), "online"), []string{}
	for range 2 {
		stored = append(stored, n.pushBlock("saved")...)
		o.expect(0, "", "backup", "create", online, "--node", n.host, "--data-dir", n.dir)
		requireMarkers(t, "a backup", export(online), stored)
	}

	erased := n.pushBlock("erased")
	secret := erased[len(erased)-1]
	n.requireOnlyInLoggedPacks(secret)
	o.expect(0, "Erased 1 event", "event", "erase", "--node", n.host, fmt.Sprintf(`{app="erased"} |= %q`, secret), "--yes", "--wait")
	if finds := n.search(secret); len(finds) > 0 {
		t.Errorf("files still have the erased event: %v", finds)
	}
	stored = append(stored, erased[:len(erased)-1]...)

	lost := n.pushBlock("in-the-damage")
	for i := range 4 {
		stored = append(stored, n.pushBlock(fmt.Sprint("later-", i))...)
	}
	n.kill()
	n.requireOnlyInLoggedPacks(stored[len(stored)-1])
	offline := filepath.Join(t.TempDir(), "offline")
	o.expect(0, "", "backup", "create", offline, "--from-data-dir", n.dir)
	requireMarkers(t, "a backup of the directory", export(offline), slices.Concat(stored, lost))

	n.startAsAdvised(n.damageLogRecords("in-the-damage", ""))
	n.awaitHealed()
	requireMarkers(t, "the node after its damaged log", read(), stored)
}
