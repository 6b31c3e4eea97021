package sim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/frontend/cql/driver"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/node"
	"github.com/dunlindb/dunlin/ring/token"
)

// cqlStory is a cluster with the tables ks.a and ks.b, and a client of CQL.
type cqlStory struct {
	*outage
	cql cqlClient
}

func newCQLStory(t *testing.T, nodes, replicas int, m mechanisms) *cqlStory {
	o := newOutage(t, nodes, m)
	s := &cqlStory{o, o.c.newCQLClient()}
	s.run("CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': %d}", replicas)
	for _, table := range []string{"a", "b"} {
		s.run("CREATE TABLE ks.%s (p text, c int, s int STATIC, v text, PRIMARY KEY (p, c))", table)
	}
	return s
}

// run has a statement succeed at all replicas, and returns its rows.
func (s *cqlStory) run(format string, args ...any) []string {
	s.t.Helper()
	rows, err := s.cql.insist(fmt.Sprintf(format, args...))
	if err != nil {
		s.t.Error(err)
	}
	return rows
}

// ask has a statement succeed through a node.
func (s *cqlStory) ask(node int, level wire.Consistency, statement string) string {
	s.t.Helper()
	rows, err := s.cql.do(s.t.Context(), node, level, driver.Query(statement))
	if err != nil {
		s.t.Fatalf("%.100s: %v", statement, err)
	}
	return strings.Join(rows, ", ")
}

// part is a row of a batch.
type part struct{ table, partition string }

func (p part) insert() *wire.Request {
	return driver.Query(fmt.Sprintf("INSERT INTO ks.%s (p, c) VALUES ('%s', 1)", p.table, p.partition))
}

// on finds a part that a machine alone is the replica of.
func (s *cqlStory) on(machine int, table string) part {
	n := s.node(machine)
	for i, r := 0, n.View().Ring; ; i++ {
		if name := fmt.Sprint("p", i); r.Member(r.Owner(token.Of([]byte(name)).Range())).ID == n.Self() {
			return part{table, name}
		}
	}
}

// batch sends parts and the event "logged" through the first node. Of four, the second and third
// are its holders: the last one is in its zone.
func (s *cqlStory) batch(parts ...part) error {
	all := []*wire.Request{appendEvent("s", "logged")}
	for _, p := range parts {
		all = append(all, p.insert())
	}
	_, err := s.cql.do(s.t.Context(), 0, wire.Quorum, driver.Batch(wire.BatchLogged, all...))
	return err
}

func (s *cqlStory) timesOut(err error, as wire.WriteType) {
	s.t.Helper()
	if e, ok := errors.AsType[*wire.Error](err); !ok || e.Code != wire.CodeWriteTimeout || e.WriteType != as {
		s.t.Fatalf("%#v, want a timeout of %s", err, as)
	}
}

func (s *cqlStory) there(want bool, parts ...part) {
	s.t.Helper()
	for _, p := range parts {
		if got := len(s.run("SELECT c FROM ks.%s WHERE p = '%s'", p.table, p.partition)) > 0; got != want {
			s.t.Errorf("%v is there: %v", p, got)
		}
	}
}

func (s *cqlStory) drained() {
	s.t.Helper()
	if left := s.c.awaitDrained(time.Minute); left != "" {
		s.t.Error(left)
	}
}

// cut keeps a machine and some others apart.
func (s *cqlStory) cut(machine int, from ...int) (mend func()) {
	cut, mend := s.c.blocks(append(s.c.between([]int{machine}, from), s.c.between(from, []int{machine})...))
	cut()
	return mend
}

// TestHoldersFinishABatch: a replica dies as a batch is written, and then the coordinator and the
// holders. These finish it when the replica is back, but for a table that was truncated meanwhile.
// No hints help.
func TestHoldersFinishABatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newCQLStory(t, 4, 1, mechanisms{antiEntropy: true})
		defer s.end()
		if err := s.batch(s.on(0, "a"), s.on(2, "a")); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		for i, want := range []float64{0, 1, 1, 0} {
			if got := s.metric(i, "dunlin_batchlog_batches_total", "forgotten"); got != want {
				t.Errorf("node %d has forgotten %v batches", i, got)
			}
		}
		written, missed, truncated := s.on(1, "a"), s.on(3, "a"), s.on(3, "b")
		s.c.Kill(3, true, 0)
		s.timesOut(s.batch(written, missed, truncated), wire.WriteBatch)
		s.there(true, written)
		s.c.each(func(i int) { s.c.Kill(i, true, 0) })
		for i := range 3 {
			s.c.Start(i)
		}
		time.Sleep(time.Minute)
		s.run("TRUNCATE ks.b")
		s.c.Kill(0, false, 0)
		s.c.Start(3)
		s.drained()
		s.there(true, written, missed)
		s.there(false, truncated)
	})
}

// TestBatchWhoseLogFails: the coordinator never hears that the holders have a batch, and writes
// nothing. They write all of it, later; its event comes to a follower that is past its first place.
func TestBatchWhoseLogFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newCQLStory(t, 4, 1, mechanisms{antiEntropy: true})
		defer s.end()
		here, far := s.on(0, "a"), s.on(3, "a")
		deafen, mend := s.c.blocks(s.c.between([]int{1, 2, 3}, []int{0}))
		deafen()
		s.timesOut(s.batch(here, far), wire.WriteBatchLog)
		s.c.Kill(3, false, 0)
		mend()
		time.Sleep(time.Minute)
		s.there(false, here)
		f := newFollower(s.c, &Options{})
		f.finish(followPatience)
		s.c.Start(3)
		s.drained()
		s.there(true, here, far)
		time.Sleep(time.Minute)
		f.finish(followPatience)
		if _, came := f.came["logged"]; !came {
			t.Errorf("the event has not come %s", f.fault)
		}
	})
}

// TestFencesWaitForABatch: for many times the lag of fences, the holders reach either of two
// replicas, but never both. Then the half that is missing is taken, and what was deleted of the other
// one stays so. Only then is that deletion purged.
func TestFencesWaitForABatch(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		s := newCQLStory(t, 4, 1, mechanisms{antiEntropy: true})
		defer s.end()
		deleted, missed := s.on(0, "a"), s.on(3, "a")
		s.c.Kill(3, true, 0)
		s.timesOut(s.batch(deleted, missed), wire.WriteBatch)
		s.run("DELETE FROM ks.a WHERE p = '%s' AND c = 1", deleted.partition)
		mend := s.cut(3, 1, 2)
		s.c.Start(3)
		for _, next := range []int{0, 3, 0} {
			time.Sleep(2 * time.Minute)
			mendNext := s.cut(next, 1, 2)
			time.Sleep(30 * time.Second)
			mend()
			mend = mendNext
		}
		s.there(false, missed)
		mend()
		s.drained()
		s.there(true, missed)
		for began := time.Now(); s.node(0).Healing.Horizon(0) < began.Unix(); time.Sleep(10 * time.Second) {
			if time.Since(began) > 20*time.Minute {
				t.Fatal("the horizon stands")
			}
		}
		s.there(false, deleted)
	})
}

// TestHolderLeaves: the only holder of a batch that is half written is taken out of the cluster
// before the batch is due. It stays until it has finished it.
func TestHolderLeaves(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		s := newCQLStory(t, 4, 1, mechanisms{antiEntropy: true, change: func(c *node.Config) {
			c.Zone, c.Timeouts.CQL, c.AntiEntropy.PurgeLag = "z1", time.Minute, 3*time.Minute
		}})
		defer s.end()
		written, missed := s.on(1, "a"), s.on(0, "a")
		s.c.Stop(2)
		s.c.Stop(3)
		s.c.machines[0].disk.Fill(true)
		time.Sleep(10 * time.Second)
		_, _ = s.cql.do(t.Context(), 0, wire.One, driver.Batch(wire.BatchLogged, written.insert(), missed.insert()))
		s.c.machines[0].disk.Fill(false)
		s.begin()
		s.there(true, written)
		s.there(false, missed)
		leaver := s.node(1).Self()
		if err := s.command(func(ctx context.Context) error { return decommission(ctx, s.node(0), leaver) }); err != nil {
			t.Fatal(err)
		}
		s.settled(0, 5*time.Minute)
		s.gone(1)
		s.there(true, written, missed)
	})
}

// TestMutationsAreSeenWhole: a batch in one partition, as large as many groups, sets the static
// row, deletes a row and writes others. One replica's disk is full; later it is
// given hints, slowly. Who reads there sees all of the batch or nothing.
func TestMutationsAreSeenWhole(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newCQLStory(t, 3, 3, mechanisms{hints: true, change: func(c *node.Config) { c.Hints.ReplayRate = 1 << 20 }})
		defer s.end()
		s.run("INSERT INTO ks.a (p, c, s) VALUES ('p', 0, 1)")
		s.c.machines[2].disk.Fill(true)
		time.Sleep(10 * time.Second)
		batch := "BEGIN UNLOGGED BATCH UPDATE ks.a SET s = 2 WHERE p = 'p'; DELETE FROM ks.a WHERE p = 'p' AND c = 0; "
		for c := range 30 {
			batch += fmt.Sprintf("INSERT INTO ks.a (p, c, v) VALUES ('p', %d, '%s'); ", 1+c%25, strings.Repeat("v", 30_000))
		}
		s.ask(0, wire.Quorum, batch+"APPLY BATCH")
		time.AfterFunc(time.Second, func() { s.c.machines[2].disk.Fill(false) })
		var seen []string
		for began := time.Now(); len(seen) < 2 && time.Since(began) < time.Minute; time.Sleep(20 * time.Millisecond) {
			seen = slices.Compact(append(seen, s.ask(2, wire.One, "SELECT s, min(c), count(c) FROM ks.a WHERE p = 'p'")))
		}
		if want := []string{"1 0 1", "2 1 25"}; !slices.Equal(seen, want) {
			t.Errorf("seen %q, want %q", seen, want)
		}
	})
}

// TestDenseMutationsAreSeenWhole: each batch gives all its rows one new value. A reader of one replica finds
// one value in all of them, whether the replica has stored the block whole, decoded it, or got rows.
func TestDenseMutationsAreSeenWhole(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newCQLStory(t, 3, 3, everyday)
		defer s.end()
		s.run("CREATE TABLE ks.series (p int, c timestamp, v int, PRIMARY KEY (p, c)) WITH windows = {'width': '1d'}")
		first := time.Now().Truncate(24 * time.Hour).UnixMilli()
		for partition, rows := range []int{100, 300} {
			ctx, stop := context.WithCancel(t.Context())
			var readers sync.WaitGroup
			for node := range 3 {
				readers.Go(func() {
					query := driver.Query(fmt.Sprintf("SELECT v FROM ks.series WHERE p = %d", partition))
					for ; ctx.Err() == nil; time.Sleep(time.Millisecond) {
						values, err := s.cql.do(t.Context(), node, wire.One, query)
						if count := len(values); err != nil || count%rows != 0 || len(slices.Compact(values)) > 1 {
							t.Errorf("node %d shows %d of %d rows, with the values %.40q: %v", node, count, rows, slices.Compact(values), err)
							return
						}
					}
				})
			}
			for value := range 6 {
				batch := "BEGIN UNLOGGED BATCH "
				for c := range rows {
					batch += fmt.Sprintf("INSERT INTO ks.series (p, c, v) VALUES (%d, %d, %d); ", partition, first+int64(c), value)
				}
				s.ask(value%3, wire.All, batch+"APPLY BATCH")
				if value == 2 { // the next block then overlaps none of this node's open run
					if err := s.node(0).Replica().Engine().Sealed.CloseOpenRun(t.Context()); err != nil {
						t.Error(err)
					}
				}
			}
			stop()
			readers.Wait()
			for node := range 3 {
				got := s.ask(node, wire.One, fmt.Sprintf("SELECT count(v), min(v) FROM ks.series WHERE p = %d", partition))
				if want := fmt.Sprint(rows, " 5"); got != want {
					t.Errorf("node %d has %s, want %s", node, got, want)
				}
			}
		}
		// Only the batches of 100 rows were blocks.
		for node, want := range [][2]float64{{200, 400}, {100, 500}, {100, 500}} {
			if got := [2]float64{s.metric(node, blockRows), s.metric(node, decodedRows)}; got != want {
				t.Errorf("node %d has stored and decoded %v rows of blocks, want %v", node, got, want)
			}
		}
	})
}

// TestHalfBatchesAreFound: the checker of batches sees a part that is missing, a batch that was
// refused, and an event that no follower got.
func TestHalfBatchesAreFound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOutage(t, 3, everyday)
		defer o.end()
		b := newBatcher(o.c, &Options{}, true)
		b.prepare()
		for range 3 {
			b.step(t.Context())
		}
		b.sent[0].parts++
		b.sent[1].result = Refused
		var r Report
		b.finish(&r, newFollower(o.c, &Options{}))
		if !slices.EqualFunc(r.Violations, []string{AllOrNothing, NothingMadeUp, Followed}, func(v Violation, want string) bool { return v.Promise == want }) {
			t.Errorf("found %v", r.Violations)
		}
	})
}

// TestClientsTimestamps: rows, static rows and all kinds of deletions, with timestamps that have
// nothing to do with the time, reach a replica that has missed them, by each mechanism alone. They
// say the same there, and everywhere once the deletions are purged.
func TestClientsTimestamps(t *testing.T) {
	skipIfShort(t)
	for name, m := range map[string]mechanisms{"hints": {hints: true}, "read repair": {readRepair: true}, "anti-entropy": {antiEntropy: true}} {
		synctest.Test(t, func(t *testing.T) {
			s := newCQLStory(t, 3, 3, m)
			defer s.end()
			now := time.Now().UnixMicro()
			stamps := []int64{-1 << 62, -1, 0, 1, now / 2, now + time.Second.Microseconds()}
			write := func(level wire.Consistency, statements string) {
				batch := "BEGIN BATCH "
				for _, at := range stamps {
					batch += strings.NewReplacer("$p", fmt.Sprintf("'%d'", at), "$before", fmt.Sprint(at-1), "$at", fmt.Sprint(at)).Replace(statements)
				}
				s.ask(0, level, batch+"APPLY BATCH")
			}
			check := func(node int, level wire.Consistency) {
				for _, at := range stamps {
					got := s.ask(node, level, fmt.Sprintf("SELECT c, v, s, writetime(s) FROM ks.a WHERE p = '%d'", at))
					if want := fmt.Sprintf("4 null 7 %d, 5 null 7 %[1]d", at); got != want {
						t.Errorf("%s: node %d has %s, want %s", name, node, got, want)
					}
				}
			}
			write(wire.All, `INSERT INTO ks.a (p, c, s) VALUES ($p, 1, 9) USING TIMESTAMP $before; INSERT INTO ks.a (p, c) VALUES ($p, 2) USING TIMESTAMP $at;
				INSERT INTO ks.a (p, c) VALUES ($p, 3) USING TIMESTAMP $at; INSERT INTO ks.a (p, c, v) VALUES ($p, 4, 'v') USING TIMESTAMP $at;`)
			s.c.Stop(2)
			time.Sleep(time.Second)
			write(wire.Quorum, `DELETE FROM ks.a USING TIMESTAMP $before WHERE p = $p; DELETE FROM ks.a USING TIMESTAMP $at WHERE p = $p AND c > 1 AND c < 3;
				DELETE FROM ks.a USING TIMESTAMP $at WHERE p = $p AND c = 3; DELETE v FROM ks.a USING TIMESTAMP $at WHERE p = $p AND c = 4;
				INSERT INTO ks.a (p, c, s) VALUES ($p, 5, 7) USING TIMESTAMP $at;`)
			s.c.Start(2)
			s.awaitAlive()
			if m.readRepair {
				check(0, wire.All)
			}
			time.Sleep(time.Minute)
			check(2, wire.One)
			if !m.antiEntropy {
				return
			}
			time.Sleep(10 * time.Minute)
			for i := range 3 {
				if check(i, wire.One); s.metric(i, "dunlin_replica_purged_keys_total") < float64(5*len(stamps)) {
					t.Errorf("node %d has not purged the head and four rows of each partition", i)
				}
			}
		})
	}
}

// TestFollowedWhileCQLWrites: whatever time a driver believes, its events come to a follower.
func TestFollowedWhileCQLWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOutage(t, 3, everyday)
		defer o.end()
		options := &Options{Think: 300 * time.Millisecond}
		b, f := newBatcher(o.c, options, true), newFollower(o.c, options)
		b.prepare()
		o.must(Op{Kind: Clear, Key: "batched0", Level: "all", Stamped: true}) // it would hide what is stamped in the past
		time.Sleep(5 * time.Second)
		ctx, stop := context.WithTimeout(t.Context(), 30*time.Second)
		defer stop()
		following := f.start(ctx)
		b.start(ctx)()
		following()
		time.Sleep(10 * time.Second)
		f.finish(followPatience)
		var r Report
		if b.finish(&r, f); len(r.Violations) > 0 || r.Batches[OK] < 50 || len(f.marks) < 5 {
			t.Errorf("%v batches, %d marks: %v", r.Batches, len(f.marks), r.Violations)
		}
	})
}
