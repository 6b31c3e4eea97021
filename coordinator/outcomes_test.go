package coordinator

import (
	"errors"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring/token"
)

// putInTwoTables adds 20 rows to kit.Rows and 20 to kit.Days, alternately, in many partitions.
func putInTwoTables(t *testing.T, w *Write) {
	row := record.Row{Liveness: record.Liveness{Timestamp: int64(w.Timestamp())}}
	for i := range 20 {
		partition := string(rune('a' + i))
		put(t, w, partition, 1, "v")
		_, err := w.Add(w.View().Table(kit.Days.ID), token.Of([]byte(partition)), kit.Days.Key(partition, 1), row.Append(nil))
		if err != nil {
			t.Fatal(err)
		}
	}
}

func TestRequestsAreCountedByOutcomeAndTable(t *testing.T) {
	cl := newCluster(t, 3, 3, nil)
	n := cl.nodes[0]
	expect := func(want float64, name string, labels ...string) {
		t.Helper()
		if got := kit.Metric(t, n.metrics, name, labels...); got != want {
			t.Errorf("%s%q is %v, want %v", name, labels, got, want)
		}
	}
	write := func(level quorum.Level) error {
		result, err := n.write(t, WriteOptions{Level: level}, func(w *Write) { putInTwoTables(t, w) })
		if err != nil {
			return err
		}
		return result.Err()
	}

	if err := write(quorum.All); err != nil {
		t.Fatal(err)
	}
	if _, err := n.read(t, quorum.All, "a"); err != nil {
		t.Fatal(err)
	}
	cl.nodes[2].behave(func(n *node) { n.dead = true })
	if err := write(quorum.All); err == nil {
		t.Fatal("a write at level all succeeded without a replica")
	}
	if _, err := n.read(t, quorum.Three, "a"); err == nil {
		t.Fatal("a read at level three succeeded without a replica")
	}
	if _, err := n.read(t, quorum.Any, "a"); err == nil {
		t.Fatal("a read at level any succeeded")
	}

	expect(1, "dunlin_coordinator_requests_total", "write", "ok")
	expect(1, "dunlin_coordinator_requests_total", "write", "failed")
	expect(1, "dunlin_coordinator_requests_total", "read", "ok")
	expect(1, "dunlin_coordinator_requests_total", "read", "failed")
	expect(1, "dunlin_coordinator_requests_total", "read", "invalid")
	expect(1, "dunlin_coordinator_failed_requests_total", "write", "all", "unavailable")
	expect(1, "dunlin_coordinator_failed_requests_total", "read", "three", "unavailable")
	expect(3, "dunlin_coordinator_failed_requests_total")

	expect(20, "dunlin_table_rows_written_total", "rows")
	expect(20, "dunlin_table_rows_written_total", "days")
	expect(1, "dunlin_table_rows_read_total", "rows")
	expect(0, "dunlin_table_rows_read_total", "days")
	expect(2, "dunlin_table_failed_requests_total", "rows")
	expect(1, "dunlin_table_failed_requests_total", "days")
}

func TestOutcomeOfSkew(t *testing.T) {
	ahead := errors.New("ahead")
	if got := outcomeOf(&SkewedError{Client: true, Err: ahead}); got != "invalid" {
		t.Errorf("a client's clock: %s", got)
	}
	if got := outcomeOf(&SkewedError{Err: ahead}); got != "failed" {
		t.Errorf("the node's clock: %s", got)
	}
}

func TestCountingAllocatesNothing(t *testing.T) {
	n := newCluster(t, 3, 3, nil).nodes[0]
	var write *Write
	_, err := n.write(t, WriteOptions{Level: quorum.All}, func(w *Write) {
		putInTwoTables(t, w)
		write = w
	})
	if err != nil {
		t.Fatal(err)
	}
	statement := t.Context()
	allocations := testing.AllocsPerRun(1000, func() {
		write.observe()
		n.coordinator.observeRead(statement, opRead, quorum.One, kit.Rows.ID, time.Now(), 1, nil)
	})
	if allocations != 0 {
		t.Errorf("counting a write and a read allocates %v times", allocations)
	}
}
