//go:build linux

package e2e

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/test/loopback"
)

// TestFortyNodesForm: nodes that are all started alike, as by a StatefulSet, form one cluster after
// dunlin init. None ends, and all become full members.
func TestFortyNodesForm(t *testing.T) {
	if testing.Short() {
		t.Skip("forty processes")
	}
	// Not parallel: so many nodes would starve other tests.
	const count = 40
	file := writeFile(t, "a-token-of-at-least-26-characters")
	hosts := loopback.Hosts(t, count)
	nodes := newClusterAt(t, hosts)
	for _, n := range nodes {
		n.env = []string{"DUNLIN_JOIN_TOKEN="}
		n.args = []string{"serve", "--insecure", "--listen-host", n.host, "--data-dir", n.dir, "--join", strings.Join(hosts[:3], ","), "--join-token-file", file}
		n.start()
	}
	await(t, time.Minute, "the cluster to be founded", func() bool {
		code, _ := cli(t, "init", "--data-dir", nodes[0].dir)
		return code == 0
	})
	for _, n := range nodes {
		await(t, 3*time.Minute, n.host+" to be ready", func() bool {
			status, _ := get(n.admin() + "/readyz")
			return status == http.StatusOK
		})
	}
	await(t, time.Minute, "all nodes to be full members", func() bool {
		_, status := get(nodes[0].admin() + "/v1/status")
		return strings.Count(strings.Join(strings.Fields(status), ""), `"state":"normal"`) == count
	})
}
