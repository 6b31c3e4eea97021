package purge

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/internal/process/metric"
)

// metrics are the package's gauges.
type metrics struct {
	horizon prometheus.Gauge
	blocked *prometheus.GaugeVec // by node
	longest prometheus.Gauge
}

func newMetrics(reg prometheus.Registerer) *metrics {
	set := metric.MustSet(reg, "dunlin_purge_")
	return &metrics{
		horizon: set.Gauge("horizon_seconds", "GC horizon, as a Unix time. Tombstones written and data expired at or before it can be removed."),
		blocked: set.Gauges("blocked_seconds", "How long the node in the label has blocked tombstone GC.", "node"),
		longest: set.Gauge("longest_blocked_seconds", "Longest time for which any node has blocked tombstone GC; 0 if none does."),
	}
}
