package node

import (
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"github.com/dunlindb/dunlin/internal/measure/tablemetrics"
	"github.com/dunlindb/dunlin/internal/measure/traffic"
)

// metrics are the counters of the wiring itself.
type metrics struct {
	jobSteps    *prometheus.CounterVec
	jobFailures *prometheus.CounterVec
	info        *prometheus.GaugeVec
	tables      *tablemetrics.Set
	traffic     *traffic.Meter
}

func newMetrics(reg prometheus.Registerer) *metrics {
	with := promauto.With(reg)
	return &metrics{
		jobSteps: with.NewCounterVec(prometheus.CounterOpts{
			Name: "dunlin_node_job_steps_total",
			Help: "Successful runs of background jobs, by job.",
		}, []string{"job"}),
		jobFailures: with.NewCounterVec(prometheus.CounterOpts{
			Name: "dunlin_node_job_failures_total",
			Help: "Failed runs of background jobs, by job.",
		}, []string{"job"}),
		info: with.NewGaugeVec(prometheus.GaugeOpts{
			Name: "dunlin_node_info",
			Help: "Always 1. The labels give the node's id, its cluster and its version.",
		}, []string{"node", "cluster", "version"}),
	}
}

// watch exports what the node is asked for when metrics are read.
func (n *Node) watch() {
	with := promauto.With(n.env.Registry)
	with.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "dunlin_node_ready",
		Help: "1 while the node is ready to serve, as /readyz reports, else 0.",
	}, func() float64 {
		if len(n.Unready()) > 0 {
			return 0
		}
		return 1
	})
	with.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "dunlin_node_ranges_without_quorum",
		Help: "Ranges for which this node cannot reach a quorum of replicas, in at least one keyspace.",
	}, func() float64 { return float64(n.rangesWithoutQuorum()) })
	with.NewGauge(prometheus.GaugeOpts{
		Name: "dunlin_node_clock_max_skew_seconds",
		Help: "The setting clock.max_skew.",
	}).Set(n.cfg.Clock.MaxSkew.Seconds())
	n.env.Registry.MustRegister(clusterCollector{n})
}

// newTableMetrics registers the metrics by table, which the coordinator feeds.
func (n *Node) newTableMetrics() *tablemetrics.Set {
	set := tablemetrics.New(n.cfg.MetricsMaxTables, n.View, func(ids []uint32) (map[uint32]uint64, error) {
		stats, err := n.engine.Stats(ids)
		if err != nil {
			return nil, err
		}
		sizes := make(map[uint32]uint64, len(ids))
		for id, t := range stats.Tables {
			sizes[id] = t.Bytes + t.Unflushed
		}
		return sizes, nil
	})
	n.env.Registry.MustRegister(set)
	return set
}
