package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/frontend/admin"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

// nodeWithCutoff is fakeNode with queries and tails that find nothing. If it warns, it does so for
// every start before 2020.
func nodeWithCutoff(t *testing.T, warns bool, endTail func()) string {
	t.Helper()
	behind, err := url.Parse(fakeNode(t))
	if err != nil {
		t.Fatal(err)
	}
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		start := r.FormValue("from") + r.FormValue("start") + r.FormValue("time") + r.FormValue("after")
		if start == "1970-01-01T00:00:00Z" && r.FormValue("bounded") == "" {
			start = r.FormValue("end")
		}
		var warnings []string
		if warns && start != "" && start < "2020" {
			warnings = []string{"Before the \x1b[2J cutoff."}
			header, _ := json.Marshal(warnings)
			w.Header().Set("Dunlin-Cutoff", "2020-01-01T00:00:00Z")
			w.Header().Set("Dunlin-Warnings", string(header))
		}
		switch {
		case strings.HasSuffix(r.URL.Path, "/query"):
			_ = json.NewEncoder(w).Encode(map[string]any{"data": map[string]any{"resultType": "vector", "result": []any{}}, "warnings": warnings})
		case strings.HasSuffix(r.URL.Path, "/query_range"):
			w.Header().Set("Content-Type", "application/x-ndjson")
		case r.URL.Path == "/v1/events" && r.FormValue("after") == "2030-01-01T00:00:00Z":
			endTail()
		case r.URL.Path == "/v1/events":
			fmt.Fprintln(w, `{"after":"2030-01-01T00:00:00Z"}`)
		default:
			httputil.NewSingleHostReverseProxy(behind).ServeHTTP(w, r)
		}
	}))
	t.Cleanup(node.Close)
	return node.URL
}

// TestTheWarningOfACutoffIsAllThatChanges compares each command's output with that for a node without a cutoff.
func TestTheWarningOfACutoffIsAllThatChanges(t *testing.T) {
	const warning = "Warning: Before the \\x1b[2J cutoff.\n"
	const old = " --since 2019-01-01"
	for line, warned := range map[string]bool{
		`query {stream="a"}` + old:                                   true,
		`query {stream="a"} --since 1970-01-01`:                      true,
		`query {stream="a"} --since 2021-01-01 --until 2022-01-01`:   false,
		`query {stream="a"} --follow` + old:                          true,
		`query count_over_time({stream="a"}[1h]) --until 2019-01-01`: true,
		"event read a/x" + old:                                       true,
		"event read a/x --grep 1" + old:                              true,
		"event read a/x --grep 1":                                    false,
		"event read a/* -o table" + old:                              true,
		"event read gone/* --until 2019-01-01":                       true,
		"event read a/*":                                             false,
		"event export a/x" + old:                                     true,
		"event export" + old:                                         true,
		"event export gone/*" + old:                                  true,
		"event export":                                               false,
		"event tail a/*" + old:                                       true,
		"event tail a/*":                                             false,
	} {
		result := func(warns bool) (all, loud string) {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			var out, errs bytes.Buffer
			code := run(ctx, append(strings.Fields(line), "--node", nodeWithCutoff(t, warns, cancel)), &out, &errs)
			if code != 0 {
				t.Errorf("%s: exit code %d: %s", line, code, &errs)
			}
			// The end of a query without --until is the present.
			before, after, _ := strings.Cut(strings.Replace(errs.String(), warning, "", 1), " to "+time.Now().UTC().Format("2006"))
			_, after, _ = strings.Cut(after, "Z")
			return out.String() + before + after, errs.String()
		}
		want, _ := result(false)
		got, loud := result(true)
		if got != want || strings.Contains(loud, warning) != warned {
			t.Errorf("%s: got\n%s\nwith this on standard error:\n%s\nwant\n%s", line, got, loud, want)
		}
	}
}

// sizeLimited is a node whose status has a size limit.
type sizeLimited struct {
	*retained
	limit client.SizeLimit
}

func (s *sizeLimited) Status() (admin.Status, error) {
	return admin.Status{Tables: []admin.Table{{Name: "dunlin.events", SizeLimit: &s.limit}}}, nil
}

func TestRetentionCommandsNameTheSizeLimit(t *testing.T) {
	const day = 86400
	node := &sizeLimited{retained: &retained{fakeCluster: newFakeCluster()}}
	server, err := admin.New(admin.Env{
		Node: node, Topology: node, Retention: &ruled{schema: schema.Builtin(3, "dc"), limit: &node.limit},
		Access: struct{ admin.Protecting }{}, Logins: kit.NewUsers(t).Logins, Key: "key", Gatherer: prometheus.NewRegistry(),
	})
	if err != nil {
		t.Fatal(err)
	}
	port := httptest.NewServer(server)
	defer port.Close()
	t.Setenv("DUNLIN_DATA_DIR", runsIn(t, t.TempDir(), port.URL, "key"))
	for _, c := range []struct {
		line  string
		limit client.SizeLimit
		shows string
	}{
		{"list", client.SizeLimit{}, "over 95% full, it deletes the oldest events early. It spares only the last 3d.\n"},
		{"list", client.SizeLimit{KeptSeconds: 9 * day}, "So far it has left the last 9d"},
		{"list", client.SizeLimit{Suspended: true}, "(95% of a disk, minimum period 3d) is suspended"},
		{"list -o json", client.SizeLimit{}, `"max_disk_percent": 95`},
		{"set audit/* 365d", client.SizeLimit{}, "Warning: The size limit"},
		{"set audit/* 365d --dry-run", client.SizeLimit{}, "Warning: The size limit"},
		{"set audit/* 365d -o json", client.SizeLimit{}, `"max_disk_percent": 95`},
		{"set audit/* none -o json", client.SizeLimit{}, "Warning: The size limit"},
	} {
		node.limit = c.limit
		node.limit.MaxDiskPercent, node.limit.MinRetentionSeconds = 95, 3*day
		var out bytes.Buffer
		code := run(t.Context(), append(strings.Fields("stream retention "+c.line), "--admin", port.URL), &out, &out)
		if code != 0 || strings.Count(out.String(), c.shows) != 1 {
			t.Errorf("%s: exit code %d, and the output:\n%s", c.line, code, &out)
		}
	}
}
