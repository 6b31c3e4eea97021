//go:build linux

package e2e

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
)

// This file has what a cluster stores before its directories are migrated, and how that is read.

const (
	// hintedValues is enough keys that one node of four is no replica of some.
	hintedValues = 40
	longTTL      = 15 * 365 * 24 * time.Hour
)

// oldCluster is four nodes of some release, with three replicas.
type oldCluster struct {
	*releaseCluster
	hasCQL bool
}

// response is what a client sees of a value, a stream or a query.
type response struct {
	Status      int    `json:"status,omitempty"`
	ContentType string `json:"content_type,omitempty"`
	Timestamp   string `json:"timestamp,omitempty"`
	ETag        string `json:"etag,omitempty"`
	Body        []byte `json:"body,omitempty"`
}

// served has a response for each path and statement.
type served map[string]response

func (c *oldCluster) request(n *node, method, path, contentType, body string) (*http.Response, []byte) {
	c.t.Helper()
	req, err := http.NewRequestWithContext(c.t.Context(), method, n.url()+path, strings.NewReader(body))
	c.must(err)
	if contentType != "" {
		req.Header.Set("Content-Type", contentType)
	}
	resp, err := http.DefaultClient.Do(req)
	c.must(err)
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	c.must(err)
	return resp, text
}

// send writes through the first node.
func (c *oldCluster) send(method, path, contentType, body string) []byte {
	c.t.Helper()
	resp, text := c.request(c.nodes[0], method, path, contentType, body)
	if resp.StatusCode/100 != 2 {
		c.t.Fatalf("%s %s: %d %s", method, path, resp.StatusCode, text)
	}
	return text
}

func (c *oldCluster) appendEvent(stream, level string, at time.Time, data string) (id string) {
	c.t.Helper()
	event := fmt.Sprintf(`{"type":"reading","time":%q,"data":%s}`, at.Format(time.RFC3339), data)
	var appended struct{ ID string }
	c.must(json.Unmarshal(c.send("POST", "/v1/streams/"+stream+"/events?w="+level, "application/json", event), &appended))
	return appended.ID
}

func (c *oldCluster) command(args ...string) {
	c.t.Helper()
	if c.hasCQL {
		args = append(args, "--data-dir", c.nodes[0].dir)
	} else {
		args = append(args, "--admin", c.nodes[0].admin())
	}
	if out, err := exec.Command(c.release, args...).CombinedOutput(); err != nil {
		c.t.Fatalf("%q: %v\n%s", args, err, out)
	}
}

func (c *oldCluster) startAll(nodes []*node) {
	for _, n := range nodes {
		n.program = c.release
		n.start()
	}
	for _, n := range nodes {
		n.awaitReady()
		n.awaitMembers(len(nodes))
		c.awaitAliveCount(n, len(nodes))
	}
}

func (c *oldCluster) awaitAliveCount(n *node, want int) {
	await(c.t, upgradePatience, fmt.Sprintf("%s to see %d members alive", n.host, want), func() bool {
		s, _ := statusOf(n)
		alive := 0
		for _, m := range s.Members {
			if m.Alive {
				alive++
			}
		}
		return alive == want
	})
}

// fill stores data while nodes join and die. It ends with all nodes killed, and their replicas
// different: some deletions are on two of three, and some acknowledged writes only in hints.
func (c *oldCluster) fill() {
	daysAgo := func(n int) time.Time { return time.Now().AddDate(0, 0, -n) }
	c.startAll(c.nodes[:3])
	var ids []string
	for i := range 60 {
		ids = append(ids, c.appendEvent(fmt.Sprint("s", i%6), "all", daysAgo(i), fmt.Sprintf(`{"n":%d,"text":"größe"}`, i)))
		c.send("PUT", fmt.Sprint("/v1/kv/b/k", i, "?w=all"), fmt.Sprint("text/csv; part=", i), fmt.Sprint("first,", i))
	}
	c.appendEvent("retired", "all", daysAgo(1000), `"beyond retention"`)
	c.command("table", "set", "dunlin.events", "--retention", "365d", "--read-repair", "async")
	c.send("PUT", "/v1/kv/b/binary?w=all", "image/png", "\x89PNG\x00\xff\x05")
	c.send("PUT", "/v1/kv/b/untyped?w=all", "", "\x04text")
	c.send("PUT", "/v1/kv/b/empty?w=all", "text/plain", "")
	c.send("PUT", fmt.Sprintf("/v1/kv/b/leased?w=all&ttl=%.0fs", longTTL.Seconds()), "text/plain", "for years")
	c.send("PUT", "/v1/kv/b/expired?w=all&ttl=1s", "text/plain", "for a second")
	if c.hasCQL {
		await(c.t, upgradePatience, "CQL", func() bool { return metric(c.nodes[0], "dunlin_catalog_format") >= float64(document.FormatOf(1)) })
		c.execute(wire.Quorum, strings.ReplaceAll(releaseTables, "'replication_factor': 5", "'replication_factor': 3"))
		c.execute(wire.All, strings.ReplaceAll(releaseRows, "TTL 86400", fmt.Sprintf("TTL %.0f", longTTL.Seconds())))
		c.changeAccess("user", "add", "tugs", "--read", "s*")
	}

	c.t.Log("a fourth node takes ranges over, dies, and misses deletions")
	last := c.nodes[3]
	last.program = c.release
	last.start()
	last.awaitReady()
	for _, n := range c.nodes {
		n.awaitMembers(4)
	}
	last.kill()
	c.awaitAliveCount(c.nodes[0], 3)
	for i := range 10 {
		c.send("DELETE", fmt.Sprint("/v1/kv/b/k", i, "?w=quorum"), "", "")
		c.send("PUT", fmt.Sprint("/v1/kv/b/k", 10+i, "?w=quorum"), "application/json", `"second"`)
	}
	c.send("DELETE", "/v1/streams/s0?w=quorum", "", "")
	c.send("DELETE", "/v1/streams/s1?w=quorum&before="+daysAgo(30).UTC().Format(time.RFC3339), "", "")
	c.send("DELETE", "/v1/streams/s2/events/"+ids[2]+"?w=quorum", "", "")
	if c.hasCQL {
		c.execute(wire.Quorum, releaseDeletions)
	}

	c.t.Log("the first node is alone, and acknowledges writes with hints")
	c.nodes[1].kill()
	c.nodes[2].kill()
	c.awaitAliveCount(c.nodes[0], 1)
	for i := range hintedValues {
		c.send("PUT", fmt.Sprint("/v1/kv/b/hinted", i, "?w=any"), "text/x-hinted", fmt.Sprint("hinted,", i))
		c.send("DELETE", fmt.Sprint("/v1/kv/b/k", 20+i%30, "?w=any"), "", "")
		c.appendEvent(fmt.Sprint("hinted", i), "any", daysAgo(i), fmt.Sprint(i))
		if c.hasCQL {
			c.execute(wire.Any, fmt.Sprintf("INSERT INTO single.hinted (k) VALUES (%d)", i))
		}
	}
	c.nodes[0].kill()
}

// snapshot copies the directories of the killed nodes to n1, n2, … under a new directory.
func (c *oldCluster) snapshot() (root string) {
	root = c.t.TempDir()
	for i, n := range c.nodes {
		c.must(os.CopyFS(filepath.Join(root, fmt.Sprint("n", i+1)), os.DirFS(n.dir)))
	}
	return root
}

// serve starts the nodes again, lets them deliver their hints, and reads all from all replicas.
func (c *oldCluster) serve() served {
	c.startAll(c.nodes)
	await(c.t, upgradePatience, "the hints to be replayed", func() bool {
		_, text := get(c.nodes[0].admin() + "/v1/hints")
		var hints struct {
			Targets []struct{ Counted struct{ Hints int } }
		}
		pending := 0
		err := json.Unmarshal([]byte(text), &hints)
		for _, target := range hints.Targets {
			pending += target.Counted.Hints
		}
		return err == nil && pending == 0
	})
	questions := []string{"/v1/streams/retired/events"}
	for _, key := range []string{"binary", "untyped", "empty", "leased", "expired"} {
		questions = append(questions, "/v1/kv/b/"+key)
	}
	for i := range 60 {
		questions = append(questions, fmt.Sprint("/v1/kv/b/k", i), fmt.Sprint("/v1/streams/s", i%6, "/events"))
	}
	for i := range hintedValues {
		questions = append(questions, fmt.Sprint("/v1/kv/b/hinted", i), fmt.Sprint("/v1/streams/hinted", i, "/events"))
	}
	if c.hasCQL {
		questions = append(questions, "SELECT JSON k FROM single.hinted")
		for statement := range releaseResults {
			questions = append(questions, statement)
		}
	}
	all := served{}
	for _, question := range questions {
		all[question] = c.ask(c.nodes[0], question)
	}
	return all
}

// ask reads a path or runs a statement, at level all.
func (c *oldCluster) ask(n *node, question string) response {
	c.t.Helper()
	if strings.HasPrefix(question, "SELECT") {
		rows, err := c.query(n, n.login, wire.All, question)
		c.must(err)
		slices.Sort(rows)
		return response{Body: []byte(strings.Join(rows, "\n"))}
	}
	resp, body := c.request(n, "GET", question+"?r=all", "", "")
	switch {
	case resp.StatusCode == http.StatusNotFound:
		return response{Status: resp.StatusCode}
	case resp.StatusCode != http.StatusOK:
		c.t.Fatalf("GET %s: %d %s", question, resp.StatusCode, body)
	case strings.HasSuffix(question, "/events"):
		var page struct{ Events json.RawMessage }
		c.must(json.Unmarshal(body, &page))
		return response{Status: resp.StatusCode, Body: page.Events}
	}
	h := resp.Header
	return response{Status: resp.StatusCode, ContentType: h.Get("Content-Type"), Timestamp: h.Get("Dunlin-Timestamp"), ETag: h.Get("ETag"), Body: body}
}

// checkScenario makes sure that the cluster has served what the comparison is about.
func (c *oldCluster) checkScenario(all served) {
	for question, want := range map[string]string{
		"/v1/kv/b/hinted0": "hinted,0", "/v1/kv/b/k10": `"second"`, "/v1/kv/b/k59": "first,59", "/v1/kv/b/leased": "for years",
		"/v1/kv/b/k0": "", "/v1/kv/b/k20": "", "/v1/kv/b/expired": "",
		"/v1/streams/s0/events": "[]",
	} {
		if got := string(all[question].Body); got != want {
			c.t.Errorf("the old cluster serves %s as %q, want %q", question, got, want)
		}
	}
	// Later releases wait five minutes after a start before they apply retention.
	if retired := all["/v1/streams/retired/events"].Body; !c.hasCQL && string(retired) != "[]" {
		c.t.Errorf("the old cluster serves events beyond retention: %s", retired)
	}
	if all["/v1/kv/b/k59"].Timestamp == "" {
		c.t.Error("the old cluster serves no timestamps")
	}
}
