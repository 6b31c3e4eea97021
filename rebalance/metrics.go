package rebalance

import (
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
)

type metrics struct {
	ranges, done prometheus.Gauge
	steps        *prometheus.CounterVec
	aborts       prometheus.Counter
	cleaned      prometheus.Counter
}

func newMetrics(reg prometheus.Registerer) *metrics {
	f := promauto.With(reg)
	return &metrics{
		ranges: f.NewGauge(prometheus.GaugeOpts{Name: "dunlin_rebalance_ranges", Help: "Ranges that this node must receive in the topology change in progress, counted once for each source."}),
		done:   f.NewGauge(prometheus.GaugeOpts{Name: "dunlin_rebalance_complete_ranges", Help: "Ranges that this node has fully received in the topology change in progress, counted once for each source."}),
		steps: f.NewCounterVec(prometheus.CounterOpts{Name: "dunlin_rebalance_steps_total",
			Help: "Phases of topology changes that this node started as rebalance coordinator, by phase."}, []string{"phase"}),
		aborts:  f.NewCounter(prometheus.CounterOpts{Name: "dunlin_rebalance_aborts_total", Help: "Topology changes aborted because a joining node stopped responding."}),
		cleaned: f.NewCounter(prometheus.CounterOpts{Name: "dunlin_rebalance_removed_ranges_total", Help: "Ranges deleted from this node because it no longer replicates them, counted once for each keyspace."}),
	}
}
