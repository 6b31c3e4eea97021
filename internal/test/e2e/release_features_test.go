//go:build linux

package e2e

import (
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
)

// This file has the features that TestUpgradeFromRelease finds refused while a member runs
// release 0.2, and working afterwards: conditional writes, counters and secondary indexes.

const (
	insertIfAbsent = "INSERT INTO fleet.emptied (k) VALUES (2) IF NOT EXISTS"
	createCounters = "CREATE TABLE port.visits (name text PRIMARY KEY, n counter)"
	createIndex    = "CREATE INDEX ON port.ships (note)"
	selectIndexed  = "SELECT JSON name FROM port.ships WHERE note = 'leased'"
)

var absent = client.Condition{NoneMatch: true}

// conditionalRequests sends a conditional put and a conditional append.
func (r *releaseCluster) conditionalRequests(through *node) [2]error {
	c := connect(r.t, 7, through)
	_, put := c.PutIf(r.t.Context(), "b", "conditional", client.Value{Data: []byte("v")}, 0, absent)
	_, appended := c.AppendIf(r.t.Context(), "conditional", []client.Event{{Data: []byte("1")}}, absent)
	return [2]error{put, appended}
}

// checkFeaturesWait wants an upgraded node to name the upgrade as the reason for its refusals.
// A node of the release must not take a conditional write for a plain one.
func (r *releaseCluster) checkFeaturesWait(upgraded, old *node) {
	for statement, level := range map[string]wire.Consistency{
		insertIfAbsent: wire.Quorum, createCounters: wire.Quorum, createIndex: wire.Quorum,
		"SELECT k FROM fleet.emptied WHERE k = 2": wire.Serial,
	} {
		_, err := r.query(upgraded, upgraded.login, level, statement)
		refusal, ok := errors.AsType[*wire.Error](err)
		if !ok || refusal.Code != wire.CodeInvalid || !strings.Contains(refusal.Message, "upgrade") {
			r.t.Errorf("during the upgrade: %s: %v, want Invalid because of the upgrade", statement, err)
		}
	}
	for _, err := range r.conditionalRequests(upgraded) {
		if httpStatus(err) != http.StatusNotImplemented || !strings.Contains(err.Error(), "upgrade") || errors.Is(err, client.ErrOutcomeUnknown) {
			r.t.Errorf("during the upgrade: a conditional request: %v, want 501 because of the upgrade", err)
		}
	}
	for _, err := range r.conditionalRequests(old) {
		if err == nil || errors.Is(err, client.ErrOutcomeUnknown) {
			r.t.Errorf("a conditional request to the release: %v, want a refusal", err)
		}
	}
}

// useFeatures uses them on what the release has stored. None of the refused requests has left anything.
func (r *releaseCluster) useFeatures(through *node) {
	for _, err := range r.conditionalRequests(through) {
		r.must(err)
	}
	r.execute(wire.Quorum, createCounters+"\n"+createIndex)
	r.execute(wire.All, "UPDATE port.visits SET n = n + 2 WHERE name = 'ada'\nUPDATE port.visits SET n = n + 3 WHERE name = 'ada'")
	r.awaitIndex(through, selectIndexed)
	r.checkFeatures("at the first use", through)
}

// awaitIndex waits until the index that a query needs is built.
func (r *releaseCluster) awaitIndex(through *node, query string) {
	await(r.t, time.Minute, "the index to be built", func() bool {
		_, err := r.query(through, through.login, wire.All, query)
		return err == nil
	})
}

func (r *releaseCluster) checkFeatures(where string, through *node) {
	for _, err := range r.conditionalRequests(through) {
		if !errors.Is(err, client.ErrConditionFailed) {
			r.t.Errorf("%s: a conditional request for what exists: %v", where, err)
		}
	}
	const notApplied, key = "\x00", "\x00\x00\x00\x02"
	if got, err := r.query(through, through.login, wire.Quorum, insertIfAbsent); err != nil || !slices.Equal(got, []string{notApplied, key}) {
		r.t.Errorf("%s: %s: %q, %v; want the row of the release", where, insertIfAbsent, got, err)
	}
	r.checkRows(where, through, "SELECT JSON n FROM port.visits", []string{`{"n": 5}`})
	r.checkRows(where, through, selectIndexed, []string{`{"name": "bea"}`})
}
