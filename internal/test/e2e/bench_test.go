//go:build linux

package e2e

import (
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/dunlindb/dunlin/client"
)

// TestBenchUnderASizeLimit: a limit of 1% is exceeded on any disk that has a Go toolchain, and one of 99% on none.
func TestBenchUnderASizeLimit(t *testing.T) {
	parallel(t)
	nodes := startCluster(t, 1)
	awaitNewestFeatures(t, nodes)
	n := nodes[0]
	c := connect(t, 1, n)
	gateway := httptest.NewServer(&httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(&url.URL{Scheme: "http", Host: n.host + ":7480"})
	}})
	defer gateway.Close()
	setLimit := func(percent string) {
		succeed(t, "table", "set", "dunlin.events", "--max-disk", percent, "--min-retention", "3d", "--yes", "--data-dir", n.dir)
	}
	stored := func() (count int) {
		for _, err := range c.Events(t.Context(), "bench/0", client.ReadOptions{}) {
			if err != nil {
				t.Fatal(err)
			}
			count++
		}
		return count
	}
	start := func(duration string, args ...string) *process {
		cmd := exec.Command(binary, "bench", "--duration", duration, "--rate", "20", "--clients", "1", "--streams", "1")
		cmd.Args = append(cmd.Args, args...)
		cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
		return startProcess(t, cmd)
	}
	expect := func(p *process, code int, text string) {
		t.Helper()
		if got := p.exitCode(); got != code || !strings.Contains(p.log.String(), text) {
			t.Fatalf("%q: exit code %d, want %d and %q:\n%s\n%s", p.Args[1:], got, code, text, p.log, p.out)
		}
	}
	const cleanup = "dunlin stream erase --prefix bench/"

	t.Log("without a limit, a load needs no admin port; a limit that is set meanwhile stops it")
	expect(start("2s", "write", "--http", gateway.URL), 0, "")
	before := stored()
	running := start("1h", "write", "--node", n.host)
	await(t, readyDeadline, "the load to write", func() bool { return stored() > before })
	setLimit("1%")
	expect(running, 1, cleanup)
	if !strings.Contains(running.out.String(), "op/s") {
		t.Errorf("the stopped load has no result:\n%s", running.out)
	}

	t.Log("over the limit, no load writes")
	before = stored()
	expect(start("2s", "write", "--node", n.host), 1, "the size limit of dunlin.events (1%)")
	expect(start("2s", "mixed", "--http", n.url(), "--share-requests"), 1, cleanup)
	expect(start("2s", "write", "--http", n.url(), "--admin", gateway.URL), 1, "--admin")
	expect(start("2s", "write", "--http", gateway.URL), 1, "--admin")
	expect(start("2s", "read", "--node", n.host), 0, "")
	if after := stored(); after != before {
		t.Errorf("the refused loads have written %d events", after-before)
	}
	expect(start("2s", "write", "--node", n.host, "--ignore-size-limit"), 0, "")

	t.Log("with room, a load runs to its end")
	setLimit("99%")
	expect(start("3s", "write", "--node", n.host), 0, cleanup)
	succeed(t, append(strings.Fields(cleanup)[1:], "--yes", "--node", n.host)...)
	if left := stored(); left != 0 {
		t.Errorf("the advised command leaves %d events", left)
	}
}
