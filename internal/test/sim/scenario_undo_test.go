package sim

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	api "github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/internal/frontend/cql/driver"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/node"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

func (s *cqlStory) insertRows(table string, level wire.Consistency, from, to int) {
	s.t.Helper()
	for i := from; i < to; i++ {
		s.ask(0, level, fmt.Sprintf("INSERT INTO %s (p, c) VALUES ('p%d', 1)", table, i))
	}
}

func (s *cqlStory) counts(table string, want int) {
	s.t.Helper()
	if got := s.ask(0, wire.All, "SELECT count(*) FROM "+table); got != fmt.Sprint(want) {
		s.t.Errorf("%s has %s rows, want %d", table, got, want)
	}
}

// warns has a statement succeed through a node, with a warning.
func (s *cqlStory) warns(at int, statement, want string) {
	s.t.Helper()
	socket, err := s.cql.host.Dial(s.t.Context(), fmt.Sprint(s.c.machines[at].address, ":", cqlPort))
	if err != nil {
		s.t.Fatal(err)
	}
	conn, err := driver.Connect(s.t.Context(), socket, driver.Options{})
	if err != nil {
		s.t.Fatal(err)
	}
	defer conn.Close()
	answer, err := conn.Do(s.t.Context(), driver.Query(statement))
	if err != nil || !strings.Contains(strings.Join(answer.Warnings, "\n"), want) {
		s.t.Fatalf("%s: warnings %q, want %q: %v", statement, answer.Warnings, want, err)
	}
}

func (o *outage) undrop(at int, name string, options api.UndropOptions) api.Undropped {
	o.t.Helper()
	done, err := o.tryUndrop(at, name, options)
	if err != nil {
		o.t.Fatal(err)
	}
	return done
}

// kept checks which tables are offline, the newest first.
func (o *outage) kept(want ...string) {
	o.t.Helper()
	list, err := o.node(0).Undo.OfflineTables(o.t.Context())
	var got []string
	for _, t := range list.Tables {
		got = append(got, t.Table)
	}
	if err != nil || fmt.Sprint(got) != fmt.Sprint(want) {
		o.t.Fatalf("offline are %v, want %v: %v", got, want, err)
	}
}

// TestUndropAfterMoves: a replica misses writes and deletes, and the keyspace is dropped. While it
// is offline its name is taken, a node joins, one is lost and removed, and tombstones are collected.
// It comes back whole on every replica, and without what was deleted.
func TestUndropAfterMoves(t *testing.T) {
	skipIfShort(t)
	for name, hints := range map[string]bool{"hints": true, "anti-entropy": false} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				const lost, down, joiner = 2, 3, 4
				m := alike
				m.hints = hints
				o := newGrowingOf(t, 5, 4, m)
				defer o.end()
				o.clean()
				s := &cqlStory{o, o.c.newCQLClient()}
				s.run("CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3}")
				s.run("CREATE TABLE ks.a (p text, c int, PRIMARY KEY (p, c))")
				s.insertRows("ks.a", wire.All, 0, 40)
				o.c.Kill(down, true, 0)
				time.Sleep(10 * time.Second)
				s.insertRows("ks.a", wire.Quorum, 40, 80)
				for i := range 20 {
					s.ask(0, wire.Quorum, fmt.Sprintf("DELETE FROM ks.a WHERE p = 'p%d'", i))
				}
				table := o.node(0).View().TableNamed("ks", "a")
				s.warns(0, "DROP KEYSPACE ks", `can be undone for 24 hours with "dunlin table undrop ks"`)
				s.ask(0, wire.One, "CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}")
				s.ask(0, wire.One, "CREATE TABLE ks.a (other int PRIMARY KEY)")
				s.ask(0, wire.One, "ALTER KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 2}")
				o.c.Start(down)
				time.Sleep(time.Minute)
				o.clean()
				o.c.Enter(joiner)
				o.phase(0, ring.Streaming, time.Minute)
				o.clean()
				id := o.node(lost).Self()
				o.c.Kill(lost, true, 0)
				o.c.Absent(lost)
				time.Sleep(time.Minute)
				if err := o.command(func(ctx context.Context) error { return remove(ctx, o.node(0), id) }); err != nil {
					t.Fatal(err)
				}
				o.clean()
				time.Sleep(15 * time.Minute)
				if keys, _ := o.onDisk(table, 0, 1, down, joiner); keys != 3*60 {
					t.Errorf("the offline table has %d keys, want three of each row and no tombstone", keys)
				}
				o.undrop(1, "ks", api.UndropOptions{As: "old"})
				s.counts("old.a", 60)
				s.counts("ks.a", 0)
				o.kept()
			})
		})
	}
}

// TestDropKeyspaceWhileItsRowsMove to more replicas: the move ends, and the undrop finds them there.
func TestDropKeyspaceWhileItsRowsMove(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		s := newCQLStory(t, 3, 1, everyday)
		defer s.end()
		s.clean()
		s.insertRows("ks.a", wire.All, 0, 30)
		table := s.node(0).View().TableNamed("ks", "a")
		s.c.Stop(2) // holds the move back
		s.define(0, schema.AlterKeyspace("ks", schema.KeyspaceSettings{Replication: new(simply(3))}))
		s.warns(0, "DROP KEYSPACE ks", "can be undone")
		if s.node(0).View().Ring.Change() == nil {
			t.Fatal("the move was over")
		}
		s.c.Start(2)
		time.Sleep(time.Minute)
		s.clean()
		s.undrop(2, "ks", api.UndropOptions{})
		s.counts("ks.a", 30)
		s.counts("ks.b", 0)
		if keys, _ := s.onDisk(table, 0, 1, 2); keys != 3*30 {
			t.Errorf("%d keys", keys)
		}
	})
}

// TestUndropAfterTruncate loses no row: neither one that a coordinator takes which has not heard
// of the TRUNCATE, nor one that was written since.
func TestUndropAfterTruncate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newCQLStory(t, 3, 3, mechanisms{antiEntropy: true, readRepair: true}) // a hint would deliver the write that fails
		defer s.end()
		s.clean()
		s.insertRows("ks.a", wire.All, 0, 5)
		c := s.node(1).Coordinator()
		stale, err := c.NewWrite(t.Context(), coordinator.WriteOptions{Level: quorum.Quorum})
		if err != nil {
			t.Fatal(err)
		}
		defer stale.Release()
		old := stale.View().TableNamed("ks", "a")
		s.warns(0, "TRUNCATE ks.a", `run "dunlin table forget ks.a"`)
		s.warns(0, "TRUNCATE ks.a", "can be undone") // as a driver's retry would

		head := record.Head{Deletion: rows.Deletion(stale)}
		tok := token.Of([]byte("p0"))
		if _, err := stale.Add(old, tok, old.Shape.AppendHeadKey(nil, tok, []byte("p0")), head.Append(nil)); err != nil {
			t.Fatal(err)
		}
		if result, err := c.Commit(t.Context(), stale); err == nil && result.Err() == nil {
			t.Error("the truncated table has acknowledged a write")
		}
		if _, err := c.Scan(t.Context(), &coordinator.ScanRequest{Table: old, First: token.Min, Last: token.Max}); !errors.As(err, new(*quorum.UnknownTableError)) {
			t.Errorf("a scan of the truncated table: %v", err)
		}

		s.insertRows("ks.a", wire.Quorum, 10, 12)
		if _, err := s.tryUndrop(2, "ks.a", api.UndropOptions{}); err == nil || !strings.Contains(err.Error(), "has rows") {
			t.Fatalf("an undrop over new rows: %v", err)
		}
		replaced := s.undrop(2, "ks.a", api.UndropOptions{Replace: true}).Tables[0].Replaced
		if replaced == nil || replaced.Empty || replaced.Until.IsZero() {
			t.Fatalf("replaced: %+v", replaced)
		}
		s.undrop(1, "ks.a", api.UndropOptions{ID: replaced.ID, As: "ks.since"})
		s.counts("ks.a", 5)
		s.counts("ks.since", 2)
	})
}

// TestFollowersOutliveUndrop, also one that is in the middle of a slice.
func TestFollowersOutliveUndrop(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		s := newCQLStory(t, 3, 3, everyday)
		defer s.end()
		s.clean()
		n := s.node(0)
		q := coordinator.ChangesRequest{Ranges: token.AllRanges(), After: n.Coordinator().Clock(), MaxRows: 1}
		next := func(rows int) *coordinator.ChangesPage {
			t.Helper()
			time.Sleep(10 * time.Second)
			q.Table = n.View().Builtin(schema.EventsTable)
			page, err := n.Coordinator().Changes(t.Context(), &q)
			if err != nil || len(page.Rows) != rows {
				t.Fatalf("want %d rows: %+v, %v", rows, page, err)
			}
			return page
		}
		s.write()
		half := next(1)
		q.To, q.From, q.MaxRows = half.Mark, half.Next, 100
		s.warns(1, "TRUNCATE dunlin.events", "can be undone")
		next(0)
		s.undrop(1, "dunlin.events", api.UndropOptions{})
		next(outageStreams - 1)
		s.warns(1, "TRUNCATE dunlin.events", "can be undone")
		s.undrop(1, "dunlin.events", api.UndropOptions{As: "dunlin.old"})
		next(0)
	})
}

// TestUndoWindowRestsOnNoOneClock: neither a slow clock at the DROP nor a fast one afterwards
// shortens it. When it ends, the rows go.
func TestUndoWindowRestsOnNoOneClock(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		s := newCQLStory(t, 3, 3, everyday.with(func(c *node.Config) { c.UndoWindow = 20 * time.Minute }))
		defer s.end()
		s.insertRows("ks.a", wire.All, 0, 5)
		table := s.node(0).View().TableNamed("ks", "a")
		// A running node does not believe a jump. One that starts without peers has no choice.
		misled := func(by time.Duration) {
			mend := s.sever(1, 0, 2)
			s.c.Kill(1, false, 0)
			s.jump(1, by)
			s.c.Start(1)
			time.Sleep(30 * time.Second)
			mend()
			time.Sleep(time.Minute)
		}
		time.Sleep(5 * time.Minute) // nodes that have just started trust no clock
		misled(-48 * time.Hour)
		s.warns(1, "DROP TABLE ks.a", "can be undone for 20m")
		dropped := time.Now()
		time.Sleep(time.Minute)
		s.kept("ks.a")
		misled(96 * time.Hour)
		time.Sleep(7 * time.Minute)
		misled(-48 * time.Hour)
		s.restart(0) // none has watched the whole window
		s.restart(2)
		time.Sleep(time.Until(dropped.Add(19 * time.Minute)))
		s.kept("ks.a")
		time.Sleep(3 * time.Minute)
		s.kept()
		if keys, _ := s.onDisk(table, 0, 1, 2); keys > 0 {
			t.Errorf("%d keys are left", keys)
		}
	})
}

// TestUndoWindowOfASingleNode ends on time, and not by a jump of its clock.
func TestUndoWindowOfASingleNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newCQLStory(t, 1, 1, everyday.with(func(c *node.Config) {
			c.ReplicationFactor = 1
			c.UndoWindow = time.Minute
		}))
		defer s.end()
		s.warns(0, "DROP TABLE ks.a", "can be undone for 1m")
		s.jump(0, time.Hour)
		time.Sleep(55 * time.Second)
		s.kept("ks.a")
		time.Sleep(10 * time.Second)
		s.kept()
	})
}

// awaitErased waits until a stream is reported as erased, and checks that no file has its events.
func (s *cqlStory) awaitErased(at int64, secrets [][]byte) {
	s.t.Helper()
	for began := time.Now(); ; time.Sleep(5 * time.Second) {
		gone, why := s.erased(1, at)
		if gone {
			break
		}
		if time.Since(began) > time.Hour {
			s.t.Fatal(why)
		}
	}
	for i := range 3 {
		if files := s.filesWith(i, secrets); len(files) > 0 {
			s.t.Errorf("machine %d has events in %v", i, files)
		}
	}
}

// TestEraseCoversTruncatedEvents: those that can be undropped, and those that were forgotten.
func TestEraseCoversTruncatedEvents(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		const events = 20
		s := newCQLStory(t, 3, 3, everyday)
		defer s.end()
		var secrets [][]byte
		for i := range events {
			secrets = append(secrets, []byte(rotValue(i, 1)[200:212]))
		}
		s.write()
		s.fillRotten("all", 0, events/2)
		s.warns(0, "TRUNCATE dunlin.events", "can be undone")
		s.fillRotten("all", events/2, events)
		forgotten := s.node(0).View().Builtin(schema.EventsTable).ID
		s.warns(0, "TRUNCATE dunlin.events", "can be undone")
		s.restart(0)
		if len(s.filesWith(0, secrets[:events/2])) == 0 || len(s.filesWith(0, secrets[events/2:])) == 0 {
			t.Fatal("no file has the events")
		}
		s.define(1, schema.Forget(forgotten))
		a := s.client.do(t.Context(), request{node: 1, method: http.MethodDelete, path: "/v1/streams/" + rotten})
		var deleted struct{ Timestamp int64 }
		if err := json.Unmarshal(a.body, &deleted); err != nil || deleted.Timestamp == 0 {
			t.Fatalf("delete: %s, %v", a.detail(), err)
		}
		s.awaitErased(deleted.Timestamp, secrets)
		s.undrop(0, "dunlin.events", api.UndropOptions{})
		s.counts("dunlin.events", outageStreams)
	})
}

// TestEraseWaitsForRenamedEvents: a copy of dunlin.events under another name is covered once it is
// dropped. While it is online, the stream is not reported as erased.
func TestEraseWaitsForRenamedEvents(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		s := newCQLStory(t, 3, 3, everyday)
		defer s.end()
		var secrets [][]byte
		for i, name := range []string{"dunlin.dropped", "dunlin.online"} {
			secrets = append(secrets, []byte(rotValue(i, 1)[200:212]))
			s.fillRotten("all", i, i+1)
			s.warns(0, "TRUNCATE dunlin.events", "can be undone")
			s.undrop(0, "dunlin.events", api.UndropOptions{As: name})
		}
		s.warns(0, "DROP TABLE dunlin.dropped", "can be undone")
		a := s.client.do(t.Context(), request{node: 0, method: http.MethodDelete, path: "/v1/streams/" + rotten})
		var deleted struct{ Timestamp int64 }
		if err := json.Unmarshal(a.body, &deleted); err != nil || deleted.Timestamp == 0 {
			t.Fatalf("delete: %s, %v", a.detail(), err)
		}
		time.Sleep(time.Minute)
		if gone, why := s.erased(1, deleted.Timestamp); gone || !strings.Contains(why, "in dunlin.online, a copy") {
			t.Fatalf("with an online copy: %s", why)
		}
		s.ask(0, wire.All, fmt.Sprintf("DELETE FROM dunlin.online WHERE stream = '%s'", rotten))
		s.awaitErased(deleted.Timestamp, secrets)
		s.undrop(0, "dunlin.dropped", api.UndropOptions{})
		s.counts("dunlin.dropped", 0)
	})
}
