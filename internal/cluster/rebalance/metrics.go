package rebalance

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/internal/process/metric"
)

type metrics struct {
	ranges, done prometheus.Gauge
	steps        *prometheus.CounterVec
	aborts       prometheus.Counter
	cleaned      prometheus.Counter
}

func newMetrics(reg prometheus.Registerer) *metrics {
	set := metric.MustSet(reg, "dunlin_rebalance_")
	return &metrics{
		ranges:  set.Gauge("ranges", "Ranges that this node must receive in the topology change in progress, counted once for each source."),
		done:    set.Gauge("complete_ranges", "Ranges that this node has fully received in the topology change in progress, counted once for each source."),
		steps:   set.Counters("steps_total", "Phases of topology changes that this node started as rebalance coordinator, by phase.", "phase"),
		aborts:  set.Counter("aborts_total", "Topology changes aborted because a joining node stopped responding."),
		cleaned: set.Counter("removed_ranges_total", "Ranges deleted from this node because it no longer replicates them, counted once for each keyspace."),
	}
}
