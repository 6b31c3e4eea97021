//go:build linux

package e2e

import (
	"errors"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
)

// This file has the features that TestUpgradeFromRelease uses on what release 0.2 has stored,
// and that later releases use themselves: conditional writes, counters and secondary indexes.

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
	_, appended := c.AppendIf(r.t.Context(), "conditional", []client.Event{{ID: c.NewID(r.now()).String(), Data: []byte("1")}}, absent)
	return [2]error{put, appended}
}

// useFeatures uses them on what the release has stored.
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
