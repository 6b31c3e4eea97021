package index

import (
	"errors"

	"github.com/prometheus/client_golang/prometheus"
)

type metrics struct {
	written, missed, removed prometheus.Counter // entries
	indexed, unbuilt, wide   prometheus.Counter // scans
	building                 prometheus.Gauge
}

func newMetrics(r prometheus.Registerer) (*metrics, error) {
	entries := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "dunlin_replica_index_entries_total",
		Help: "Entries of secondary indexes that were written, including duplicates; that a query followed to no matching row (missed); and that were removed as stale.",
	}, []string{"event"})
	scans := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "dunlin_replica_index_scans_total",
		Help: "Scans for an indexed condition on this replica, by source: the index, or the table because the index is unbuilt or the range too wide.",
	}, []string{"source"})
	m := &metrics{
		written: entries.WithLabelValues("written"), missed: entries.WithLabelValues("missed"), removed: entries.WithLabelValues("removed"),
		indexed: scans.WithLabelValues("index"), unbuilt: scans.WithLabelValues("table_unbuilt"), wide: scans.WithLabelValues("table_wide"),
		building: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "dunlin_replica_indexes_building", Help: "Secondary indexes that this replica has yet to build. Their queries are correct, but scan the table.",
		}),
	}
	return m, errors.Join(r.Register(entries), r.Register(scans), r.Register(m.building))
}
