package life

import (
	"bytes"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/diagnose/doctor"
	"github.com/dunlindb/dunlin/internal/frontend/admin"
)

// inspect calls a route that only reports.
func (w *world) inspect() {
	m := w.anyNode()
	if m == nil {
		return
	}
	if status := w.status(m); status != nil && status.CatalogVersion >= w.catalog {
		w.checkCutoffs(status)
	}
	w.probeForData(m)
	w.watchMerges()
	route := oneOf(w.draw, "/", "/healthz", "/readyz", clusterStatusPath, "/v1/doctor", "/v1/doctor/safe-to-stop?node=self",
		"/v1/staleness?table=dunlin.events", "/v1/layout", "/v1/layout/change", "/v1/streams/top?by=writes", "/v1/top?by=size",
		"/v1/traffic", "/v1/traffic?history=true", "/v1/offline-tables", "/v1/hints", "/v1/repair", "/v1/users", "/metrics")
	if w.extra.IntN(20) == 0 {
		route = "/v1/queries"
	}
	if w.settings.Protected && w.chance(15) {
		route = "/v1/ca"
	}
	if route == clusterStatusPath {
		w.inspectAvailability(m)
		return
	}
	w.expect(w.send(adminRequest(m, http.MethodGet, route, nil)), http.StatusOK, http.StatusNoContent)
}

const clusterStatusPath = "/v1/status?members=all"

// inspectAvailability returns what a node says still works. It must not count on a member that is down.
func (w *world) inspectAvailability(m *machine) *doctor.Availability {
	down := slices.DeleteFunc(slices.Clone(w.machines), func(other *machine) bool { return !other.down })
	var status admin.Status
	if !w.fetch(adminRequest(m, http.MethodGet, clusterStatusPath, nil), &status) {
		return nil
	}
	for _, listed := range status.Members {
		wasAsked := listed.HintsPending != nil
		if !wasAsked || !slices.ContainsFunc(down, func(other *machine) bool { return other.down && other.id == listed.ID }) {
			continue
		}
		if a := status.Availability; a == nil || countsOn(a, listed.ID) {
			w.violate(BrokenPromise, "the status of machine %d counts on the node %s, which is down: %+v", m.index, listed.ID, a)
		}
		w.happened("status of an outage")
	}
	return status.Availability
}

func countsOn(a *doctor.Availability, id string) bool {
	needs := func(l doctor.LevelAvailability) bool {
		return slices.Contains(l.Reads.Needed, id) || slices.Contains(l.Writes.Needed, id)
	}
	return slices.ContainsFunc(a.Placements, func(p doctor.PlacementAvailability) bool { return slices.ContainsFunc(p.Levels, needs) })
}

func (w *world) hurry() {
	route := oneOf(w.draw, "/v1/repair", "/v1/hints")
	got := w.send(adminRequest(nil, http.MethodPost, route, nil))
	if got.status != http.StatusConflict || w.settings.Hints {
		w.expect(got, http.StatusOK, http.StatusAccepted)
	}
}

// manageAccess changes the catalog in ways that must not disturb the operator's own login.
func (w *world) manageAccess() {
	w.events++
	user := access.Change{Kind: access.AddUser, Name: fmt.Sprint("team", w.events), Grants: []access.Grant{{Right: access.Read, On: access.Streams("web/")}}}
	to := w.connectedNode()
	requests := []*request{adminRequest(to, http.MethodPost, "/v1/users", user)}
	if w.settings.Protected {
		requests = append(requests, adminRequest(to, http.MethodPost, "/v1/ca", client.RotateRequest{Seconds: 60}))
	}
	if w.moving == 0 {
		requests = append(requests,
			adminRequest(to, http.MethodDelete, "/v1/invitations", nil),
			adminRequest(to, http.MethodDelete, "/v1/layout/change", nil))
	}
	w.expect(w.send(oneOf(w.draw, requests...)), http.StatusOK, http.StatusNoContent)
}

// work is what a node's counters say that it has done.
type work struct{ pulledRows, loggedBytes float64 }

// workCounter adds up the work of a machine across restarts.
type workCounter struct{ earlier, current work }

func (c *workCounter) restart() { *c = workCounter{earlier: c.total()} }

func (c *workCounter) total() work {
	return work{c.earlier.pulledRows + c.current.pulledRows, c.earlier.loggedBytes + c.current.loggedBytes}
}

const searchedRows = "dunlin_storage_searched_rows_total"

// scrape reads a node's metrics, as Prometheus does.
func (w *world) scrape(m *machine) {
	got := w.send(adminRequest(m, http.MethodGet, "/metrics", nil))
	if !w.expect(got, http.StatusOK) {
		return
	}
	// The nodes run with --insecure, so one that has not joined yet needs no login.
	if w.settings.Protected && !bytes.Contains(got.body, []byte(`cluster_id=""`)) {
		if anonymous := w.exchange(w.http, adminRequest(m, http.MethodGet, "/metrics", nil)); anonymous.status == http.StatusOK {
			w.violate(BrokenPromise, "the node of machine %d serves its metrics without a login", m.index)
		}
	}
	sums := map[string]float64{}
	for line := range strings.Lines(string(got.body)) {
		end := strings.IndexAny(line, "{ ")
		value, err := strconv.ParseFloat(strings.TrimSpace(line[strings.LastIndexByte(line, ' ')+1:]), 64)
		if err == nil && end > 0 {
			sums[line[:end]] += value
			if series, _, _ := strings.Cut(line, " "); series != line[:end] {
				sums[series] = value
			}
		}
	}
	if sums["dunlin_recovered_panics_total"]+sums["dunlin_cql_panics_total"] > 0 {
		w.violate(BrokenPromise, "the node of machine %d has recovered from a panic", m.index)
	}
	if sums["dunlin_coordinator_block_failures_total"] > 0 {
		w.violate(BrokenPromise, "a block of machine %d has failed its check", m.index)
	}
	m.work.current = work{sums["dunlin_antientropy_pulled_rows_total"], sums["dunlin_storage_pebble_wal_written_bytes_total"]}
	w.noteSharedReads(sums)
	for event, metric := range map[string]string{
		"compressed message": "dunlin_transport_compression_saved_bytes_total",
		"seal":               "dunlin_storage_sealed_rows_total", "merge": "dunlin_storage_merged_rows_total",
		"tombstone GC": "dunlin_replica_purged_keys_total", "scrub": "dunlin_scrub_passes_total",
		"repair of damage": "dunlin_antientropy_rebuilt_ranges_total", "moved pack": "dunlin_antientropy_received_packs_total",
		"pack skipped by its filter": searchedRows + `{way="filter"}`, "count from a synopsis": searchedRows + `{way="synopsis"}`,
		"count from columns": searchedRows + `{way="columns"}`, "round without followers": "dunlin_coordinator_query_confirmed_rounds_total",
		"count by shapes": searchedRows + `{way="shape"}`,
		blockStoredWhole:  "dunlin_replica_block_rows_total", blockDecoded: "dunlin_replica_decoded_rows_total",
	} {
		if sums[metric] > 0 {
			w.happened(event)
		}
	}
}
