//go:build linux

package e2e

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/dunlindb/dunlin/internal/test/loopback"
)

// fixtureHosts reserves the addresses that are in the catalogs of the fixtures.
func fixtureHosts(t *testing.T) []string { return reserveHosts(t, 77, 141, 4) }

// reserveHosts reserves 127.0.subnet.first and the addresses after it.
func reserveHosts(t *testing.T, subnet, first, count int) []string {
	hosts := make([]string, count)
	for i := range hosts {
		hosts[i] = fmt.Sprintf("127.0.%d.%d", subnet, first+i)
		loopback.Reserve(t, hosts[i])
	}
	return hosts
}

// TestStartFixtures starts this version in the directories that each release has left after a crash of
// all four nodes. One of them has missed deletions, and some acknowledged writes are only in hints.
func TestStartFixtures(t *testing.T) {
	t.Parallel()
	fixtures, _ := filepath.Glob("../../backup/datadir/testdata/*.tar.gz")
	if len(fixtures) < 2 {
		t.Fatal("there are no fixtures")
	}
	for _, fixture := range fixtures {
		release := strings.TrimSuffix(filepath.Base(fixture), ".tar.gz")
		t.Run(release, func(t *testing.T) {
			nodes := newClusterAt(t, fixtureHosts(t))
			if release == "0.5" {
				nodes = newCluster(t, 4) // as containers do, these get new addresses
			}
			root := unpackFixture(t, fixture)
			for i, n := range nodes {
				if err := os.Rename(filepath.Join(root, fmt.Sprint("n", i+1)), n.dir); err != nil {
					t.Fatal(err)
				}
			}
			if release == "0.1" { // it migrates through a backup
				nodes[0].start()
				nodes[0].awaitRefusal("format version 1", "dunlin backup create DEST --from-data-dir")
				return
			}
			c := &oldCluster{releaseCluster: &releaseCluster{t: t, nodes: nodes}}
			t.Cleanup(c.showLogsOnFailure)
			for _, n := range nodes[:3] {
				n.start()
			}
			if release == "0.3" {
				nodes[0].expectWait(nodes[3].host + ":7481 does not respond")
			}
			nodes[3].start()
			// A fixture that is over 14 days old holds writes until then, and reads by its own date.
			operator{nodes[3]}.awaits("4 of 4 members accepted the time", "clock confirm --yes")
			c.awaitAlive()
			await(t, upgradePatience, "the hints to be replayed", func() bool { return c.countedHints() == 0 })
			c.checkServed(nodes[3], c.readServed(root))
		})
	}
}

// awaitUnready waits until /readyz gives a reason.
func (n *node) awaitUnready(reason string) {
	n.t.Helper()
	await(n.t, readyDeadline, fmt.Sprintf("/readyz of %s to say %q", n.host, reason), func() bool {
		status, body := get(n.admin() + "/readyz")
		if n.ended() || status == http.StatusOK {
			n.t.Fatalf("%s has ended or is ready:\n%s", n.host, n.log)
		}
		return strings.Contains(body, reason)
	})
}

// expectWait wants a member of an older cluster to say whom it waits for and what to do, and to serve nothing.
func (n *node) expectWait(obstacle string) {
	n.t.Helper()
	const remedy = "stop all nodes and start this release on each"
	n.awaitUnready(obstacle)
	n.awaitUnready(remedy)
	n.awaitLog(remedy)
	for _, args := range [][]string{{"table", "set", "dunlin.events", "--max-disk", "90%", "--yes"}, {"status"}} {
		if code, out := cli(n.t, append(args, "--data-dir", n.dir)...); code == 0 || !strings.Contains(out, remedy) {
			n.t.Errorf("%q: exit code %d\n%s", args, code, out)
		}
	}
	// A port that only queued its connections would run their requests after the wait.
	for _, port := range []string{"7480", "9042"} {
		if _, err := net.Dial("tcp", net.JoinHostPort(n.host, port)); !errors.Is(err, syscall.ECONNREFUSED) {
			n.t.Errorf("a connection to port %s: %v, want a refusal", port, err)
		}
	}
	if status, body := get(n.metricsURL()); status != http.StatusOK {
		n.t.Errorf("the metrics: %d %s", status, body)
	}
}
