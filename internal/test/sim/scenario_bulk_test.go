package sim

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/frontend/cql/driver"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/node"
)

// batchLimit is the default of limits.cql_row_bytes.
const batchLimit = 16 << 20

// batchShape is a batch of rows of equal size for ks.a.
type batchShape struct {
	kind             wire.BatchKind
	rows, partitions int
}

func (b batchShape) String() string {
	return fmt.Sprintf("kind %d, %d rows, %d partitions", b.kind, b.rows, b.partitions)
}

func (b batchShape) partition(row int) string { return fmt.Sprintf("%v: %d", b, row%b.partitions) }

func (b batchShape) value(row, total int) []byte {
	return bytes.Repeat([]byte{'a' + byte(row%26)}, total/b.rows)
}

// request makes the batch with so many bytes of values.
func (b batchShape) request(total int) *wire.Request {
	var all []*wire.Request
	for row := range b.rows {
		all = append(all, driver.Query(fmt.Sprintf("INSERT INTO ks.a (p, c, v) VALUES ('%s', %d, ?)", b.partition(row), row), b.value(row, total)))
	}
	return driver.Batch(b.kind, all...)
}

// slowDisks makes syncs take time, so that write queues fill as they do on real disks.
func (s *cqlStory) slowDisks() {
	for _, m := range s.c.machines {
		m.disk.Slow(20 * time.Millisecond)
	}
}

// readBack checks every value of a batch through one node.
func (s *cqlStory) readBack(node int, level wire.Consistency, b batchShape, total int) {
	s.t.Helper()
	for row := range b.rows {
		got := s.ask(node, level, fmt.Sprintf("SELECT v FROM ks.a WHERE p = '%s' AND c = %d", b.partition(row), row))
		if got != "'"+string(b.value(row, total))+"'" {
			s.t.Fatalf("%v: row %d has %d bytes through node %d: %.20s", b, row, len(got), node, got)
		}
	}
}

// TestLargestBatches: the largest batch that a coordinator accepts, holders and replicas take too.
func TestLargestBatches(t *testing.T) {
	skipIfShort(t)
	for name, c := range map[string]struct {
		budget int64
		shapes []batchShape
	}{
		"least budget": {64 << 20, []batchShape{
			{wire.BatchLogged, 16, 1}, {wire.BatchLogged, 16, 16}, {wire.BatchLogged, 5, 5},
			{wire.BatchUnlogged, 16, 1}, {wire.BatchUnlogged, 9, 9}, {wire.BatchUnlogged, 400, 200},
		}},
		"default budget": {node.DefaultConfig().Storage.MemoryBudget, []batchShape{{wire.BatchLogged, 400, 400}, {wire.BatchUnlogged, 16, 16}}},
	} {
		for _, b := range c.shapes {
			t.Run(fmt.Sprintf("%s, %v", name, b), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					m := everyday
					m.change = func(cfg *node.Config) { cfg.Storage.MemoryBudget = c.budget }
					s := newCQLStory(t, 3, 3, m)
					defer s.end()
					s.slowDisks()
					_, err := s.cql.do(t.Context(), 0, wire.All, b.request(batchLimit+128<<10))
					if !strings.Contains(fmt.Sprint(err), "limits.cql_row_bytes") {
						t.Errorf("over the limit: %v", err)
					}
					if _, err := s.cql.do(t.Context(), 0, wire.All, b.request(batchLimit)); err != nil {
						t.Fatalf("at the limit: %v", err)
					}
					s.readBack(1, wire.One, b, batchLimit)
				})
			})
		}
	}
}

// TestLargestBatchIsFinished: the coordinator never hears that a batch is logged, and writes
// nothing. The batchlog replicas write all of it at the first attempt, without hints.
func TestLargestBatchIsFinished(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		s := newCQLStory(t, 3, 3, mechanisms{})
		defer s.end()
		s.slowDisks()
		b := batchShape{wire.BatchLogged, 16, 16}
		deafen, mend := s.c.blocks(s.c.between([]int{1, 2}, []int{0}))
		deafen()
		_, err := s.cql.do(t.Context(), 0, wire.Quorum, b.request(batchLimit))
		s.timesOut(err, wire.WriteBatchLog)
		mend()
		s.drained()
		for i := range 3 {
			if failures := s.metric(i, "dunlin_batchlog_finish_failures_total"); failures > 0 {
				t.Errorf("node %d has failed %v times to finish the batch", i, failures)
			}
			if refused := s.metric(i, "dunlin_replica_refused_groups_total", "overloaded"); refused > 0 {
				t.Errorf("node %d has refused %v groups", i, refused)
			}
		}
		s.readBack(1, wire.One, b, batchLimit)
		s.readBack(2, wire.One, b, batchLimit)
	})
}

// TestLargestBatchIsHinted: hints alone bring all of a batch to a replica that was down.
func TestLargestBatchIsHinted(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		s := newCQLStory(t, 3, 3, mechanisms{hints: true})
		defer s.end()
		s.slowDisks()
		s.c.Stop(2)
		time.Sleep(10 * time.Second)
		b := batchShape{wire.BatchUnlogged, 32, 32}
		if _, err := s.cql.do(t.Context(), 0, wire.Quorum, b.request(batchLimit)); err != nil {
			t.Fatal(err)
		}
		s.c.Start(2)
		s.awaitAlive()
		s.drained()
		s.readBack(2, wire.One, b, batchLimit)
	})
}
