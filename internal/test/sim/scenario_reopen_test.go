package sim

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	api "github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/frontend/admin"
	"github.com/dunlindb/dunlin/internal/frontend/cql/driver"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/node"
	"github.com/dunlindb/dunlin/internal/process/hlc"
)

// reopenWithin is how long a healthy cluster may take to move a cutoff back.
const reopenWithin = 40 * time.Second

// reopenStory is a cluster that has run for long enough to retire windows, with the table ks.w.
// Tombstone GC is so slow that only the reopening raises write fences.
type reopenStory struct {
	*cqlStory
	driver int // the machine that moves cutoffs back
}

func newReopenStory(t *testing.T, nodes, replicas int, hints bool) *reopenStory {
	s := &reopenStory{cqlStory: newCQLStory(t, nodes, replicas, mechanisms{hints: hints, antiEntropy: true, change: func(c *node.Config) {
		c.AntiEntropy.PurgeLag = 12 * time.Hour
		c.Storage.Durability = "periodic"
		c.ReplicationFactor = min(nodes, 3)
	}})}
	s.run("CREATE TABLE ks.w (p text, at timestamp, v text, PRIMARY KEY (p, at)) WITH windows = {'width': '1d'}")
	for s.node(s.driver).Self() != s.node(0).View().Ring.Member(0).ID {
		s.driver++
	}
	time.Sleep(5 * time.Minute)
	return s
}

// aged inserts a row whose time is some days before the simulation began.
func aged(partition string, days int, value string) string {
	at := time.Date(2000, 1, 1-days, 12, 0, 0, 0, time.UTC)
	return fmt.Sprintf("INSERT INTO ks.w (p, at, v) VALUES ('%s', %d, '%s')", partition, at.UnixMilli(), value)
}

func (s *reopenStory) try(machine int, level wire.Consistency, statement string) error {
	_, err := s.cql.do(s.t.Context(), machine, level, driver.Query(statement))
	return err
}

// keep sets the retention period in days, and waits until the cutoff has risen if it has to.
func (s *reopenStory) keep(days int) {
	s.t.Helper()
	period := "unlimited"
	if days > 0 {
		period = fmt.Sprint(days, "d")
	}
	if err := s.call(s.driver, http.MethodPut, "/v1/tables/ks.w", api.TableSettings{Retention: period}, nil); err != nil {
		s.t.Fatal(err)
	}
	s.await("the cutoff has risen", 7*time.Minute, func() bool { return s.table().RetiredAt(time.Now()) == s.table().Floor })
}

func (s *reopenStory) table() *schema.TableView { return s.node(s.driver).View().TableNamed("ks", "w") }

func (s *reopenStory) status() admin.Table {
	s.t.Helper()
	status, err := s.node(s.driver).Status()
	for _, t := range status.Tables {
		if t.Name == "ks.w" {
			return t
		}
	}
	s.t.Fatal("the status lacks the table:", err)
	return admin.Table{}
}

func (s *reopenStory) await(what string, patience time.Duration, holds func() bool) {
	s.t.Helper()
	for began := time.Now(); !holds(); time.Sleep(100 * time.Millisecond) {
		if time.Since(began) > patience {
			s.t.Fatalf("after %s it is not true that %s", patience, what)
		}
	}
}

func (s *reopenStory) awaitReopened(patience time.Duration) {
	s.t.Helper()
	began := time.Now()
	s.await("the cutoff has moved back", patience, func() bool { return !s.table().Reopening(time.Now()) })
	s.t.Logf("reopened after %s", time.Since(began))
	time.Sleep(2 * time.Second) // until all coordinators know
}

// refuses checks that a coordinator refuses an old row, and tells the cutoff.
func (s *reopenStory) refuses(machine int) {
	s.t.Helper()
	status := s.status()
	if !status.Reopening || status.Floor == nil {
		s.t.Fatalf("the status is %+v", status)
	}
	err := s.try(machine, wire.One, aged("p", 50, "too early"))
	if err == nil || !strings.Contains(err.Error(), "cutoff is still "+status.Floor.UTC().Format(time.RFC3339)) {
		s.t.Fatalf("an old row got %v", err)
	}
}

// has checks the values of a partition, the oldest first, by a read that asks all replicas.
func (s *reopenStory) has(partition, want string) {
	s.t.Helper()
	if got := strings.Join(s.run("SELECT v FROM ks.w WHERE p = '%s'", partition), " "); got != want {
		s.t.Errorf("partition %s has %q, want %q", partition, got, want)
	}
}

// stores checks how many rows each of some machines has on its own disk.
func (s *reopenStory) stores(rows int, machines ...int) {
	s.t.Helper()
	for _, i := range machines {
		if keys, _ := s.onDisk(s.table(), i); keys != rows {
			s.t.Errorf("machine %d stores %d rows, want %d", i, keys, rows)
		}
	}
}

// TestCutoffMovesBackAndForth: reloaded rows are kept, also in sealed runs, and are removed again by
// the very cutoff that removed the first ones. A truncated table and its undropped copy reopen too.
func TestCutoffMovesBackAndForth(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		s := newReopenStory(t, 3, 3, true)
		defer s.end()
		s.run("CREATE INDEX ON ks.w (v)")
		for _, days := range []int{100, 50, 1} {
			s.run("%s", aged("p", days, "first"))
		}
		s.keep(7)
		s.keep(60)
		s.refuses(1)
		s.awaitReopened(reopenWithin)
		s.has("p", "'first'")
		if err := s.try(1, wire.One, aged("p", 100, "second")); err == nil {
			t.Error("a row past the longer period was accepted")
		}
		s.run("%s", aged("p", 50, "second"))
		s.restart((s.driver + 1) % 3)
		s.stores(2, 0, 1, 2)
		if found := s.run("SELECT p FROM ks.w WHERE v = 'second'"); len(found) != 1 {
			t.Errorf("the index finds %v", found)
		}

		s.keep(7)
		s.keep(0)
		s.awaitReopened(reopenWithin)
		s.stores(1, 0, 1, 2)
		s.run("%s", aged("p", 100, "third"))
		s.has("p", "'third' 'first'")

		s.keep(7)
		s.keep(0)
		s.run("TRUNCATE ks.w")
		s.awaitReopened(reopenWithin)
		s.run("%s", aged("p", 100, "truncated"))
		s.has("p", "'truncated'")
		s.undrop(s.driver, "ks.w", api.UndropOptions{Replace: true})
		s.refuses(s.driver)
		s.awaitReopened(reopenWithin)
		s.has("p", "'first'")
	})
}

// TestCutoffWaitsForAMemberThatIsDown: that member still has old rows, and others hold hints with more
// for it. It misses the rise of the cutoff, and none of those rows comes back.
func TestCutoffWaitsForAMemberThatIsDown(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		s := newReopenStory(t, 3, 3, true)
		defer s.end()
		down := (s.driver + 1) % 3
		s.run("%s", aged("p", 50, "stored"))
		time.Sleep(time.Second)
		s.c.Kill(down, true, 0)
		time.Sleep(10 * time.Second)
		s.ask(s.driver, wire.Quorum, aged("p", 40, "hinted"))
		s.keep(7)
		s.keep(0)
		time.Sleep(time.Minute)
		s.refuses(s.driver)
		if waits := s.status().ReopeningWaitsFor; !strings.Contains(waits, "which is down") {
			t.Errorf("it waits for %q", waits)
		}
		s.c.Start(down)
		s.awaitReopened(2 * time.Minute)
		s.run("%s", aged("p", 30, "reloaded"))
		s.stores(1, 0, 1, 2)
		s.has("p", "'reloaded'")
	})
}

// TestOldWritesStayOutOfReopenedWindows: all members respond to the driver, but a hint cannot be
// delivered for a while. A repair, or a delayed write, arrives after the cutoff has moved back.
func TestOldWritesStayOutOfReopenedWindows(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		s := newReopenStory(t, 3, 3, true)
		defer s.end()
		holder, target := (s.driver+1)%3, (s.driver+2)%3
		s.run("%s", aged("p", 50, "repaired"))
		read := s.c.readForRepair(holder)
		mend := s.cut(holder, target)
		time.Sleep(10 * time.Second)
		s.ask(holder, wire.Quorum, aged("p", 40, "hinted"))
		s.keep(7)
		s.keep(0)
		time.Sleep(2 * reopenWithin)
		mend()
		s.awaitReopened(2 * time.Minute)
		for _, r := range read {
			for i := range r.groups {
				r.groups[i].Version = s.node(holder).View().Version.Number // as a retry or a hint would have it
			}
		}
		s.c.repairLate(target, read)
		time.Sleep(time.Minute)
		if s.metric(target, "dunlin_replica_late_rows_total") == 0 {
			t.Error("the late repair was not refused")
		}
		s.stores(0, 0, 1, 2)
	})
}

// TestOldBatchStaysOutOfReopenedWindows: the holders of a logged batch cannot reach its replica until
// long after the period was lifted. They deliver its recent row, and not its old one.
func TestOldBatchStaysOutOfReopenedWindows(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		s := newReopenStory(t, 4, 1, false)
		defer s.end()
		if s.driver != 0 && s.driver != 3 {
			t.Fatalf("the driver, machine %d, is a holder: choose another seed", s.driver)
		}
		far := s.on(3, "a")
		mendHolders, mendCoordinator := s.cut(3, 1, 2), s.cut(3, 0)
		_, err := s.cql.do(t.Context(), 0, wire.Quorum, driver.Batch(wire.BatchLogged,
			driver.Query(aged(far.partition, 50, "batched")), far.insert(), s.on(0, "a").insert()))
		s.timesOut(err, wire.WriteBatch)
		time.Sleep(30 * time.Second) // until the coordinator has given up
		mendCoordinator()
		time.Sleep(30 * time.Second)
		s.keep(7)
		s.keep(0)
		time.Sleep(2 * reopenWithin)
		if s.node(1).Batches()+s.node(2).Batches() == 0 {
			t.Fatal("the batch is not held")
		}
		mendHolders()
		s.drained()
		s.awaitReopened(2 * time.Minute)
		s.there(true, far)
		s.has(far.partition, "")
	})
}

// TestNoReplicaDropsAReloadedRow: coordinators refuse old rows until every replica is known to keep
// them, although one member is cut off between the two catalog versions, and then all lose power.
func TestNoReplicaDropsAReloadedRow(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		s := newReopenStory(t, 3, 3, false)
		defer s.end()
		other, behind := (s.driver+1)%3, (s.driver+2)%3
		s.run("%s", aged("p", 50, "removed"))
		s.keep(7)
		s.keep(0)
		s.await("replicas keep old rows", reopenWithin, func() bool { return s.table().Floor == 0 })
		mend := s.cut(behind, s.driver, other)
		time.Sleep(30 * time.Second)
		s.refuses(other)
		s.c.each(func(i int) { s.c.Kill(i, true, 0) })
		mend()
		s.begin()
		s.awaitReopened(reopenWithin)

		// The member misses the reloaded row, so only anti-entropy can bring it.
		mend = s.cut(behind, s.driver, other)
		s.ask(other, wire.Quorum, aged("p", 40, "reloaded"))
		time.Sleep(30 * time.Second)
		mend()
		time.Sleep(time.Minute)
		s.stores(1, 0, 1, 2)
		for i := range 3 {
			if dropped := s.metric(i, "dunlin_replica_retired_rows_total"); dropped > 0 {
				t.Errorf("machine %d has dropped %v rows", i, dropped)
			}
		}
	})
}

// TestSoleNodeReopens: its confirmed time is a day behind, yet it does not wait for that. But it
// raises no fence by a clock that has jumped ahead: it could not write once that is corrected.
func TestSoleNodeReopens(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		s := newReopenStory(t, 1, 1, false)
		defer s.end()
		// This spares the simulation the node's first day, in which it confirms no time.
		watched, _ := json.Marshal(hlc.Confirmed{At: time.Now().Add(-hlc.Day), Watched: hlc.Day})
		if err := s.node(0).Replica().Engine().Meta().Set("node/confirmed", watched); err != nil {
			t.Fatal(err)
		}
		s.restart(0)
		time.Sleep(5 * time.Minute)
		retire := func(period time.Duration) {
			if err := s.node(0).SetTable(t.Context(), "ks.w", schema.Settings{Retention: &period}); err != nil || s.table().Floor == 0 {
				t.Fatal("no cutoff:", err)
			}
		}
		retire(7 * hlc.Day)
		s.keep(0)
		s.awaitReopened(reopenWithin)
		s.run("%s", aged("p", 50, "reloaded"))
		s.has("p", "'reloaded'")

		retire(7 * hlc.Day)
		s.jump(0, longOutage)
		time.Sleep(30 * time.Second)
		s.keep(0)
		time.Sleep(2 * reopenWithin)
		if fence := s.node(0).Replica().Fence.At().Time(); fence.After(time.Now().Add(time.Hour)) {
			t.Errorf("the fence is at %s", fence)
		}
	})
}
