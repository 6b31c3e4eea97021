//go:build linux

package e2e

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/test/remains"
)

// TestEventEraseCommand has real packs and synopses, a terminal, and a proxy that sees all URLs and headers.
func TestEventEraseCommand(t *testing.T) {
	parallelFirst(t)
	nodes := startCluster(t, 1, "--antientropy-purge-lag", "10s", "--antientropy-purge-pace", "2s", "--log-level", "debug")
	n, o := nodes[0], operator{n: nodes[0]}
	awaitNewestFeatures(t, nodes)
	password := newMarker()
	// A shipper's lines have the same ids each time. One line in 200 has the password.
	pushedAt := time.Now().Add(-time.Hour).UnixNano()
	push := func(lines int) {
		var values []string
		for i := range lines {
			line := fmt.Sprintf(`{"password":"none","pad":"%x"}`, randomPadding())
			if i%200 == 0 {
				line = fmt.Sprintf(`{"password":%q}`, password)
			}
			values = append(values, fmt.Sprintf(`["%d",%q]`, pushedAt+int64(i)*1e6, line))
		}
		body := `{"streams":[{"stream":{"namespace":"shop"},"values":[` + strings.Join(values, ",") + `]}]}`
		response, err := http.Post(n.url()+"/loki/api/v1/push", "application/json", strings.NewReader(body))
		if err != nil || response.Body.Close() != nil || response.StatusCode != http.StatusNoContent {
			t.Errorf("push: %v, %v", response, err)
		}
	}
	push(4000)
	await(t, 5*time.Minute, "a pack in zstd", func() bool {
		_, page := get(n.admin() + "/metrics")
		inPack := func(f remains.Find) bool { return f.Form == remains.ZstdPack }
		return strings.Contains(page, "\ndunlin_storage_unsealed_bytes 0\n") && slices.ContainsFunc(n.search(password), inPack)
	})
	stored := func() []string { return sortedLines(outputOf(t, "", "event", "read", "loki/*", "--node", n.host)) }
	all := stored()
	kept := slices.DeleteFunc(slices.Clone(all), func(line string) bool { return strings.Contains(line, password) })

	quiet := func(where, text string) {
		if strings.Contains(text, password) {
			t.Errorf("%s has the password: %s", where, text)
		}
	}
	var retry sync.Once
	target, _ := url.Parse(n.url())
	proxy := httptest.NewServer(&httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		quiet("a request's head", fmt.Sprint(r.In.URL, r.In.Header))
		if r.In.URL.Path == "/v1/erasure/check" {
			retry.Do(func() { push(1) })
		}
		r.SetURL(target)
	}})
	defer proxy.Close()
	query := fmt.Sprintf(`{namespace="shop"} |= %q`, password)
	erase := func(args ...string) []string { return append([]string{"event", "erase", "--node", proxy.URL}, args...) }
	expect := func(code int, want string, args ...string) {
		t.Helper()
		quiet("the output", o.expect(code, want, erase(args...)...))
	}
	expect(0, "Found 20 events in 1 stream", query, "--dry-run", "--yes", "--wait")
	expect(2, "needs --yes", query)
	expect(1, "more than 19 events", query, "--yes", "--max-matches", "19")
	expect(2, "invalid", `{namespace="shop"} |= `+password, "--yes")
	expect(2, "matches every line", `{namespace="shop"} |= ""`, "--yes")
	expect(2, "--since is empty", query, "--yes", "--since=")
	expect(1, "cannot process", query+" | json | password > 5", "--yes")
	expect(0, "Found 20 events", query+" | json | password > 5 | drop __error__", "--dry-run")
	expect(0, "Deleted 0 events", query, "--yes", "--since", "10m")
	expect(0, "Deleted 0 events", query, "--yes", "--tenant", "other")
	askedBy(t, erase(query)...).answer("n", 1, password)
	requireSameLines(t, "before the erasure", stored(), all)

	// The shipper repeats its first line during the wait.
	cmd := exec.CommandContext(t.Context(), binary, erase("--yes", "--wait")...)
	cmd.Stdin = strings.NewReader(query + "\n")
	out, err := cmd.CombinedOutput()
	if err != nil || !strings.Contains(string(out), "Deleted 1 event.") || !strings.Contains(string(out), "Erased 20 events") {
		t.Fatalf("%v: %s", err, out)
	}
	if finds := n.search(password); len(finds) > 0 {
		t.Errorf("files still have the password: %v", finds)
	}
	requireSameLines(t, "after the erasure", stored(), kept)
	_, metrics := get(n.admin() + "/metrics")
	quiet("the output", string(out))
	quiet("the metrics", metrics)
	quiet("the log", n.log.String())
}

// TestEventEraseReportsMetadata runs the command that an erasure prints, in a cluster and in its backups.
func TestEventEraseReportsMetadata(t *testing.T) {
	parallel(t)
	nodes := startCluster(t, 1)
	n := nodes[0]
	awaitNewestFeatures(t, nodes)
	const query = `{namespace="shop", app="cart"} |= "hunter2"`
	push := func(tenant, app string) {
		body := fmt.Sprintf(`{"streams":[{"stream":{"namespace":"shop","app":%q},"values":[`+
			`["%[2]d1","with hunter2"],["%[2]d2","login",{"url":"/?password=hunter2"}],["%[2]d3","idle",{"url":"/"}]]}]}`, app, time.Now().UnixNano()/10)
		r, _ := http.NewRequest(http.MethodPost, n.url()+"/loki/api/v1/push", strings.NewReader(body))
		r.Header.Set("Content-Type", "application/json")
		r.Header.Set("X-Scope-OrgID", tenant)
		response, err := http.DefaultClient.Do(r)
		if err != nil || response.Body.Close() != nil || response.StatusCode != http.StatusNoContent {
			t.Fatalf("push: %v, %v", response, err)
		}
	}
	push("a", "cart")
	push("a", "till")
	push("b", "cart")
	dir := t.TempDir()
	locationUser{t: t, node: n}.backUp(dir)

	for _, c := range []struct{ where, read []string }{
		{[]string{"--node", n.host}, []string{"event", "read", "loki/*", "--node", n.host}},
		{[]string{"--archive", dir}, []string{"backup", "export", dir, "--table", "dunlin.events"}},
	} {
		requireLeft := func(lines, leaks int) {
			t.Helper()
			if left := outputOf(t, "", c.read...); len(sortedLines(left)) != lines || strings.Count(left, "hunter2") != leaks {
				t.Fatalf("%q: want %d lines, %d with the text:\n%s", c.where, lines, leaks, left)
			}
		}
		erase := func(code int, flags ...string) string {
			t.Helper()
			got, out := cli(t, slices.Concat([]string{"event", "erase", query, "--tenant", "a"}, c.where, flags)...)
			quotes := strings.Contains(out, "hunter2") || strings.Contains(out, "cart")
			if got != code || !strings.Contains(out, "metadata of at least 1 line ") || quotes != slices.Contains(flags, "--show-text") {
				t.Fatalf("%q %q: exit code %d, want %d:\n%s", c.where, flags, got, code, out)
			}
			return out
		}
		erase(0, "--dry-run")
		erase(1, "--yes")
		erase(0, "--yes", "--spare-metadata")
		requireLeft(8, 5)

		out := erase(1, "--yes", "--show-text")
		advice := strings.TrimSpace(out[strings.LastIndex(out, "  dunlin event erase"):])
		command := exec.CommandContext(t.Context(), "sh", "-c", binary+strings.TrimPrefix(advice, "dunlin")+" --yes")
		if out, err := command.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", advice, err, out)
		}
		requireLeft(7, 4)
	}
}
