//go:build linux

package e2e

import (
	"net/http"
	"os"
	"testing"
)

// TestNames: a node is served by its machine's name and by those that it is told of, and
// looked after by any.
func TestNames(t *testing.T) {
	if testing.Short() {
		t.Skip("the short run keeps to the loss of nodes")
	}
	n := newNodes(t, 81, 1, "--http-hosts", "db1")[0]
	n.start()
	n.awaitReady()
	machine, err := os.Hostname()
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		name, url string
		status    int
	}{
		{machine, n.url() + "/v1/streams", 200}, {"db1", n.url() + "/v1/streams", 200}, {"db2", n.url() + "/v1/streams", 503},
		{machine, n.admin() + "/v1/status", 200}, {"db2", n.admin() + "/v1/status", 503},
		{"db2", n.admin() + "/metrics", 200}, {"db2", n.admin() + "/readyz", 200}, {"db2", n.admin() + "/healthz", 200},
	} {
		r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, c.url, nil)
		if err != nil {
			t.Fatal(err)
		}
		r.Host = c.name + ":7480"
		resp, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		_ = resp.Body.Close()
		if resp.StatusCode != c.status {
			t.Errorf("%s by the name %s: %d, want %d", c.url, c.name, resp.StatusCode, c.status)
		}
	}
}
