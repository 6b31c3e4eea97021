package sim

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/backup"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring"
)

// perform runs operations, which have to succeed, and records them.
func (o *outage) perform(w *workload, ops ...Op) {
	o.t.Helper()
	for _, op := range ops {
		op.Stamped = true
		w.perform(o.t.Context(), o.client, &op)
		if op.Result != OK {
			o.t.Fatalf("%v: %s", op, op.Detail)
		}
	}
}

// someWrites overwrites some keys, deletes one, and appends to some streams.
func someWrites(round int, level string) (ops []Op) {
	for i := range 10 {
		value := fmt.Sprint(round, "-", i)
		ops = append(ops,
			Op{Kind: Put, Key: registerKey(i + round), Value: value, Level: level},
			Op{Kind: Append, Key: streamName(i%3, 0), Value: value, Level: level})
	}
	return append(ops, Op{Kind: Delete, Key: registerKey(round - 1), Level: level})
}

// TestBackupThroughAStaleReplica: the node that the command talks to has missed all writes since
// the last backup, so by its own rows nothing has changed.
func TestBackupThroughAStaleReplica(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		o := newOutage(t, 3, mechanisms{readRepair: true})
		defer o.end()
		b := newBackups(t, o.c, 1)
		defer b.end()
		w := newWorkload(o.c, 1, 0)
		o.awaitAlive()
		o.perform(w, someWrites(1, "all")...)
		b.mustProve(w)

		o.c.Stop(2)
		o.perform(w, someWrites(2, "quorum")...)
		o.c.Start(2)
		o.awaitAlive()
		o.c.Stop(0)
		b.source.only = []int{2}
		if b.mustProve(w).ReusedBytes == 0 {
			t.Error("nothing was reused")
		}
	})
}

// TestBackupSeesChangesToOldRows: nothing here has a timestamp after the first backup's.
func TestBackupSeesChangesToOldRows(t *testing.T) {
	skipIfShort(t)
	inBubble(t, func(t *testing.T) {
		o := newOutage(t, 3, everyday)
		defer o.end()
		b := newBackups(t, o.c, 1)
		defer b.end()
		w := newWorkload(o.c, 1, 0)
		past := time.Now().Add(-time.Hour).UnixMicro()
		o.perform(w, someWrites(1, "quorum")...)
		b.mustProve(w)

		late := Op{Kind: Put, Key: "late", Value: "v", Timestamp: past, Level: "quorum"}
		w.perform(t.Context(), o.client, &late)
		o.perform(w, Op{Kind: Delete, Key: registerKey(5), Level: "quorum"}, Op{Kind: Clear, Key: streamName(1, 0), Level: "quorum"})
		time.Sleep(5 * time.Minute) // the tombstones are purged
		b.mustProve(w)
	})
}

// TestBackupOfTwoDatacenters: a majority of all six replicas is up, but not the two that have
// acknowledged the last writes.
func TestBackupOfTwoDatacenters(t *testing.T) {
	skipIfShort(t)
	inBubble(t, func(t *testing.T) {
		o := newOutageOf(t, 6, everyday)
		o.c.separate(nil)
		o.begin()
		defer o.end()
		o.replicateInBoth()
		o.clean()
		b := newBackups(t, o.c, 2)
		defer b.end()
		w := newWorkload(o.c, 1, 0)

		witnesses, others := []int{0, 2}, []int{1, 3, 4, 5}
		cut, mend := o.c.blocks(append(o.c.between(witnesses, others), o.c.between(others, witnesses)...))
		cut()
		o.perform(w, someWrites(1, "local_quorum")...)
		o.c.Kill(0, true, 0)
		o.c.Kill(2, true, 0)
		mend()
		time.Sleep(30 * time.Second)
		if _, err := b.prove(t.Context(), w); err == nil || !strings.Contains(err.Error(), "in datacenter datacenter1") {
			t.Errorf("without a majority in one datacenter: %v", err)
		}
		if _, err := b.repo.Find(t.Context(), "", nil); err == nil {
			t.Error("the backup can be restored")
		}
		o.c.Start(2)
		b.mustProve(w)
	})
}

// TestBackupWhileNodesComeAndGo: backups succeed in every phase of a join, and when the node that
// the command was given dies in the middle of one.
func TestBackupWhileNodesComeAndGo(t *testing.T) {
	skipIfShort(t)
	inBubble(t, func(t *testing.T) {
		o := newGrowingOf(t, 5, 4, alike)
		defer o.end()
		b := newBackups(t, o.c, 1)
		defer b.end()
		w := newWorkload(o.c, 1, 0)
		for round := range 5 {
			o.perform(w, someWrites(round+1, "quorum")...)
		}
		phases := map[ring.Phase]bool{}
		b.opts.Progress = func(backup.Progress) {
			if c := o.node(1).View().Ring.Change(); c != nil {
				phases[c.Phase] = true
			}
		}
		rows := b.mustProve(w).Summary().Rows
		time.Sleep(time.Minute) // until the writes no longer slow backups down
		o.c.Enter(4)
		for o.members(0) < 5 || o.node(0).View().Ring.Change() != nil {
			if result, err := b.create(t.Context()); err != nil || result.Summary().Rows != rows {
				t.Fatalf("%+v: %v", result, err)
			}
		}
		if !phases[ring.Streaming] || !phases[ring.Flipped] {
			t.Errorf("backups ran only while %v", phases)
		}
		o.perform(w, someWrites(9, "quorum")...)
		b.opts.Rate = 2 << 10
		time.AfterFunc(time.Second, func() { o.c.Kill(0, true, 0) })
		b.mustProve(w)
		if o.node(0) != nil {
			t.Error("the backup was over before the node died")
		}
	})
}

// statements returns a function that runs CQL statements at all replicas, and returns their rows.
func (o *outage) statements() func(statements ...string) []string {
	x := o.c.newCQLClient()
	return func(statements ...string) (rows []string) {
		o.t.Helper()
		for _, statement := range statements {
			found, err := x.insist(statement)
			if err != nil {
				o.t.Fatal(err)
			}
			rows = append(rows, found...)
		}
		return rows
	}
}

// TestBackupOfEveryKindOfChange has partitions of many segments, with static rows, in both orders.
// After each change an incremental backup must restore to what the source shows.
func TestBackupOfEveryKindOfChange(t *testing.T) {
	skipIfShort(t)
	inBubble(t, func(t *testing.T) {
		o := newOutage(t, 3, everyday)
		defer o.end()
		b := newBackups(t, o.c, 1)
		defer b.end()
		source, target := o.statements(), b.target.statements()
		source("CREATE KEYSPACE ks WITH replication = {'class': 'NetworkTopologyStrategy', 'datacenter1': 3}",
			"CREATE TABLE ks.up (p int, c int, s text static, v text, extra set<int>, PRIMARY KEY (p, c))",
			"CREATE TABLE ks.down (p int, c int, s text static, v text, extra set<int>, PRIMARY KEY (p, c)) WITH CLUSTERING ORDER BY (c DESC)")
		both := func(format string, args ...any) {
			statement := fmt.Sprintf(format, args...)
			source(strings.ReplaceAll(statement, "$T", "ks.up"), strings.ReplaceAll(statement, "$T", "ks.down"))
		}
		fill := func(p, from, to int, using string) {
			var batch strings.Builder
			for c := from; c < to; c++ {
				fmt.Fprintf(&batch, "INSERT INTO $T (p, c, s, v, extra) VALUES (%d, %d, 'static', '%040d', {1, %[2]d}) %[4]s; ", p, c, c, using)
			}
			both("BEGIN UNLOGGED BATCH %s APPLY BATCH", batch.String())
		}
		w := newWorkload(o.c, 1, 0)
		retention := 2 * schema.EventsWindow
		for _, step := range []struct {
			name   string
			change func()
		}{
			{"the first rows", func() {
				for p := range 4 {
					fill(p, 0, 60, "")
				}
				fill(0, 60, 90, "USING TTL 600")
				both("UPDATE $T SET s = 'alone' WHERE p = 9")
				o.perform(w, Op{Kind: Append, Key: "s", Value: "old", Time: 2 * retention}, Op{Kind: Append, Key: "s", Value: "new"})
			}},
			{"growth at both ends", func() { fill(1, -100, 0, ""); fill(1, 60, 200, "") }},
			{"an old timestamp", func() { fill(2, 100, 101, "USING TIMESTAMP 5") }},
			{"a static cell", func() { both("UPDATE $T SET s = 'other' WHERE p = 1") }},
			{"a range deletion", func() { both("DELETE FROM $T WHERE p = 1 AND c > 10") }},
			{"only the static row remains", func() { both("DELETE FROM $T WHERE p = 2 AND c >= 0") }},
			{"a partition deletion", func() { both("DELETE FROM $T WHERE p = 3") }},
			{"an element", func() { both("UPDATE $T SET extra = extra - {1} WHERE p = 0 AND c = 7") }},
			{"a column is dropped and added", func() { both("ALTER TABLE $T DROP extra"); both("ALTER TABLE $T ADD extra set<int>") }},
			{"expiry", func() { time.Sleep(10 * time.Minute) }},
			{"retention", func() {
				if err := o.node(0).SetTable(t.Context(), "dunlin.events", schema.Settings{Retention: &retention}); err != nil {
					t.Fatal(err)
				}
				time.Sleep(retirePatience)
			}},
			{"truncation", func() { both("TRUNCATE $T"); fill(5, 0, 3, "") }},
		} {
			step.change()
			result, err := b.create(t.Context())
			if err == nil {
				err = b.restore(result.Manifest)
			}
			if err != nil {
				t.Fatalf("%s: %v", step.name, err)
			}
			const columns = "SELECT p, c, s, v, extra, writetime(v), writetime(s) FROM "
			queries := []string{columns + "ks.up", columns + "ks.down", "SELECT * FROM dunlin.events"}
			want, got := source(queries...), target(queries...)
			if !slices.Equal(got, want) {
				t.Fatalf("%s: %d rows were restored, which differ from the source's %d", step.name, len(got), len(want))
			}
			// A restore leaves out what has expired, so count in the backup too. Static rows are 10 at most.
			if rows := int(result.Summary().Rows); rows > len(want)+10 {
				t.Fatalf("%s: the backup has %d rows, and the source %d", step.name, rows, len(want))
			}
		}
	})
}
