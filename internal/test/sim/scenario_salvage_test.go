package sim

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/internal/frontend/admin"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/node"
	"github.com/dunlindb/dunlin/storage"
)

const (
	week           = 7 * 24 * time.Hour
	historyStreams = 20
)

// writeHistory gives each of some streams an event in each of the last weeks.
func (o *outage) writeHistory(weeks int) {
	o.t.Helper()
	for w := range weeks {
		for s := range historyStreams {
			o.must(Op{Kind: Append, Key: fmt.Sprint("old", s), Value: "x", Time: time.Duration(w)*week + time.Second, Level: "all", Stamped: true})
		}
	}
}

// expectHistory reads all of it through a node.
func (o *outage) expectHistory(through, weeks int, level string) {
	o.t.Helper()
	for s := range historyStreams {
		op := Op{Kind: List, Node: through, Key: fmt.Sprint("old", s), Level: level}
		if o.client.read(o.t.Context(), &op); op.Result != OK || len(op.Values) != weeks {
			o.t.Fatalf("%s has %d of %d events: %s", op.Key, len(op.Values), weeks, op.Detail)
		}
	}
}

// sparseRun gives a machine a small run with two events of a stream, of now and of some weeks ago, so
// that its one block spans all windows. It returns the text by which Rot finds that block.
func (o *outage) sparseRun(machine, weeks int, stream string) []byte {
	o.t.Helper()
	// Each restart seals a run. Right after a merge, the next one stays by itself.
	for merged := false; !merged; merged = o.metric(machine, "dunlin_storage_merged_rows_total") > 0 {
		o.must(Op{Kind: Append, Key: "filler", Value: "x", Level: "all", Stamped: true})
		o.restart(machine)
	}
	text := rotValue(1000+machine, 1)[:100]
	for _, ago := range []time.Duration{0, time.Duration(weeks) * week} {
		o.must(Op{Kind: Append, Key: stream, Value: text, Time: ago, Level: "all", Stamped: true})
	}
	o.restart(machine)
	return []byte(text[40:60])
}

// flipIn damages the blocks of a stopped machine that have a text.
func (o *outage) flipIn(machine int, text []byte) {
	o.t.Helper()
	if n, err := o.c.machines[machine].disk.Rot("/data/rows", text, 0); err != nil || n == 0 {
		o.t.Fatalf("%d files of machine %d are damaged, %v", n, machine, err)
	}
}

// flipAndRestart is flipIn for a machine that runs.
func (o *outage) flipAndRestart(machine int, text []byte) {
	o.t.Helper()
	o.c.Stop(machine)
	o.flipIn(machine, text)
	o.c.Start(machine)
	time.Sleep(10 * time.Second)
}

func (o *outage) listAt(through int, stream, level string) Op {
	op := Op{Kind: List, Node: through, Key: stream, Level: level}
	o.client.read(o.t.Context(), &op)
	return op
}

func (o *outage) lostRanges(machine int) (n int) {
	for _, q := range o.node(machine).Healing.Repair().Quarantined {
		if q.Phase == admin.PhaseLost {
			n++
		}
	}
	return n
}

// TestSoleReplicaWaitsForItsOperator: a block of a sparse run is damaged on a single node. The node
// serves all other rows, also after a restart, and drops nothing until the loss is accepted.
func TestSoleReplicaWaitsForItsOperator(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const weeks = 4
		o := newOutage(t, 1, everyday.with(func(c *node.Config) { c.ReplicationFactor = 1 }))
		defer o.end()
		o.writeHistory(weeks)
		o.must(Op{Kind: Append, Key: "new", Value: "in an intact run", Time: time.Minute, Level: "all", Stamped: true})
		o.flipAndRestart(0, o.sparseRun(0, weeks, "new"))
		for range 2 {
			o.listAt(0, "new", "one")
			time.Sleep(2 * time.Minute)
			o.expectHistory(0, weeks, "one")
			if op := o.listAt(0, "new", "one"); op.Result == OK || !strings.Contains(op.Detail, "dunlin repair accept-loss") {
				t.Fatalf("a read of the damaged stream: %v, %s", op.Result, op.Detail)
			}
			if o.lostRanges(0) != 1 || o.metric(0, "dunlin_antientropy_lost_ranges_total") > 0 {
				t.Fatalf("in quarantine: %+v", o.node(0).Healing.Repair().Quarantined)
			}
			o.restart(0)
		}
		if err := o.node(0).Healing.AcceptLoss(t.Context()); err != nil {
			t.Fatal(err)
		}
		o.expectHistory(0, weeks, "one")
		if op := o.listAt(0, "new", "one"); !slices.Equal(op.Values, []string{"in an intact run"}) {
			t.Errorf("the damaged stream has %q: %s", op.Values, op.Detail)
		}
		if len(o.node(0).Healing.Repair().Quarantined) > 0 || o.metric(0, "dunlin_antientropy_lost_ranges_total") != 1 {
			t.Errorf("in quarantine: %+v", o.node(0).Healing.Repair().Quarantined)
		}
	})
}

// TestRepairFollowsTheDamage: with ten times the windows, healing a sparse run takes at most twice the
// rows and bytes.
func TestRepairFollowsTheDamage(t *testing.T) {
	skipIfShort(t)
	work := func(weeks int) (rows, bytes float64) {
		synctest.Test(t, func(t *testing.T) {
			o := newOutage(t, 3, everyday)
			defer o.end()
			o.writeHistory(weeks)
			text := o.sparseRun(0, weeks, "new")
			time.Sleep(10 * time.Minute)                                               // all leaves are hashed
			before := o.rowsRead() - o.metric(0, "dunlin_antientropy_read_rows_total") // a restart resets that
			o.flipAndRestart(0, text)
			o.listAt(0, "new", "all")
			o.awaitWhole(time.Minute, 0)
			rows, bytes = o.rowsRead()-before, o.metric(0, "dunlin_antientropy_sent_bytes_total")
			if n := o.metric(0, "dunlin_antientropy_rebuilt_ranges_total"); n != 1 {
				t.Errorf("%v ranges were rebuilt for one stream", n)
			}
			if op := o.listAt(0, "new", "all"); len(op.Values) != 2 || o.metric(0, "dunlin_antientropy_pulled_rows_total") != 2 {
				t.Errorf("%d events, after %v rows were pulled", len(op.Values), o.metric(0, "dunlin_antientropy_pulled_rows_total"))
			}
		})
		t.Logf("%d weeks: %v rows read, %v bytes sent", weeks, rows, bytes)
		return rows, bytes
	}
	rows, bytes := work(3)
	moreRows, moreBytes := work(30)
	if rows == 0 || bytes == 0 || moreRows > 2*rows || moreBytes > 2*bytes {
		t.Error("the work grows with the windows")
	}
}

// TestSparseDamageOnAllReplicas: each replica has a damaged block that spans all windows, with other events.
func TestSparseDamageOnAllReplicas(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		const weeks = 4
		o := newOutage(t, 3, everyday)
		defer o.end()
		o.writeHistory(weeks)
		var texts [][]byte
		for i := range 3 {
			texts = append(texts, o.sparseRun(i, weeks, fmt.Sprint("new", i)))
		}
		o.c.each(o.c.Stop)
		for i := range 3 {
			o.flipIn(i, texts[i])
		}
		o.begin()
		for i := range 3 {
			o.listAt(i, fmt.Sprint("new", i), "all")
		}
		o.awaitWhole(5*time.Minute, 0, 1, 2)
		o.expectHistory(0, weeks, "all")
		for i := range 3 {
			if op := o.listAt(i, fmt.Sprint("new", i), "all"); len(op.Values) != 2 {
				t.Errorf("%s has %d events: %s", op.Key, len(op.Values), op.Detail)
			}
		}
	})
}

// TestOverlappingDoubt: the replicas have damaged neighbouring packs of one stream, so each doubts rows
// of the others, and none is a witness. They heal all the same. If they have lost the same pack, the
// stream stays unreadable until the operator accepts that.
func TestOverlappingDoubt(t *testing.T) {
	skipIfShort(t)
	for name, events := range map[string]map[int]int{"different": {0: 100, 1: 113, 2: 126}, "same": {0: 100, 1: 100, 2: 100}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				o := newOutage(t, 3, everyday)
				defer o.end()
				o.fillRotten("all", 0, rottenEvents)
				o.damage(events)
				o.begin()
				o.listAt(0, rotten, "all")
				time.Sleep(3 * time.Minute)
				if name == "same" {
					o.acceptLossEverywhere()
				}
				o.awaitWhole(time.Minute, 0, 1, 2)
				lost := rottenEvents - len(o.listAt(0, rotten, "all").Values)
				if lost > 0 != (name == "same") || lost > 20 {
					t.Errorf("%d events are lost", lost)
				}
			})
		})
	}
}

func (o *outage) acceptLossEverywhere() {
	o.t.Helper()
	if n := o.listed(0); n != -1 {
		o.t.Errorf("%d events are served, and nobody has accepted the loss", n)
	}
	for i := range 3 {
		if o.lostRanges(i) != 1 {
			o.t.Errorf("node %d has in quarantine: %+v", i, o.node(i).Healing.Repair().Quarantined)
		}
	}
	for i := range 3 {
		if err := o.node(i).Healing.AcceptLoss(o.t.Context()); err != nil {
			o.t.Fatal(err)
		}
	}
	o.expectRecordedLoss()
}

// quiet leaves out Pebble's routine messages.
type quiet struct{ pebble.Logger }

func (quiet) Infof(string, ...any) {}

// storeGaps replaces the quarantine of a stopped machine.
func (o *outage) storeGaps(machine int, gaps []byte) {
	o.t.Helper()
	image := o.c.machines[machine].disk.Copy()
	meta, err := pebble.Open("/data/meta", &pebble.Options{FS: image, Logger: quiet{pebble.DefaultLogger}})
	if err != nil {
		o.t.Fatal(err)
	}
	if err := errors.Join(meta.Set([]byte("replica/gaps"), gaps, pebble.Sync), meta.Close()); err != nil {
		o.t.Fatal(err)
	}
	o.c.machines[machine].disk.Restore(image)
}

// TestLostRowTombstone: an event was deleted, and the other replicas have purged it already. One has
// the event in an intact run, and its tombstone in a damaged one. The event does not come back.
func TestLostRowTombstone(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		o := newOutage(t, 3, everyday)
		defer o.end()
		run := o.statements()
		run("CREATE KEYSPACE ks WITH replication = {'class': 'NetworkTopologyStrategy', 'datacenter1': 3}",
			"CREATE TABLE ks.t (p int, at timestamp, v text, PRIMARY KEY (p, at)) WITH windows = {'width': '1d'}")
		at := time.Now().UnixMilli()
		for i := range 20 { // so that this run is too large to be merged with small ones
			run(fmt.Sprintf("INSERT INTO ks.t (p, at, v) VALUES (1, %d, '%s')", at+int64(i), rotValue(i, 1)))
		}
		o.restart(2)
		text := rotValue(1000, 1)[:100]
		run(fmt.Sprintf("DELETE FROM ks.t WHERE p = 1 AND at = %d", at+5), fmt.Sprintf("INSERT INTO ks.t (p, at, v) VALUES (2, %d, '%s')", at, text))
		o.restart(2)
		o.c.Stop(2)
		image := o.c.machines[2].disk.Copy()
		o.c.Start(2)
		for began := time.Now(); o.metric(0, "dunlin_replica_purged_keys_total") == 0 || o.metric(1, "dunlin_replica_purged_keys_total") == 0; time.Sleep(time.Minute) {
			if time.Since(began) > time.Hour {
				t.Fatal("the tombstone is not purged")
			}
		}
		o.c.Stop(2)
		now := o.c.machines[2].disk.Copy() // its rows are as they were, and what it knows is not
		forgetCheckpoint(t, now)
		if err := now.RemoveAll("/data/rows"); err != nil {
			t.Fatal(err)
		}
		if ok, err := vfs.Clone(image, now, "/data/rows", "/data/rows"); err != nil || !ok {
			t.Fatal(ok, err)
		}
		o.c.machines[2].disk.Restore(now)
		o.flipIn(2, []byte(text[40:60]))
		o.c.Start(2)
		o.awaitWhole(10*time.Minute, 2)
		if rows := run("SELECT at FROM ks.t"); len(rows) != 20 {
			t.Errorf("%d rows, of 19 and one of another partition", len(rows))
		}
		if pulled := o.metric(2, "dunlin_antientropy_pulled_rows_total"); pulled != 1 {
			t.Errorf("%v rows were pulled, and the damaged block had one", pulled)
		}
	})
}

// TestGapsOfRelease03: the quarantine that release 0.3 has stored, with one span over all windows, heals
// from each of its stages.
func TestGapsOfRelease03(t *testing.T) {
	skipIfShort(t)
	for _, stage := range []storage.Stage{storage.Damaged, storage.Dropping} {
		synctest.Test(t, func(t *testing.T) {
			const weeks = 2
			o := newOutage(t, 3, everyday)
			defer o.end()
			o.writeHistory(weeks)
			text := o.sparseRun(0, weeks, "new")
			table := o.node(0).View().TableNamed("dunlin", "events").ID
			stored, err := json.Marshal([]map[string]any{{
				"Lower": record.AppendSpacePrefix(nil, table, record.SpaceWindows), "Upper": record.AppendSpacePrefix(nil, table, record.SpacePaxos),
				"ID": 1, "Stage": stage, "Ranges": []int{1}, "Since": time.Now(), "Reason": "checksum mismatch",
			}})
			if err != nil {
				t.Fatal(err)
			}
			o.c.Stop(0)
			o.storeGaps(0, stored)
			o.flipIn(0, text)
			o.c.Start(0)
			time.Sleep(10 * time.Second)
			o.awaitWhole(time.Minute, 0)
			o.c.Stop(1)
			o.c.Stop(2)
			time.Sleep(10 * time.Second)
			o.expectHistory(0, weeks, "one")
			if op := o.listAt(0, "new", "one"); len(op.Values) != 2 {
				t.Errorf("stage %d: %d events: %s", stage, len(op.Values), op.Detail)
			}
		})
	}
}
