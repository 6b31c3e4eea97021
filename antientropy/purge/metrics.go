package purge

import (
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
)

// metrics are the package's gauges.
type metrics struct {
	horizon prometheus.Gauge
	blocked *prometheus.GaugeVec // by node
	longest prometheus.Gauge
}

func newMetrics(reg prometheus.Registerer) *metrics {
	with := promauto.With(reg)
	return &metrics{
		horizon: with.NewGauge(prometheus.GaugeOpts{
			Name: "dunlin_purge_horizon_seconds", Help: "GC horizon, as a Unix time. Tombstones written and data expired at or before it can be removed.",
		}),
		blocked: with.NewGaugeVec(prometheus.GaugeOpts{
			Name: "dunlin_purge_blocked_seconds", Help: "How long the node in the label has blocked tombstone GC.",
		}, []string{"node"}),
		longest: with.NewGauge(prometheus.GaugeOpts{
			Name: "dunlin_purge_longest_blocked_seconds", Help: "Longest time for which any node has blocked tombstone GC; 0 if none does.",
		}),
	}
}
