package index

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/internal/process/metric"
)

type metrics struct {
	written, missed, removed prometheus.Counter // entries
	indexed, unbuilt, wide   prometheus.Counter // scans
	building                 prometheus.Gauge
}

func newMetrics(r prometheus.Registerer) (*metrics, error) {
	set := metric.NewSet(r, "dunlin_replica_")
	entries := set.Counters("index_entries_total",
		"Entries of secondary indexes that were written, including duplicates; that a query followed to no matching row (missed); and that were removed as stale.", "event")
	scans := set.Counters("index_scans_total",
		"Scans for an indexed condition on this replica, by source: the index, or the table because the index is unbuilt or the range too wide.", "source")
	m := &metrics{
		written: entries.WithLabelValues("written"), missed: entries.WithLabelValues("missed"), removed: entries.WithLabelValues("removed"),
		indexed: scans.WithLabelValues("index"), unbuilt: scans.WithLabelValues("table_unbuilt"), wide: scans.WithLabelValues("table_wide"),
		building: set.Gauge("indexes_building", "Secondary indexes that this replica has yet to build. Their queries are correct, but scan the table."),
	}
	return m, set.Err()
}
