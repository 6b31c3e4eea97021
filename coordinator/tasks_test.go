package coordinator

import (
	"testing"

	"github.com/dunlindb/dunlin/internal/process/conc"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

func TestTasksAreNotCountedAsClients(t *testing.T) {
	cl := newCluster(t, 3, 3, nil)
	n := cl.nodes[0]
	c, ctx := n.coordinator, conc.WithTask(t.Context(), "job")
	cl.nodes[2].behave(func(n *node) { n.dead = true })
	// The metrics below tell which of these requests have failed.
	for _, level := range []quorum.Level{quorum.Quorum, quorum.All} {
		w, err := c.NewWrite(ctx, WriteOptions{Level: level})
		if err != nil {
			t.Fatal(err)
		}
		put(t, w, "a", 1, "v")
		_, _ = c.Commit(ctx, w)
		w.Release()
		_, _ = c.Read(ctx, &ReadRequest{Table: c.env.View().Table(kit.Rows.ID), Partition: []byte("a"), Options: ReadOptions{Level: level}})
	}
	_, _ = c.NewWrite(ctx, WriteOptions{Timestamp: 1 << 60})
	if _, err := n.write(t, WriteOptions{Level: quorum.Quorum}, func(w *Write) { put(t, w, "b", 1, "of a client") }); err != nil {
		t.Fatal(err)
	}

	for outcome, want := range map[string]float64{"ok": 2, "failed": 2, "invalid": 1} {
		if got := kit.Metric(t, n.metrics, "dunlin_coordinator_task_requests_total", "job", outcome); got != want {
			t.Errorf("%v requests of the task are %s, want %v", got, outcome, want)
		}
	}
	for name, want := range map[string]float64{
		"dunlin_coordinator_requests_total": 1, "dunlin_coordinator_rows_written_total": 1, "dunlin_table_rows_written_total": 1,
		"dunlin_coordinator_failed_requests_total": 0, "dunlin_coordinator_rows_read_total": 0, "dunlin_table_failed_requests_total": 0,
	} {
		if got := kit.Metric(t, n.metrics, name); got != want {
			t.Errorf("%s is %v, want %v", name, got, want)
		}
	}
}
