//go:build linux

package e2e

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"path"
	"strings"
	"sync"
	"testing"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/backup/restore"
)

// restoreProxy stands between a restore and a node's admin port, to act at an exact step.
type restoreProxy struct {
	*httptest.Server
	node *node

	mu        sync.Mutex                                 // guards the fields below
	intercept func(step string, nth int, forward func()) // nil: forward
	counts    map[string]int
	sent      int // bytes of batches
}

func newRestoreProxy(t *testing.T, n *node) *restoreProxy {
	p := &restoreProxy{node: n, counts: map[string]int{}}
	p.Server = httptest.NewServer(p)
	t.Cleanup(p.Close)
	return p
}

// reset starts to count anew. If intercept does not forward a request, the response is an empty success.
func (p *restoreProxy) reset(intercept func(step string, nth int, forward func())) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.intercept, p.counts, p.sent = intercept, map[string]int{}, 0
}

func (p *restoreProxy) sentBytes() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.sent
}

func (p *restoreProxy) requests(step string) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.counts[step]
}

func (p *restoreProxy) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return
	}
	step := path.Base(r.URL.Path)
	p.mu.Lock()
	p.counts[step]++
	nth, intercept := p.counts[step], p.intercept
	if step == "rows" {
		p.sent += len(body)
	}
	p.mu.Unlock()

	status, response := http.StatusOK, []byte("{}")
	forward := func() { status, response = p.forward(r, body) }
	if intercept == nil {
		forward()
	} else {
		intercept(step, nth, forward)
	}
	w.WriteHeader(status)
	_, _ = w.Write(response) // the command may have been killed
}

func (p *restoreProxy) forward(r *http.Request, body []byte) (status int, response []byte) {
	local, _ := client.ReadLocal(p.node.dir) // without the key the node refuses, and the command retries
	req, _ := http.NewRequest(r.Method, p.node.admin()+r.URL.RequestURI(), bytes.NewReader(body))
	req.Header.Set("Content-Type", r.Header.Get("Content-Type"))
	req.Header.Set("Authorization", "Bearer "+local.Key)
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return http.StatusBadGateway, []byte(err.Error())
	}
	defer resp.Body.Close()
	if response, err = io.ReadAll(resp.Body); err != nil {
		return http.StatusBadGateway, []byte(err.Error())
	}
	return resp.StatusCode, response
}

func (p *restoreProxy) command(location string, args ...string) *exec.Cmd {
	return exec.Command(binary, append([]string{"restore", location, "--admin", p.URL}, args...)...)
}

func (p *restoreProxy) succeeds(t *testing.T, location string, args ...string) string {
	t.Helper()
	out, err := p.command(location, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return string(out)
}

// killAt runs a restore, and kills it when the node has answered a request.
func (p *restoreProxy) killAt(t *testing.T, at string, atNth int, location string, args ...string) {
	t.Helper()
	cmd := p.command(location, args...)
	started := make(chan struct{})
	p.reset(func(step string, nth int, forward func()) {
		forward()
		if step == at && nth == atNth {
			<-started
			_ = cmd.Process.Kill() // checked below
		}
	})
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	close(started)
	if err := cmd.Wait(); err == nil || cmd.ProcessState.Exited() {
		t.Fatalf("the restore has ended before request %d to %s: %v", atNth, at, err)
	}
	p.reset(nil)
}

// restoreFixture is a backup, and a cluster to restore it into.
type restoreFixture struct {
	location string
	want     []string
	nodes    []*node
	proxy    *restoreProxy
}

func newRestoreFixture(t *testing.T, nodes, events int) *restoreFixture {
	skipRestoreIfShort(t)
	source := startCluster(t, 1)[0]
	source.fillShop()
	source.loadEvents(events)
	f := &restoreFixture{location: source.backUp(), want: source.dump()}
	source.kill()
	f.nodes = startCluster(t, nodes)
	f.proxy = newRestoreProxy(t, f.nodes[0])
	return f
}

func (f *restoreFixture) empty() {
	f.nodes[0].runCQL("DROP KEYSPACE IF EXISTS shop\nTRUNCATE dunlin.events\nTRUNCATE dunlin.kv")
}

func TestRestoreResumesAfterKill(t *testing.T) {
	parallelFirst(t)
	f := newRestoreFixture(t, 1, 20_000)
	n, proxy := f.nodes[0], f.proxy
	proxy.succeeds(t, f.location)
	whole := proxy.sentBytes()
	checksums := proxy.requests("checksum")

	for _, c := range []struct {
		step     string
		nth      int
		mostSent int // by the next run
	}{{"plan", 1, whole}, {"begin", 1, whole}, {"rows", 12, whole * 3 / 4}, {"checksum", checksums, 0}, {"finish", 1, 0}} {
		f.empty()
		proxy.killAt(t, c.step, c.nth, f.location)
		if events := n.selectAll(`SELECT id FROM dunlin.events LIMIT 1`); (len(events) > 0) != (c.step == "finish") {
			t.Errorf("killed at %s: clients see %d events", c.step, len(events))
		}
		if c.step == "rows" {
			proxy.killAt(t, "probe", 2, f.location)
			outputOf(t, "", "table", "forget", "dunlin.events", "--yes", "--data-dir", n.dir) // spares the rows that were sent
		}
		proxy.succeeds(t, f.location)
		if sent := proxy.sentBytes(); sent > c.mostSent {
			t.Errorf("killed at %s: the next run has sent %d of %d bytes", c.step, sent, whole)
		}
		requireSameLines(t, "killed at "+c.step, n.dump(), f.want)
	}

	f.empty()
	n.restore(f.location, "--table", "shop.orders")
	for _, table := range n.restore(f.location).Tables {
		if (table.Action == restore.ActionKeep) != (table.Name == "shop.orders") {
			t.Errorf("after one table has its name: %+v", table)
		}
	}
	requireSameLines(t, "one table, then all", n.dump(), f.want)
}

func TestRestoreSurvivesKilledNodes(t *testing.T) {
	parallelFirst(t)
	f := newRestoreFixture(t, 3, 5000)
	for i, at := range []string{"plan", "begin", "rows", "rows", "checksum", "checksum", "finish", "finish"} {
		victim := f.nodes[0] // the one that the command talks to
		if i > 2 && i%2 == 1 {
			victim = f.nodes[1]
		}
		f.empty()
		reached := make(chan struct{})
		f.proxy.reset(func(step string, nth int, forward func()) {
			if step == at && nth == 1 {
				close(reached)
			}
			forward()
		})
		ended := make(chan error, 1)
		go func() {
			out, err := f.proxy.command(f.location, "--replication", "3").CombinedOutput()
			if err != nil {
				err = fmt.Errorf("%w\n%s", err, out)
			}
			ended <- err
		}()
		select {
		case <-reached:
		case err := <-ended:
			t.Fatalf("the restore has ended before %s: %v", at, err)
		}
		victim.kill()
		victim.start()
		if err := <-ended; err != nil {
			t.Fatalf("%s was killed at %s: %v", victim.host, at, err)
		}
		victim.awaitReady()
		requireSameLines(t, victim.host+" was killed at "+at, f.nodes[2].dump(), f.want)
	}
}

func TestRestoreChecksWhatIsInTheCluster(t *testing.T) {
	parallel(t)
	f := newRestoreFixture(t, 1, 5000)
	n, proxy := f.nodes[0], f.proxy

	// A node that acknowledges rows without storing them is found out. It stores one batch only:
	// batches arrive in any order, so every other one of two attempts could make the table whole.
	proxy.reset(func(step string, nth int, forward func()) {
		if step != "rows" || nth == 2 {
			forward()
		}
	})
	out, err := proxy.command(f.location).CombinedOutput()
	if err == nil || !strings.Contains(string(out), "were read back") || strings.Contains(n.offlineTables(), "restore") {
		t.Fatalf("batches are lost: %v\n%s\n%s", err, out, n.offlineTables())
	}

	// One lost batch is sent again. But an event has arrived meanwhile.
	mine := connect(t, 1, n)
	proxy.reset(func(step string, nth int, forward func()) {
		if step != "rows" || nth != 2 {
			forward()
		} else if _, err := mine.Append(t.Context(), "mine", client.Event{Data: []byte("1")}, ""); err != nil {
			t.Error(err)
		}
	})
	out, err = proxy.command(f.location).CombinedOutput()
	if err == nil || !strings.Contains(string(out), "there are rows in dunlin.events") {
		t.Fatalf("a row arrives during the restore: %v\n%s", err, out)
	}
	requireSameLines(t, "the row that has arrived", n.selectAll(`SELECT stream FROM dunlin.events`), []string{"mine"})

	proxy.reset(nil)
	proxy.succeeds(t, f.location, "--replace")
	if sent := proxy.sentBytes(); sent > 0 {
		t.Errorf("%d bytes were sent again", sent)
	}
	requireSameLines(t, "with --replace", n.dump(), f.want)
}
