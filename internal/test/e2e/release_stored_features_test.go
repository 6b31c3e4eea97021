//go:build linux

package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
)

// This file has what TestUpgradeFromRelease adds for releases from 0.3 on: the release itself writes
// sealed runs, counters, index entries, Paxos state, offline tables and a backup.

const releaseFeatureTables = `
CREATE TABLE fleet.turn (k int PRIMARY KEY, n int)
CREATE TABLE fleet.turn_count (k int PRIMARY KEY, n counter)
CREATE TABLE fleet.turn_log (n int PRIMARY KEY, state text)
CREATE INDEX ON fleet.turn_log (state) USING 'sai'
CREATE TABLE fleet.early_wreck (k int PRIMARY KEY)
CREATE TABLE fleet.late_wreck (k int PRIMARY KEY)`

const releaseFeatureRows = `
INSERT INTO fleet.turn (k, n) VALUES (1, 0) IF NOT EXISTS
INSERT INTO fleet.early_wreck (k) VALUES (7)
INSERT INTO fleet.late_wreck (k) VALUES (7)
DROP TABLE fleet.early_wreck
DROP TABLE fleet.late_wreck`

// sealedStreams have sealedEvents together. Those take over 1 MiB, below which an idle node seals nothing.
const sealedStreams, sealedEvents, sealedPerWindow = 3, 1500, 100

// storedFeatures is what the release has stored with its features, and what became of that.
type storedFeatures struct {
	Sealed  map[string]client.Event // by id
	Turns   int                     // how often takeTurn has run
	Offline []string                // the tables that are still dropped

	backup   string              // the location
	BackedUp map[string][]string // the results of backupQueries at the time of the backup
}

func (r *releaseCluster) releaseHasFeatures() bool {
	return r.level() >= release03
}

// storeFeatures must run before the writers start: a node seals a small run only while it is idle.
func (r *releaseCluster) storeFeatures() {
	r.features = &storedFeatures{Sealed: map[string]client.Event{}, Offline: []string{"fleet.early_wreck", "fleet.late_wreck"}}
	r.execute(wire.Quorum, releaseFeatureTables)
	r.execute(wire.All, releaseFeatureRows)
	r.useFeatures(r.nodes[0])
	r.awaitIndex(r.nodes[0], selectLastTurn)

	// The second backup is an increment, and refers to packs of the first.
	r.features.backup = filepath.Join(r.root, backupDir)
	r.runRelease("backup", "create", r.features.backup, "--data-dir", r.nodes[0].dir)
	for _, n := range r.nodes {
		r.takeTurn("the release runs", n)
	}
	r.storeSealedRuns()
	r.runRelease("backup", "create", r.features.backup, "--data-dir", r.nodes[0].dir)
	r.features.BackedUp = r.readBackupQueries(r.nodes[0])
}

func (r *releaseCluster) storeSealedRuns() {
	events := make([]client.Event, sealedEvents)
	c := connect(r.t, 8, r.nodes[0])
	for i := range events {
		events[i] = client.Event{
			Stream: fmt.Sprint("sealed/", i%sealedStreams),
			ID:     c.NewID(time.Now().AddDate(0, 0, -i/sealedPerWindow)).String(),
			Data:   json.RawMessage(fmt.Sprintf(`{"n":%d,"padding":"%01000d"}`, i, i)),
		}
		r.features.Sealed[events[i].ID] = events[i]
	}
	_, err := c.AppendBatch(r.t.Context(), events, "all")
	r.must(err)
	for _, n := range r.nodes {
		await(r.t, upgradePatience, n.host+" to seal the events", func() bool {
			return awaitMetric(n, "dunlin_storage_sealed_rows_total") >= sealedEvents
		})
	}
	// The tombstone is newer than the run, and must go on hiding the sealed row.
	r.must(c.DeleteEvent(r.t.Context(), events[0].Stream, events[0].ID, "all"))
	delete(r.features.Sealed, events[0].ID)
}

// checkStoredFeatures reads and changes, through one node, what storeFeatures has stored.
func (r *releaseCluster) checkStoredFeatures(where string, n *node) {
	r.checkSealed(where, n)
	r.checkFeatures(where, n)
	// The release has indexed these values, and deleteData has deleted them.
	r.checkRows(where, n, "SELECT JSON name FROM port.ships WHERE note = 'sold'", nil)
	r.checkRows(where, n, "SELECT JSON name FROM port.ships WHERE note = 'painted'", nil)
	r.takeTurn(where, n)
	offline := r.runRelease("table", "offline", "--data-dir", n.dir)
	for _, table := range r.features.Offline {
		_, err := r.query(n, n.login, wire.One, "SELECT k FROM "+table)
		if err == nil || !strings.Contains(offline, table) {
			r.t.Errorf("%s: %s should be offline; a read of it: %v; the offline tables:\n%s", where, table, err, offline)
		}
	}
}

func (r *releaseCluster) checkSealed(where string, n *node) {
	if awaitMetric(n, "dunlin_storage_sealed_runs") == 0 {
		r.t.Errorf("%s: the node has no sealed run", where)
	}
	c := connect(r.t, 9, n)
	// A read of all replicas would repair a node that cannot read its runs, and so hide that.
	for _, level := range []string{"one", "all"} {
		found := 0
		for i := range sealedStreams {
			for got, err := range c.Events(r.t.Context(), fmt.Sprint("sealed/", i), client.ReadOptions{Level: level}) {
				r.must(err)
				if want := r.features.Sealed[got.ID]; string(got.Data) != string(want.Data) {
					r.t.Fatalf("%s, at %s: the sealed event %s is %.40s, want %.40s", where, level, got.ID, got.Data, want.Data)
				}
				found++
			}
		}
		if found != len(r.features.Sealed) {
			r.t.Errorf("%s, at %s: %d sealed events, want %d", where, level, found, len(r.features.Sealed))
		}
	}
}

const selectLastTurn = "SELECT JSON n FROM fleet.turn_log WHERE state = 'last'"

// takeTurn advances a register by a conditional write, a counter, and an indexed row. Each turn
// builds on the Paxos state, shards and index entries of the last one, which may be another version's.
func (r *releaseCluster) takeTurn(where string, n *node) {
	run := func(level wire.Consistency, format string, args ...any) []string {
		statement := fmt.Sprintf(format, args...)
		values, err := r.query(n, n.login, level, statement)
		if err != nil {
			r.t.Fatalf("%s: %s: %v", where, statement, err)
		}
		return values
	}
	last := r.features.Turns
	r.features.Turns++
	want := []string{fmt.Sprintf(`{"n": %d}`, last+1)}
	for _, applied := range []string{"\x01", "\x00"} { // the condition holds only once
		if got := run(wire.Quorum, "UPDATE fleet.turn SET n = %d WHERE k = 1 IF n = %d", last+1, last); len(got) == 0 || got[0] != applied {
			r.t.Errorf("%s: the conditional write after turn %d returns %q, want %q first", where, last, got, applied)
		}
	}
	if got := run(wire.Serial, "SELECT JSON n FROM fleet.turn WHERE k = 1"); !slices.Equal(got, want) {
		r.t.Errorf("%s: a serial read returns %q, want %q", where, got, want)
	}
	run(wire.All, "UPDATE fleet.turn_count SET n = n + 1 WHERE k = 1")
	r.checkRows(where, n, "SELECT JSON n FROM fleet.turn_count", want)
	run(wire.All, "UPDATE fleet.turn_log SET state = 'earlier' WHERE n = %d", last)
	run(wire.All, "UPDATE fleet.turn_log SET state = 'last' WHERE n = %d", last+1)
	r.checkRows(where, n, selectLastTurn, want)
}

// undropNext brings back, with this version, one of the tables that the release has dropped.
func (r *releaseCluster) undropNext(while string, through *node) {
	if r.features == nil {
		return
	}
	table := r.features.Offline[0]
	r.features.Offline = r.features.Offline[1:]
	succeed(r.t, "table", "undrop", table, "--data-dir", through.dir)
	r.checkRows(while, through, "SELECT JSON k FROM "+table, []string{`{"k": 7}`})
}

var backupQueries = []string{
	"SELECT JSON stream, id, type, data, writetime(data) FROM dunlin.events",
	"SELECT JSON bucket, key, value, writetime(value) FROM dunlin.kv",
	"SELECT JSON * FROM port.ships",
	"SELECT JSON * FROM port.visits",
	"SELECT JSON ship, day, flag, tons, writetime(tons) FROM fleet.calls",
	"SELECT JSON * FROM fleet.emptied",
	"SELECT JSON * FROM fleet.turn",
	"SELECT JSON * FROM fleet.turn_count",
	selectIndexed,
	selectLastTurn,
}

func (r *releaseCluster) readBackupQueries(n *node) map[string][]string {
	results := map[string][]string{}
	for _, statement := range backupQueries {
		rows, err := r.query(n, n.login, wire.All, statement)
		r.must(err)
		results[statement] = slices.Sorted(slices.Values(rows))
	}
	return results
}

// checkReleaseBackup restores the release's backup into a new cluster of this version.
func (r *releaseCluster) checkReleaseBackup() {
	if r.features == nil {
		return
	}
	succeed(r.t, "backup", "verify", "--read", r.features.backup)
	n := newCluster(r.t, 1)[0]
	n.program, n.env = r.nodes[0].program, r.clockEnv
	startAll([]*node{n})
	n.restore(r.features.backup, "--users", "--replication", "1")
	r.awaitIndex(n, selectIndexed)
	r.awaitIndex(n, selectLastTurn)
	for statement, got := range r.readBackupQueries(n) {
		requireSameLines(r.t, "restored from the release's backup: "+statement, got, r.features.BackedUp[statement])
	}
	r.checkTTL("restored from the release's backup", n)
	r.checkReleaseArchive(n)
	changeAccess(r.t, n, "auth", "on")
	n.login = client.Login{User: "tugs", Password: r.secrets["tugs"]}
	if _, err := connect(r.t, 10, n).Page(r.t.Context(), "kept/0", client.ReadOptions{}, 1, ""); httpStatus(err) != http.StatusOK {
		r.t.Errorf("a user from the release's backup reads its stream: %v", err)
	}
}
