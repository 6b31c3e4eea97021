package sim

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	api "github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/internal/frontend/admin"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/node"
	"github.com/dunlindb/dunlin/internal/test/sim/network"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// tryMerge runs all steps of a merge through a node.
func (o *outage) tryMerge(at int, name string, id uint32) (total api.Merged, _ error) {
	for options := (api.MergeOptions{ID: id}); ; options.After = total.Next {
		step, err := o.mergeStep(at, name, options)
		if err != nil {
			return total, err
		}
		step.Rows += total.Rows
		total = step
		if total.Next == "" {
			return total, nil
		}
	}
}

func (o *outage) merge(name string, id uint32) api.Merged {
	o.t.Helper()
	done, err := o.tryMerge(0, name, id)
	if err != nil {
		o.t.Fatal(err)
	}
	return done
}

func (o *outage) refusesMerge(name string, id uint32, want string) error {
	o.t.Helper()
	_, err := o.tryMerge(0, name, id)
	if err == nil || !strings.Contains(err.Error(), want) {
		o.t.Fatalf("the merge of %s: %v, want %q", name, err, want)
	}
	return err
}

// truncate returns the id of the table that goes offline.
func (s *cqlStory) truncate(keyspace, table string) uint32 {
	s.t.Helper()
	id := s.node(0).View().TableNamed(keyspace, table).ID
	s.warns(0, "TRUNCATE "+keyspace+"."+table, "can be undone")
	return id
}

// shows checks the rows of a query at a level, in any order.
func (s *cqlStory) shows(level wire.Consistency, query string, want ...string) {
	s.t.Helper()
	got := strings.Split(strings.ReplaceAll(s.ask(0, level, query), "'", ""), ", ")
	slices.Sort(got)
	slices.Sort(want)
	if strings.Join(got, ", ") != strings.Join(want, ", ") {
		s.t.Errorf("%s:\n got %q\nwant %q", query, got, want)
	}
}

// collect waits until tombstone GC has dropped a tombstone of ks.b that is newer than all so far.
func (s *cqlStory) collect(machines ...int) {
	s.t.Helper()
	s.run("DELETE FROM ks.b WHERE p = 'witness' AND c = 1")
	for began := time.Now(); ; time.Sleep(30 * time.Second) {
		if keys, _ := s.onDisk(s.node(0).View().TableNamed("ks", "b"), machines...); keys == 0 {
			break
		}
		if time.Since(began) > time.Hour {
			s.t.Fatal("tombstones are not collected")
		}
	}
	time.Sleep(time.Minute) // the other ranges
}

// fillForDeletes writes what deleteEachWay deletes from, and returns the values that it leaves.
func (s *cqlStory) fillForDeletes() (left []string) {
	for _, p := range []string{"row", "cell", "partition", "range", "expired", "static", "conditional", "newer"} {
		for c := 1; c <= 2; c++ {
			s.run("INSERT INTO ks.a (p, c, s, v) VALUES ('%s', %d, 7, '%[1]s%[2]d')", p, c)
		}
	}
	return []string{"row2", "cell2", "range1", "expired2", "static1", "static2", "conditional2", "newer2"}
}

func (s *cqlStory) deleteEachWay() {
	s.run("DELETE FROM ks.a WHERE p = 'row' AND c = 1")
	s.run("DELETE v FROM ks.a WHERE p = 'cell' AND c = 1")
	s.run("DELETE FROM ks.a WHERE p = 'partition'")
	s.run("DELETE FROM ks.a WHERE p = 'range' AND c > 1")
	s.run("INSERT INTO ks.a (p, c, v) VALUES ('expired', 1, 'brief') USING TTL 5")
	s.run("DELETE s FROM ks.a WHERE p = 'static'")
	s.run("INSERT INTO ks.a (p, c, v) VALUES ('conditional', 1, 'brief') IF NOT EXISTS")
	s.run("DELETE FROM ks.a WHERE p = 'conditional' AND c = 1 IF EXISTS")
	s.run("INSERT INTO ks.a (p, c, v) VALUES ('newer', 1, 'newer')")
}

func (s *cqlStory) staysDeleted(level wire.Consistency, left []string) {
	s.t.Helper()
	s.shows(level, "SELECT v FROM ks.a WHERE v > '' ALLOW FILTERING", left...)
	s.shows(level, "SELECT count(s) FROM ks.a WHERE p = 'static'", "0")
	s.shows(level, "SELECT count(s) FROM ks.a WHERE p = 'newer'", "2")
	s.shows(level, "SELECT count(*) FROM ks.a WHERE p IN ('partition', 'row', 'expired')", "2")
}

// TestMergeKeepsDeletesAfterGC: tombstones of every kind outlast the horizon and a join while older
// rows can be merged, also if the copy is forgotten just after a merge. Then they are collected.
func TestMergeKeepsDeletesAfterGC(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		const joiner = 3
		o := newGrowingOf(t, 4, 3, alike)
		defer o.end()
		o.clean()
		s := &cqlStory{o, o.c.newCQLClient()}
		s.run("CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3}")
		s.run("CREATE TABLE ks.a (p text, c int, s int STATIC, v text, PRIMARY KEY (p, c))")
		s.run("CREATE TABLE ks.b (p text, c int, PRIMARY KEY (p, c))")
		left := append(s.fillForDeletes(), "newer")
		id := s.truncate("ks", "a")
		s.deleteEachWay()
		s.collect(0, 1, 2)
		o.c.Enter(joiner)
		o.phase(0, ring.Streaming, time.Minute)
		s.merge("ks.a", 0)
		s.staysDeleted(wire.One, left)
		o.clean()

		s.run("DELETE FROM ks.a WHERE p = 'row' AND c = 2") // a row that was merged
		s.run("INSERT INTO ks.a (p, c) VALUES ('row', 3)")
		s.collect(0, 1, 2, joiner)
		s.merge("ks.a", id)
		left = slices.DeleteFunc(left, func(v string) bool { return v == "row2" })
		s.staysDeleted(wire.All, left)

		const live = 3 * (10 + 6) // rows, and headers with a static value
		table := s.node(0).View().TableNamed("ks", "a")
		s.define(0, schema.Forget(id))
		time.Sleep(time.Until(time.Unix(table.MergingUntil, 0)))
		if keys, _ := s.onDisk(table, 0, 1, 2, joiner); keys <= live {
			t.Error("tombstones are collected while a write of the merge may be on its way")
		}
		s.collect(0, 1, 2, joiner)
		if keys, _ := s.onDisk(table, 0, 1, 2, joiner); keys != live {
			t.Errorf("%d keys are left, want %d and no tombstones", keys, live)
		}
		s.staysDeleted(wire.All, left)
	})
}

// TestMergeAcrossTwoTruncates: deletes count that only the table in between has, and its rows come
// back only when it is merged itself.
func TestMergeAcrossTwoTruncates(t *testing.T) {
	skipIfShort(t)
	for _, replicas := range []int{1, 3} {
		synctest.Test(t, func(t *testing.T) {
			s := newCQLStory(t, 3, replicas, everyday)
			defer s.end()
			s.clean()
			left := s.fillForDeletes()
			first := s.truncate("ks", "a")
			s.deleteEachWay()
			second := s.truncate("ks", "a")
			third := s.truncate("ks", "a")
			s.collect(0, 1, 2)
			if done := s.merge("ks.a", first); !slices.Equal(done.Others, []uint32{third, second}) {
				t.Errorf("the other copies are %v", done.Others)
			}
			s.staysDeleted(wire.One, slices.Concat(left, []string{"newer1"}))
			if done := s.merge("ks.a", 0); done.ID != second {
				t.Errorf("table %d was merged, which is not the newest with rows", done.ID)
			}
			s.staysDeleted(wire.One, slices.Concat(left, []string{"newer"}))
			s.define(0, schema.Forget(second))
			_ = s.refusesMerge("ks.a", first, "had the name in between and is no longer kept")
		})
	}
}

// TestMergeCopiesRowsWhole: with timestamps, TTLs, collections and index entries, but without a
// column that was dropped since. It also undoes an undrop with --replace.
func TestMergeCopiesRowsWhole(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newCQLStory(t, 1, 1, everyday.with(func(c *node.Config) { c.ReplicationFactor = 1 }))
		defer s.end()
		s.run("CREATE TABLE ks.t (p int PRIMARY KEY, v text, tags set<int>, gone text)")
		s.run("CREATE INDEX ON ks.t (v)")
		s.run("INSERT INTO ks.t (p, v, tags, gone) VALUES (1, 'old', {1}, 'secret') USING TIMESTAMP 12345 AND TTL 1000")
		s.run("INSERT INTO ks.t (p, v, tags) VALUES (2, 'old', {1})")
		s.warns(0, "TRUNCATE ks.t", `"--merge"`)
		s.run("ALTER TABLE ks.t DROP gone")
		s.run("ALTER TABLE ks.t ADD gone text")
		s.run("UPDATE ks.t SET tags = tags + {2} WHERE p = 1")
		s.run("UPDATE ks.t SET tags = {3}, v = 'new' WHERE p = 2")
		if _, err := s.node(0).Undo.Undrop(t.Context(), "ks.t", api.UndropOptions{}); err == nil || !strings.Contains(err.Error(), "add --merge") {
			t.Errorf("an undrop over new rows: %v", err)
		}
		time.Sleep(100 * time.Second)
		if done := s.merge("ks.t", 0); done.Rows != 2 || !slices.Equal(done.DroppedColumns, []string{"gone"}) {
			t.Errorf("merged: %+v", done)
		}
		s.shows(wire.One, "SELECT cast(writetime(v) AS text) FROM ks.t WHERE v = 'old'", "12345")
		s.shows(wire.One, "SELECT cast(ttl(v) / 100 AS text) FROM ks.t WHERE p = 1", "8")
		s.shows(wire.One, "SELECT toJson(tags) FROM ks.t WHERE p = 2", "[3]")
		s.shows(wire.One, "SELECT count(*) FROM ks.t WHERE tags CONTAINS 1 AND tags CONTAINS 2 ALLOW FILTERING", "1")
		s.shows(wire.One, "SELECT count(gone) FROM ks.t", "0")

		s.insertRows("ks.a", wire.One, 0, 3)
		s.truncate("ks", "a")
		s.insertRows("ks.a", wire.One, 3, 6)
		replaced := s.undrop(0, "ks.a", api.UndropOptions{Replace: true}).Tables[0].Replaced
		s.run("DELETE FROM ks.a WHERE p = 'p4'")
		if s.merge("ks.a", replaced.ID); !replaced.Mergeable {
			t.Errorf("replaced: %+v", replaced)
		}
		s.counts("ks.a", 5)
	})
}

// TestMergeNeedsEveryCopy: one replica has the only copy of a row and of a tombstone, or a hint has.
func TestMergeNeedsEveryCopy(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		s := newCQLStory(t, 3, 3, mechanisms{})
		defer s.end()
		s.insertRows("ks.a", wire.All, 0, 10)
		mend := s.sever(2, 0, 1)
		time.Sleep(30 * time.Second)
		for i := range 5 {
			s.ask(2, wire.One, fmt.Sprintf("DELETE FROM ks.a WHERE p = 'p%d'", i))
			s.ask(2, wire.One, fmt.Sprintf("INSERT INTO ks.a (p, c) VALUES ('only', %d)", i))
		}
		s.ask(2, wire.One, "INSERT INTO ks.a (p, c) VALUES ('only', 5)")
		s.truncate("ks", "a")
		if err := s.refusesMerge("ks.a", 0, s.node(2).Self().String()+" does not respond"); statusOfProblem(err) != http.StatusServiceUnavailable {
			t.Errorf("%v is not temporary", err)
		}
		mend()
		time.Sleep(time.Minute)
		s.merge("ks.a", 0)
		if keys, _ := s.onDisk(s.node(0).View().TableNamed("ks", "a"), 0, 1, 2); keys != 3*11 {
			t.Errorf("the replicas have %d keys, want 11 each", keys)
		}
	})
	synctest.Test(t, func(t *testing.T) {
		s := newCQLStory(t, 3, 1, everyday)
		defer s.end()
		s.clean()
		hinted := s.on(2, "a")
		mend := s.sever(1, 2)
		time.Sleep(30 * time.Second)
		s.ask(1, wire.Any, fmt.Sprintf("INSERT INTO ks.a (p, c) VALUES ('%s', 1)", hinted.partition))
		s.truncate("ks", "a")
		_ = s.refusesMerge("ks.a", 0, s.node(1).Self().String()+" has not")
		mend()
		time.Sleep(time.Minute)
		s.merge("ks.a", 0)
		s.counts("ks.a", 1)
	})
}

// TestMergeOfEvents: events keep their ingest times, and TestConsumersGetEventsThatReturn has cursors
// go back for them. Deleted streams stay deleted, and an erasure does not wait for the undo window.
func TestMergeOfEvents(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		s := newCQLStory(t, 3, 3, everyday)
		defer s.end()
		s.clean()
		n := s.node(0)
		add := func(streams ...string) {
			for _, stream := range streams {
				s.run("INSERT INTO dunlin.events (stream, id, data) VALUES ('%s', now(), '1')", stream)
			}
		}
		tail := coordinator.ChangesRequest{Ranges: token.AllRanges(), MaxRows: 100}
		receives := func(want int) {
			t.Helper()
			time.Sleep(15 * time.Second)
			tail.Table = n.View().Builtin(schema.EventsTable)
			page, err := n.Coordinator().Changes(t.Context(), &tail)
			if err != nil || len(page.Rows) != want {
				t.Fatalf("want %d events: %+v, %v", want, page, err)
			}
			tail.After = page.Mark
		}
		add("history", "history", "cql", "trimmed")
		s.fillRotten("all", 0, 3)
		time.Sleep(2 * time.Minute)
		receives(7)
		add("unread")
		s.truncate("dunlin", "events")
		add("since")
		receives(1)

		s.run("DELETE FROM dunlin.events WHERE stream = 'cql'")
		s.client.do(t.Context(), request{method: http.MethodDelete, path: "/v1/streams/trimmed", query: url.Values{"before": {time.Now().UTC().Format(time.RFC3339)}}})
		a := s.client.do(t.Context(), request{method: http.MethodDelete, path: "/v1/streams/" + rotten})
		var deleted struct{ Timestamp int64 }
		if err := json.Unmarshal(a.body, &deleted); err != nil || deleted.Timestamp == 0 {
			t.Fatalf("delete: %s, %v", a.detail(), err)
		}
		secrets := [][]byte{[]byte(rotValue(0, 1)[200:212])}
		s.awaitErased(deleted.Timestamp, secrets)
		s.collect(0, 1, 2)
		receives(0)
		s.merge("dunlin.events", 0)
		receives(0)
		s.shows(wire.One, "SELECT stream FROM dunlin.events", "history", "history", "unread", "since")
		s.awaitErased(deleted.Timestamp, secrets)
		tail.After = 0
		receives(4)
		listed := string(s.client.do(t.Context(), request{method: http.MethodGet, path: "/v1/streams", query: url.Values{"r": {"one"}}}).body)
		if !strings.Contains(listed, "history") || strings.Contains(listed, rotten) {
			t.Errorf("the streams are %s", listed)
		}
	})
}

// TestMergeAndRetention: windows that the successor has dropped have lost their tombstones, so they
// stay empty after the cutoff has moved back.
func TestMergeAndRetention(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		s := newReopenStory(t, 3, 3, true)
		defer s.end()
		s.run("%s", aged("p", 50, "deleted"))
		s.run("%s", aged("p", 1, "recent"))
		s.truncate("ks", "w")
		s.run("DELETE FROM ks.w WHERE p = 'p' AND at = %d", time.Date(2000, 1, 1-50, 12, 0, 0, 0, time.UTC).UnixMilli())
		s.keep(10)
		for range 2 {
			if done := s.merge("ks.w", 0); done.Rows != 1 || done.PastRetention != 1 || done.Cutoff.IsZero() {
				t.Errorf("merged: %+v", done)
			}
			s.has("p", "'recent'")
			s.keep(100)
			s.awaitReopened(reopenWithin)
		}
	})
}

// TestLongMerge takes several steps. It outlives the undo window, goes on through another node,
// and fails if its target is truncated meanwhile.
func TestLongMerge(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		const written = 40
		s := newCQLStory(t, 3, 3, everyday.with(func(c *node.Config) { c.UndoWindow = time.Minute }))
		defer s.end()
		s.clean()
		for i := range written {
			s.run("INSERT INTO ks.a (p, c, v) VALUES ('p%d', %d, '%s')", i/8, i, strings.Repeat("x", 150_000))
		}
		id := s.truncate("ks", "a")
		far := &network.Profile{MinDelay: 150 * time.Millisecond}
		for _, l := range append(s.c.between([]int{0, 1}, []int{2}), s.c.between([]int{2}, []int{0, 1})...) {
			s.c.net.SetProfile(l[0], l[1], far)
		}
		first, err := s.node(0).Undo.MergeStep(t.Context(), "ks.a", api.MergeOptions{})
		if err != nil || first.Next == "" {
			t.Fatalf("the first step: %+v, %v", first, err)
		}
		time.Sleep(3 * time.Minute)
		rows := first.Rows
		for step, at := first, 1; step.Next != ""; at++ {
			if step, err = s.node(at%3).Undo.MergeStep(t.Context(), "ks.a", api.MergeOptions{After: step.Next}); err != nil {
				t.Fatal(err)
			}
			rows += step.Rows
		}
		if s.counts("ks.a", written); rows != written {
			t.Errorf("%d rows are reported", rows)
		}
		s.truncate("ks", "a")
		if _, err := s.node(0).Undo.MergeStep(t.Context(), "ks.a", api.MergeOptions{After: first.Next}); err == nil || !strings.Contains(err.Error(), "during the merge") {
			t.Errorf("a step into a table that was truncated: %v", err)
		}
		if _, err := s.node(0).Undo.MergeStep(t.Context(), "ks.a", api.MergeOptions{ID: id, After: "x"}); !errors.Is(err, admin.ErrMergeCursor) {
			t.Errorf("a step after no cursor: %v", err)
		}
	})
}
