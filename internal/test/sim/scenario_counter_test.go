package sim

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/frontend/cql/driver"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/ring/token"
)

func newCounterStory(t *testing.T, nodes, replicas int) *cqlStory {
	s := newCQLStory(t, nodes, replicas, everyday)
	s.run("CREATE TABLE ks.counts (p text PRIMARY KEY, n counter)")
	s.run("SELECT n FROM ks.counts")
	return s
}

func increment(partition string, amount int) string {
	return fmt.Sprintf("UPDATE ks.counts SET n = n + %d WHERE p = '%s'", amount, partition)
}

// sumIs waits until the replicas are equal, and checks what each has of a counter.
func (s *cqlStory) sumIs(partition, want string) {
	s.t.Helper()
	s.drained()
	if !s.equal(5 * time.Minute) {
		s.t.Fatal("the replicas differ")
	}
	for _, node := range s.c.present() {
		if got := s.ask(node, wire.One, fmt.Sprintf("SELECT n FROM ks.counts WHERE p = '%s'", partition)); got != want {
			s.t.Errorf("node %d has %q, want %q", node, got, want)
		}
	}
}

// TestCountersAcrossAPartition: both sides count, and hints, read repair and anti-entropy all
// deliver the same totals.
func TestCountersAcrossAPartition(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newCounterStory(t, 3, 3)
		defer s.end()
		for node := range 3 {
			s.ask(node, wire.All, increment("p", 1))
		}
		mend := s.cut(2, 0, 1)
		s.ask(1, wire.Quorum, increment("p", 10))
		time.Sleep(time.Second)
		s.ask(2, wire.One, increment("p", 100))
		time.Sleep(10 * time.Second)
		mend()
		s.run("SELECT n FROM ks.counts")
		s.sumIs("p", "113")
	})
}

// TestCounterBatchRequests: drivers send batches as a request of their own, not as a statement.
func TestCounterBatchRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newCounterStory(t, 3, 2)
		defer s.end()
		var increments []*wire.Request
		for i := range 60 {
			increments = append(increments, driver.Query(increment(fmt.Sprint(i%30), 1)))
		}
		mixed := []*wire.Request{increments[0], part{"a", "p"}.insert()}
		for want, batches := range map[string][]*wire.Request{
			"<nil>":                   {driver.Batch(wire.BatchCounter, increments...), driver.Batch(wire.BatchUnlogged, increments...), driver.Batch(wire.BatchCounter)},
			"in a logged batch":       {driver.Batch(wire.BatchLogged, increments...)},
			"in a counter batch":      {driver.Batch(wire.BatchCounter, mixed...)},
			"exist in the same batch": {driver.Batch(wire.BatchUnlogged, mixed...)},
		} {
			for _, batch := range batches {
				if _, err := s.cql.do(t.Context(), 0, wire.All, batch); !strings.Contains(fmt.Sprint(err), want) {
					t.Errorf("%v, want %s", err, want)
				}
			}
		}
		if got := s.ask(1, wire.One, "SELECT count(*), min(n), max(n) FROM ks.counts"); got != "30 4 4" {
			t.Errorf("counters, least and greatest: %s", got)
		}
	})
}

// outsider is a machine that is no replica of a partition of ks.counts.
func (s *cqlStory) outsider(partition string) int {
	view := s.node(0).View()
	replicas := view.Ring.Current(view.TableNamed("ks", "counts").Placement, token.Of([]byte(partition)).Range())
	return slices.IndexFunc(s.c.present(), func(machine int) bool {
		member, _ := view.Ring.Index(s.node(machine).Self())
		return !slices.Contains(replicas, member)
	})
}

// TestIncrementWhoseResponseIsLost: the leader has counted it, so nobody else may.
func TestIncrementWhoseResponseIsLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newCounterStory(t, 3, 2)
		defer s.end()
		const partition = "p"
		coordinator := s.outsider(partition)
		s.ask(coordinator, wire.All, increment(partition, 1))
		block, unblock := s.c.blocks(s.c.between([]int{(coordinator + 1) % 3, (coordinator + 2) % 3}, []int{coordinator}))
		block()
		_, err := s.cql.do(t.Context(), coordinator, wire.One, driver.Query(increment(partition, 10)))
		s.timesOut(err, wire.WriteCounter)
		unblock()
		s.c.awaitReady(s.client)
		s.run("SELECT n FROM ks.counts")
		s.sumIs(partition, "11")
	})
}

// TestCounterShardsOverRestarts: a counter grows only when a leader crashes.
func TestCounterShardsOverRestarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newCounterStory(t, 3, 3)
		defer s.end()
		table := s.node(0).View().TableNamed("ks", "counts")
		s.ask(0, wire.All, increment("p", 1))
		for i, stop := range []func(int){s.c.Stop, func(node int) { s.c.Kill(node, true, 0) }} {
			stop(0)
			s.c.Start(0)
			s.c.awaitReady(s.client)
			s.ask(0, wire.One, increment("p", 1))
			if _, cells := s.onDisk(table, 0); cells[table.ColumnNamed("n").ID] != i+1 {
				t.Errorf("after restart %d: shards by column: %v", i, cells)
			}
		}
		s.sumIs("p", "3")
	})
}

func TestCounterChecker(t *testing.T) {
	h := counterHistory{increments: []counterIncrement{
		{result: OK, level: wire.Quorum}, {result: Unknown}, {result: Refused}, {result: OK, level: wire.One},
	}}
	check := func(sum int64, final bool, want string) {
		t.Helper()
		got := ""
		for _, v := range h.judge(sum, final) {
			got += v.Promise
		}
		if got != want {
			t.Errorf("%d: %q, want %q", sum, got, want)
		}
	}
	check(1, false, "")
	check(1+4+64, true, "")
	check(1, true, NothingLost)
	check(4, false, NothingLost)
	check(1+8, false, CountedOnce)
	check(1+16, false, NothingMadeUp)
	check(1+256, false, NothingMadeUp)

	h.deleteAll(Refused, 0)
	check(64, true, NothingLost)
	h.deleteAll(OK, 0)
	check(0, true, "")
	check(4, true, "")
	check(1, true, NothingBack)
	check(64, false, NothingBack)
	h.deleteAll(OK, 4)
	check(4, true, NothingBack)

	h.increments = append(h.increments, counterIncrement{result: OK, level: wire.One})
	check(256, true, "")
	check(0, true, NothingLost)
	h.deleteAll(Unknown, 256)
	check(256, true, "")
	check(0, true, "")
}
