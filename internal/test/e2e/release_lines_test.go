//go:build linux

package e2e

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/client"
)

// This file has what TestUpgradeFromRelease adds for releases from 0.5 on: lines that were pushed
// to Loki's API, and the synopses with which the release has sealed them.

const (
	pushedLines  = 3000
	pushedTenant = "harbour"
	// pushedErrors lines have the level error, and the word "aground".
	pushedErrors = 3
)

// storedLines is one push that the release has taken.
type storedLines struct {
	Body  json.RawMessage
	Lines []string // in the order of their times
	IDs   []string // that the release has given them
}

func (r *releaseCluster) releaseHasSynopses() bool {
	return r.level() >= release05
}

func (r *releaseCluster) storeLines() {
	r.lines = &storedLines{}
	first := time.Now().Add(-time.Hour).UnixNano()
	var values [][]any
	for i := range pushedLines {
		line := fmt.Sprintf("level=info n=%d msg=moored", i)
		if i%(pushedLines/pushedErrors) == 0 {
			line = fmt.Sprintf("level=error n=%d msg=aground", i)
		}
		r.lines.Lines = append(r.lines.Lines, line)
		values = append(values, []any{fmt.Sprint(first + int64(i)*1_000_037), line, map[string]string{"voyage": fmt.Sprint("v", i)}})
	}
	stream := map[string]any{"stream": map[string]string{"namespace": "port", "app": "tug"}, "values": values}
	body, err := json.Marshal(map[string]any{"streams": []any{stream}})
	r.must(err)
	r.lines.Body = body
	r.pushLines(r.nodes[0])
	r.lines.IDs, _ = r.findLines(r.nodes[0], `{app="tug"}`, pushedTenant)
}

// pushLines repeats the push after status 503, as shippers do. On a busy machine, so large a write can come too late.
func (r *releaseCluster) pushLines(n *node) {
	await(r.t, readyDeadline, n.host+" to take the push", func() bool { return r.tryPush(n) })
}

func (r *releaseCluster) tryPush(n *node) (taken bool) {
	request, err := http.NewRequestWithContext(r.t.Context(), http.MethodPost, n.url()+"/loki/api/v1/push", bytes.NewReader(r.lines.Body))
	r.must(err)
	request.SetBasicAuth(n.login.User, n.login.Password)
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set("X-Scope-OrgID", pushedTenant)
	request.Close = true
	response, err := http.DefaultClient.Do(request)
	r.must(err)
	defer response.Body.Close()
	if response.StatusCode == http.StatusNoContent {
		return true
	}
	text, _ := io.ReadAll(response.Body) // the status alone decides
	r.t.Logf("a push to %s: %s: %s", n.host, response.Status, text)
	if response.StatusCode != http.StatusServiceUnavailable {
		r.t.FailNow()
	}
	return false
}

func (r *releaseCluster) findLines(n *node, query, tenant string) (ids, lines []string) {
	for match, err := range connect(r.t, 16, n).Query(r.t.Context(), query, client.QueryOptions{Tenant: tenant, Level: "all"}) {
		r.must(err)
		pushed, _ := match.Pushed() // another event has an empty line, which no check expects
		ids = append(ids, match.ID)
		lines = append(lines, pushed.Line)
	}
	return ids, lines
}

// checkLines searches the lines through each of some nodes. Then it repeats the push, as a shipper
// does whose node has restarted before it responded. The retry must store nothing twice.
func (r *releaseCluster) checkLines(while string, through ...*node) {
	if r.lines == nil {
		return
	}
	all := r.lines.Lines
	step := pushedLines / pushedErrors
	failures := []string{all[0], all[step], all[2*step]}
	r.checkSynopses(while)
	for _, n := range through {
		for query, want := range map[string][]string{
			`{app="tug"} |= "aground"`:                    failures,
			`{namespace="port"} | detected_level="error"`: failures,
			`{app="tug"} | voyage="v1234"`:                {all[1234]},
			`{app="tug"} | logfmt | n >= 2998`:            all[2998:],
		} {
			if _, got := r.findLines(n, query, pushedTenant); !slices.Equal(got, want) {
				r.t.Errorf("%s, through %s: %s finds %.10q, want %q", while, n.host, query, got, want)
			}
		}
		if _, got := r.findLines(n, `{app="tug"}`, "another"); len(got) > 0 {
			r.t.Errorf("%s, through %s: another tenant finds %d lines", while, n.host, len(got))
		}
	}
	for _, n := range through[:2] {
		r.pushLines(n)
		ids, lines := r.findLines(n, `{app="tug"}`, pushedTenant)
		if !slices.Equal(ids, r.lines.IDs) || !slices.Equal(lines, all) {
			r.t.Errorf("%s, through %s: after a retry the stream has %d lines, want the release's %d with their ids", while, n.host, len(lines), len(all))
		}
	}
}

// checkSynopses wants the nodes of this version to search by the synopses that the release has
// written. A node that could not read them would give the same results, and only be slow.
func (r *releaseCluster) checkSynopses(while string) {
	for _, n := range r.running() {
		if n.program == r.release {
			continue
		}
		// The synopses of 0.5 count as outdated.
		if missing := awaitMetric(n, "dunlin_storage_missing_synopses_bytes"); missing != 0 && r.level() >= release06 {
			r.t.Errorf("%s: %s has %v bytes of runs without synopses", while, n.host, missing)
		}
		const filtered = `dunlin_storage_searched_rows_total{way="filter"}`
		before := awaitMetric(n, filtered)
		c := connect(r.t, 17, n)
		// Chance decides which replica searches.
		await(r.t, upgradePatience, n.host+" to pass sealed events by their synopses while "+while, func() bool {
			for match, err := range c.Query(r.t.Context(), `{stream=~"sealed/.*"} |= "shipwreck"`, client.QueryOptions{}) {
				r.t.Fatalf("%s: a search for a word that no event has returns %v, %v", while, match.ID, err)
			}
			return awaitMetric(n, filtered) > before
		})
	}
}
