package sim

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/frontend/cql/driver"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/ring"
)

func deleteCounter(partition string) string {
	return fmt.Sprintf("DELETE FROM ks.counts WHERE p = '%s'", partition)
}

// deletionFails wants a deletion of a counter to end with an error of a code.
func (s *cqlStory) deletionFails(node int, level wire.Consistency, statement string, want wire.Code) {
	s.t.Helper()
	_, err := s.cql.do(s.t.Context(), node, level, driver.Query(statement))
	if told, ok := errors.AsType[*wire.Error](err); !ok || told.Code != want {
		s.t.Errorf("%s at %s: %v, want the code %v", statement, level, err, want)
	}
}

// TestCounterDeletionNeedsEveryReplica: a replica that has missed a deletion would add to a deleted shard.
func TestCounterDeletionNeedsEveryReplica(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newCounterStory(t, 3, 3)
		defer s.end()
		for _, partition := range []string{"early", "late"} {
			s.ask(2, wire.All, increment(partition, 1))
		}
		mend := s.cut(2, 0, 1)
		s.deletionFails(0, wire.Quorum, deleteCounter("early"), wire.CodeWriteTimeout)
		time.Sleep(15 * time.Second)
		batch := fmt.Sprintf("BEGIN COUNTER BATCH %s; %s; APPLY BATCH", increment("late", 10), deleteCounter("other"))
		for _, level := range []wire.Consistency{wire.One, wire.Quorum} {
			s.deletionFails(0, level, deleteCounter("late"), wire.CodeUnavailable)
			s.deletionFails(0, level, batch, wire.CodeUnavailable)
		}
		s.ask(2, wire.One, increment("late", 100))
		mend()
		s.run("SELECT n FROM ks.counts")
		s.sumIs("late", "101")

		s.ask(0, wire.One, deleteCounter("early"))
		s.c.Kill(0, true, 0)
		s.ask(2, wire.One, increment("early", 1000))
		s.c.Start(0)
		s.c.awaitReady(s.client)
		s.sumIs("early", "1000")
	})
}

// TestCounterDeletionsIgnoreClocks: increments and deletions take effect in the order of their
// acknowledgements, through nodes whose clocks differ by seconds, and with any timestamp of the driver.
// The slow node is no replica: it would learn the time from the writes that it stores.
func TestCounterDeletionsIgnoreClocks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newCounterStory(t, 3, 2)
		defer s.end()
		s.run("CREATE TABLE ks.cells (p text, c int, shared counter STATIC, n counter, PRIMARY KEY (p, c))")
		s.run("SELECT n FROM ks.cells")
		s.syncClocks()
		const ahead, behind = 0, 2
		s.jump(ahead, 2*time.Second)
		s.jump(behind, -2*time.Second)
		time.Sleep(time.Minute)

		for name, kind := range map[string]struct{ column, deletion string }{
			"row":       {"n", "DELETE FROM ks.cells WHERE p = '%s' AND c = 1"},
			"range":     {"n", "DELETE FROM ks.cells WHERE p = '%s' AND c > 0"},
			"partition": {"n", "DELETE FROM ks.cells WHERE p = '%s'"},
			"column":    {"n", "DELETE n FROM ks.cells WHERE p = '%s' AND c = 1"},
			"static":    {"shared", "DELETE shared FROM ks.cells WHERE p = '%s'"},
			"batch": {"n", `BEGIN COUNTER BATCH UPDATE ks.cells SET n = n + 7 WHERE p = '%[1]s' AND c = 1;
				DELETE FROM ks.cells WHERE p = '%[1]s'; DELETE FROM ks.cells WHERE p = 'other'; APPLY BATCH`},
		} {
			partition := name
			for s.outsider(partition) != behind {
				partition += "+"
			}
			add := fmt.Sprintf("UPDATE ks.cells SET n = n + 1 WHERE p = '%s' AND c = 1", partition)
			if kind.column == "shared" {
				add = fmt.Sprintf("UPDATE ks.cells SET shared = shared + 1 WHERE p = '%s'", partition)
			}
			sum := fmt.Sprintf("SELECT sum(%s) FROM ks.cells WHERE p = '%s'", kind.column, partition)
			remove := fmt.Sprintf(kind.deletion, partition)
			for i, step := range []struct {
				node      int
				statement string
				driver    time.Duration // how far its clock is ahead
				want      string
			}{
				{ahead, add, 0, "1"},
				{behind, remove, -3 * time.Second, "0"},
				{behind, add, 0, "1"},
				{ahead, remove, 4 * time.Second, "0"},
				{behind, add, -3 * time.Second, "1"},
				{behind, add, 0, "2"},
				{behind, remove, 0, "0"},
				{ahead, add, 0, "1"},
			} {
				request := driver.Query(step.statement)
				request.HasTimestamp, request.Timestamp = true, time.Now().Add(step.driver).UnixMicro()
				if _, err := s.cql.do(t.Context(), step.node, wire.One, request); err != nil {
					t.Fatalf("%s, step %d: %v", name, i, err)
				}
				if got := s.ask(1, wire.All, sum); got != step.want {
					t.Errorf("%s, step %d: the counter is %s, want %s", name, i, got, step.want)
				}
			}
		}
	})
}

// TestCounterDeletionNeedsTheOtherDatacenter: its replicas lead increments too.
func TestCounterDeletionNeedsTheOtherDatacenter(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		const nodes = 4
		o := newOutageOf(t, nodes, everyday)
		o.c.separate(nil)
		o.begin()
		defer o.end()
		o.clean()
		s := &cqlStory{o, o.c.newCQLClient()}
		s.run("CREATE KEYSPACE ks WITH replication = {'class': 'NetworkTopologyStrategy', 'datacenter1': 2, 'datacenter2': 2}")
		o.clean()
		s.run("CREATE TABLE ks.counts (p text PRIMARY KEY, n counter)")
		one, other := datacenters(nodes)
		s.run("SELECT n FROM ks.counts")
		s.ask(other[0], wire.All, increment("p", 1))

		cut, mend := o.c.blocks(append(o.c.between(one, other), o.c.between(other, one)...))
		cut()
		time.Sleep(15 * time.Second)
		s.deletionFails(one[0], wire.LocalQuorum, deleteCounter("p"), wire.CodeUnavailable)
		s.ask(other[0], wire.LocalQuorum, increment("p", 10))
		mend()
		s.run("SELECT n FROM ks.counts")
		s.sumIs("p", "11")

		s.ask(one[0], wire.LocalOne, deleteCounter("p"))
		s.ask(other[0], wire.LocalOne, increment("p", 100))
		s.sumIs("p", "100")
	})
}

// TestCounterDeletionWhileReplicasJoin: a cluster with fewer nodes than its replication factor deletes
// on the replicas that it has. A joining replica is needed too, because it leads after the cutover.
func TestCounterDeletionWhileReplicasJoin(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		o := newGrowingOf(t, 3, 2, everyday)
		defer o.end()
		s := &cqlStory{o, o.c.newCQLClient()}
		s.ask(0, wire.One, "CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3}")
		s.ask(0, wire.One, "CREATE TABLE ks.counts (p text PRIMARY KEY, n counter)")
		for _, partition := range []string{"before", "during"} {
			s.ask(0, wire.Quorum, increment(partition, 1))
		}
		s.ask(0, wire.One, deleteCounter("before"))

		o.c.Enter(2)
		o.phase(0, ring.Streaming, time.Minute)
		o.c.Kill(2, false, 0)
		time.Sleep(15 * time.Second)
		s.deletionFails(0, wire.Quorum, deleteCounter("during"), wire.CodeUnavailable)
		o.c.Start(2)
		o.settled(0, 10*time.Minute)
		s.run("SELECT n FROM ks.counts")
		s.ask(2, wire.One, increment("before", 10))
		s.ask(2, wire.One, increment("during", 10))
		s.sumIs("before", "10")
		s.sumIs("during", "11")
	})
}
