//go:build linux

package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/frontend/cql/driver"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
)

// This file has what TestUpgradeFromRelease stores, and what it must read back.

const releaseTables = `
CREATE KEYSPACE fleet WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 5}
CREATE TABLE fleet.log (p int, c int, PRIMARY KEY (p, c))
CREATE KEYSPACE single WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}
CREATE TABLE single.hinted (k int PRIMARY KEY)
CREATE KEYSPACE port WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3}
CREATE TYPE port.berth (quay text, number int)
CREATE TABLE port.ships (name text PRIMARY KEY, at frozen<berth>, crew set<text>, cargo map<text, int>, route list<text>, note text)
CREATE TABLE fleet.calls (ship text, day int, flag text STATIC, tons bigint, PRIMARY KEY (ship, day)) WITH CLUSTERING ORDER BY (day DESC)
CREATE TABLE fleet.emptied (k int PRIMARY KEY)`

const releaseRows = `
INSERT INTO port.ships (name, at, crew, cargo, route, note) VALUES ('ada', {quay: 'north', number: 4}, {'ann', 'bo'}, {'salt': 3, 'tea': 9}, ['oslo', 'riga'], 'painted')
INSERT INTO port.ships (name, note) VALUES ('bea', 'leased') USING TTL 86400
INSERT INTO port.ships (name, note) VALUES ('cat', 'sold')
INSERT INTO fleet.calls (ship, flag, day, tons) VALUES ('ada', 'no', 1, 10)
INSERT INTO fleet.calls (ship, day, tons) VALUES ('ada', 2, 20)
INSERT INTO fleet.calls (ship, day, tons) VALUES ('ada', 3, 30)
INSERT INTO fleet.calls (ship, day, tons) VALUES ('ada', 4, 40)
INSERT INTO fleet.calls (ship, day, tons) VALUES ('ada', 5, 50) USING TIMESTAMP 1700000000000000
INSERT INTO fleet.calls (ship, flag, day, tons) VALUES ('cat', 'se', 1, 7)
INSERT INTO fleet.emptied (k) VALUES (1)
TRUNCATE fleet.emptied
INSERT INTO fleet.emptied (k) VALUES (2)`

// releaseDeletions has a tombstone of each kind: of a cell, an element, a row, a range and a partition.
const releaseDeletions = `
DELETE note, cargo['tea'] FROM port.ships WHERE name = 'ada'
UPDATE port.ships SET crew = crew - {'bo'}, route = route + ['cork'] WHERE name = 'ada'
DELETE FROM port.ships WHERE name = 'cat'
DELETE FROM fleet.calls WHERE ship = 'ada' AND day = 1
DELETE FROM fleet.calls WHERE ship = 'ada' AND day > 2 AND day <= 4
DELETE FROM fleet.calls WHERE ship = 'cat'`

var releaseResults = map[string][]string{
	"SELECT JSON name, at, crew, cargo, route, note FROM port.ships": {
		`{"name": "ada", "at": {"quay": "north", "number": 4}, "crew": ["ann"], "cargo": {"salt": 3}, "route": ["oslo", "riga", "cork"], "note": null}`,
		`{"name": "bea", "at": null, "crew": null, "cargo": null, "route": null, "note": "leased"}`,
	},
	"SELECT JSON ship, day, flag, tons FROM fleet.calls": {
		`{"ship": "ada", "day": 2, "flag": "no", "tons": 20}`,
		`{"ship": "ada", "day": 5, "flag": "no", "tons": 50}`,
	},
	"SELECT JSON writetime(tons) AS at FROM fleet.calls WHERE ship = 'ada' LIMIT 1": {`{"at": 1700000000000000}`},
	"SELECT JSON k FROM fleet.emptied":                                              {`{"k": 2}`},
}

// hintedKeys is enough keys that each of five nodes owns some.
const hintedKeys = 60

// query runs a statement on a new connection, and returns all values of its result as text.
func (r *releaseCluster) query(n *node, login client.Login, level wire.Consistency, statement string) (values []string, err error) {
	ctx, cancel := context.WithTimeout(r.t.Context(), 20*time.Second)
	defer cancel()
	request := driver.Query(statement)
	request.Consistency = level
	request.PageSize = 500
	return n.allPages(ctx, login, request)
}

// execute runs statements, one a line, through the first node.
func (r *releaseCluster) execute(level wire.Consistency, statements string) {
	r.t.Helper()
	for statement := range strings.Lines(strings.TrimSpace(statements)) {
		if _, err := r.query(r.nodes[0], r.nodes[0].login, level, statement); err != nil {
			r.t.Fatalf("%s: %v", statement, err)
		}
	}
}

func (r *releaseCluster) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *releaseCluster) put(c *client.Client, key, value string) error {
	err := c.Put(r.t.Context(), "b", key, client.Value{Data: []byte(value), ContentType: "text/csv"}, 0, "quorum")
	if err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.values[key] = value
	return nil
}

func (r *releaseCluster) storeUsers() {
	r.secrets["tugs"] = r.changeAccess("user", "add", "tugs", "--read", "kept/*").Secret
	r.secrets["dropped"] = r.changeAccess("user", "add", "dropped", "--read", "keyspace:*").Secret
	r.changeAccess("user", "drop", "dropped")
	r.secrets["clerk"] = "a-password-that-was-chosen"
	r.execute(wire.Quorum, "CREATE ROLE clerk WITH LOGIN = true AND PASSWORD = '"+r.secrets["clerk"]+"'")
	r.execute(wire.Quorum, "GRANT SELECT ON KEYSPACE port TO clerk")
}

// storeData writes to all replicas, so that the node which then misses the deletions has what they hide.
func (r *releaseCluster) storeData() {
	ctx := r.t.Context()
	c := connect(r.t, 2, r.nodes[0])
	r.execute(wire.All, releaseRows)
	for i := range 100 {
		_, err := r.events.append(ctx, c, fmt.Sprint("kept/", i%4), fmt.Sprintf(`{"n":%d}`, i), "all")
		r.must(err)
	}
	for _, stream := range []string{"kept/0", "deleted"} {
		appended, err := c.Append(ctx, stream, client.Event{Data: json.RawMessage(`"deleted"`)}, "all")
		r.must(err)
		r.deleted = append(r.deleted, client.Event{Stream: stream, ID: appended.ID})
	}
	for _, key := range []string{"overwritten", "deleted"} {
		r.must(c.Put(ctx, "b", key, client.Value{Data: []byte("stale")}, 0, "all"))
	}
	r.must(r.put(c, "large", strings.Repeat("0123456789", 50_000)))
}

func (r *releaseCluster) deleteData() {
	ctx := r.t.Context()
	c := connect(r.t, 3, r.nodes[0])
	r.execute(wire.Quorum, releaseDeletions)
	r.must(c.DeleteEvent(ctx, r.deleted[0].Stream, r.deleted[0].ID, "quorum"))
	r.must(c.DeleteStream(ctx, r.deleted[1].Stream, "quorum"))
	r.must(r.put(c, "overwritten", "fresh"))
	r.must(c.Delete(ctx, "b", "deleted", "quorum"))
	r.mu.Lock()
	defer r.mu.Unlock()
	r.values["deleted"] = ""
}

// storeOnlyAsHints writes rows that have one replica. Those of the node that is away exist only as
// hints, so anti-entropy cannot make up for a hint that the upgrade loses.
func (r *releaseCluster) storeOnlyAsHints() {
	r.awaitAlive()
	for k := range hintedKeys {
		r.execute(wire.Any, fmt.Sprintf("INSERT INTO single.hinted (k) VALUES (%d)", k))
	}
}

// checkSharedReads reads many keys from all replicas. A node of 0.8 would drop a connection that carries a shared read.
func (r *releaseCluster) checkSharedReads(while string, n *node, shared bool) {
	c := connect(r.t, 31, n)
	// A node shares no reads while it expects large values or slow replicas. Small, quick reads end that.
	sharesReads := func() bool {
		for range 60 {
			values, err := c.GetMany(r.t.Context(), "b", []string{"overwritten", "deleted", "absent", "overwritten"}, "all")
			r.must(err)
			if values[0] == nil || string(values[0].Data) != "fresh" || values[1] != nil || values[2] != nil || values[3] == nil {
				r.t.Fatalf("%s: many keys have the values %+v", while, values)
			}
		}
		return metric(n, "dunlin_coordinator_shared_reads_total") > 0
	}
	if shared {
		await(r.t, upgradePatience, n.host+" to share reads", sharesReads)
	} else if sharesReads() {
		r.t.Errorf("%s: %s shares reads", while, n.host)
	}
}

// checkStored reads what the release has stored through each of some nodes, from all replicas.
func (r *releaseCluster) checkStored(while string, through ...*node) {
	var hinted []string
	for k := range hintedKeys {
		hinted = append(hinted, fmt.Sprintf(`{"k": %d}`, k))
	}
	for _, n := range through {
		where := while + ", through " + n.host
		if r.features != nil {
			r.checkStoredFeatures(where, n)
		}
		r.checkLogged(where, n)
		r.checkSizeLimit(where, n)
		r.checkPause(where, n)
		r.checkSyncedPositions(where, n)
		c := connect(r.t, 4, n)
		r.events.check(r.t, c, where, "all", "kept/0", "kept/1", "kept/2", "kept/3")
		for _, ev := range r.deleted {
			if _, err := c.Event(r.t.Context(), ev.Stream, ev.ID, "all"); httpStatus(err) != http.StatusNotFound {
				r.t.Errorf("%s: the deleted event of %s: %v, want 404", where, ev.Stream, err)
			}
		}
		r.checkValues(where, c, "large", "overwritten", "deleted")
		for statement, want := range releaseResults {
			r.checkRows(where, n, statement, want)
		}
		r.checkRows(where, n, "SELECT JSON k FROM single.hinted", hinted)
		r.checkTTL(where, n)
		r.checkUsers(where, n)
	}
}

// checkWritten reads what the writers wrote. They must have stopped.
func (r *releaseCluster) checkWritten() {
	const where = "after the upgrade"
	c := connect(r.t, 5, r.nodes...)
	r.events.check(r.t, c, where, "all", r.events.names()...)
	for _, err := range r.events.wrong {
		r.t.Error(err)
	}
	for key := range r.values {
		r.checkValues(where, c, key)
	}
	r.checkRows(where, r.nodes[1], "SELECT JSON p, c FROM fleet.log", r.rows)
	events, _ := r.events.counts()
	r.t.Logf("read back: %d events, %d values, %d rows", events, len(r.values), len(r.rows))
}

func (r *releaseCluster) checkValues(where string, c *client.Client, keys ...string) {
	for _, key := range keys {
		r.mu.Lock()
		want := r.values[key]
		r.mu.Unlock()
		got, err := c.Get(r.t.Context(), "b", key, "all")
		switch {
		case want == "" && httpStatus(err) == http.StatusNotFound:
		case err != nil || want == "" || string(got.Data) != want || got.ContentType != "text/csv":
			r.t.Errorf("%s: value %s is %.40q of type %q (%v), want %.40q", where, key, got.Data, got.ContentType, err, want)
		}
	}
}

// checkRows compares a result with the wanted rows, in any order.
func (r *releaseCluster) checkRows(where string, n *node, statement string, want []string) {
	got, err := r.query(n, n.login, wire.All, statement)
	slices.Sort(got)
	want = slices.Sorted(slices.Values(want))
	if err != nil || !slices.Equal(got, want) {
		r.t.Errorf("%s: %s: %d rows (%v), want %d:\n got %.600s\nwant %.600s",
			where, statement, len(got), err, len(want), strings.Join(got, " "), strings.Join(want, " "))
	}
}

func (r *releaseCluster) checkTTL(where string, n *node) {
	var row struct{ Remaining int }
	got, err := r.query(n, n.login, wire.All, "SELECT JSON ttl(note) AS remaining FROM port.ships WHERE name = 'bea'")
	if err == nil {
		err = json.Unmarshal([]byte(strings.Join(got, "")), &row)
	}
	if err != nil || row.Remaining < 80_000 || row.Remaining > 86_400 {
		r.t.Errorf("%s: of a TTL of one day %d s remain (%v)", where, row.Remaining, err)
	}
}

// checkUsers wants each user to have the rights that it was given, and no others.
func (r *releaseCluster) checkUsers(where string, n *node) {
	for _, c := range []struct {
		user, stream string
		want         int
	}{
		{"tugs", "kept/0", http.StatusOK},
		{"tugs", "meanwhile/0", http.StatusForbidden},
		{"dropped", "kept/0", http.StatusUnauthorized},
	} {
		as := &node{host: n.host, login: client.Login{User: c.user, Password: r.secrets[c.user]}}
		_, err := connect(r.t, 6, as).Page(r.t.Context(), c.stream, client.ReadOptions{}, 1, "")
		if httpStatus(err) != c.want {
			r.t.Errorf("%s: %s reads %s: %v, want %d", where, c.user, c.stream, err, c.want)
		}
	}
	clerk := client.Login{User: "clerk", Password: r.secrets["clerk"]}
	if _, err := r.query(n, clerk, wire.Quorum, "SELECT name FROM port.ships"); err != nil {
		r.t.Errorf("%s: clerk reads its keyspace: %v", where, err)
	}
	var refusal *wire.Error
	_, err := r.query(n, clerk, wire.Quorum, "SELECT ship FROM fleet.calls")
	if !errors.As(err, &refusal) || refusal.Code != wire.CodeUnauthorized {
		r.t.Errorf("%s: clerk reads another keyspace: %v, want Unauthorized", where, err)
	}
}

// httpStatus is the status of the response that a client's call ended with; 0: there was none.
func httpStatus(err error) int {
	var problem *client.Problem
	switch {
	case err == nil:
		return http.StatusOK
	case errors.As(err, &problem):
		return problem.Status
	}
	return 0
}
