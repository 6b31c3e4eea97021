//go:build linux

package e2e

import (
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/frontend/admin"
	"github.com/dunlindb/dunlin/internal/test/loopback"
)

func startAlone(t *testing.T) *node {
	t.Helper()
	n := newCluster(t, 1)[0]
	n.start()
	n.awaitReady()
	return n
}

// TestOtherPortsLeadToTheNode pins the bytes by which all clients recognize each listener.
func TestOtherPortsLeadToTheNode(t *testing.T) {
	parallel(t)
	n := startAlone(t)
	check := func(env ...string) {
		t.Helper()
		for _, port := range []string{"7480", "7481", "7482", "7483", "9042"} {
			for _, args := range [][]string{{"kv", "put", "b", "k", "v"}, {"status"}, {"cql", "-e", "SELECT key FROM system.local"}} {
				cmd := exec.Command(binary, append(args, "--node", n.host+":"+port)...)
				cmd.Env = append(os.Environ(), env...)
				if out, err := cmd.CombinedOutput(); err != nil {
					t.Errorf("%q: %v: %s", cmd.Args, err, out)
				}
			}
		}
	}
	check()
	ca := protect(t, []*node{n})
	check("DUNLIN_CA="+ca, "DUNLIN_USER="+n.login.User, "DUNLIN_PASSWORD="+n.login.Password)
}

func TestAForwardedPortReachesNoOtherCluster(t *testing.T) {
	parallel(t)
	n := startAlone(t)
	local := loopback.Host(t)
	listen := func(port string, handler http.Handler) *httptest.Server {
		l, err := net.Listen("tcp", local+":"+port)
		if err != nil {
			t.Fatal(err)
		}
		s := &httptest.Server{Listener: l, Config: &http.Server{Handler: handler}}
		s.Start()
		t.Cleanup(s.Close)
		return s
	}
	other := http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { t.Errorf("the other cluster got %s", r.URL) })
	listen("7480", other)
	listen("7483", other)
	forward := listen("7481", httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: n.host + ":7480"}))

	outputOf(t, "", "kv", "put", "b", "k", "forwarded", "--node", local+":7481")
	if _, out := cli(t, "kv", "get", "b", "k", "--node", n.host); out != "forwarded" {
		t.Errorf("the node has %q", out)
	}
	if code, out := cli(t, "status", "--node", local+":7481"); code != 1 {
		t.Errorf("status at an HTTP port: exit code %d: %s", code, out)
	}
	forward.Close()
	if code, out := cli(t, "kv", "put", "b", "k", "v", "--node", local+":7481"); code != 1 || !strings.Contains(out, local+":7480") {
		t.Errorf("a dead forward: exit code %d: %s", code, out)
	}
}

func TestStatusShowsAPendingRotation(t *testing.T) {
	parallel(t)
	n := startAlone(t)
	protect(t, []*node{n})
	pending := func() bool {
		return strings.Contains(outputOf(t, "", "status", "--data-dir", n.dir), "CA rotation pending")
	}
	var rotated client.Authority
	cliJSON(t, &rotated, "ca", "rotate", "--data-dir", n.dir)
	var status admin.Status
	cliJSON(t, &status, "status", "--data-dir", n.dir)
	if !pending() || status.NextCA == nil || !status.NextCA.Equal(rotated.Next) {
		t.Errorf("the status has %v, want %v", status.NextCA, rotated.Next)
	}
	outputOf(t, "", "ca", "rotate", "--after", "2s", "--data-dir", n.dir)
	await(t, readyDeadline, "the end of the rotation", func() bool { return !pending() })
}
