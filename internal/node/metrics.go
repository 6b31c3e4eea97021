package node

import (
	"errors"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/coordinator/tablemetrics"
	"github.com/dunlindb/dunlin/internal/consumers/groupstore"
	"github.com/dunlindb/dunlin/internal/diagnose/traffic"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/process/hotspot"
	"github.com/dunlindb/dunlin/internal/process/machine"
	"github.com/dunlindb/dunlin/internal/process/metric"
	"github.com/dunlindb/dunlin/storage"
)

// metrics are the counters of the wiring itself.
type metrics struct {
	jobSteps    *prometheus.CounterVec
	jobFailures *prometheus.CounterVec
	info        *prometheus.GaugeVec
	tables      *tablemetrics.Set
	traffic     *traffic.Meter
	reads       *hotspot.Sampler // of the partitions that clients read through this node
}

// readShards is how many locks the sampled reads are spread over.
const readShards = 8

func newMetrics(reg prometheus.Registerer) *metrics {
	set := metric.MustSet(reg, "dunlin_node_")
	return &metrics{
		reads:       hotspot.New(readShards),
		jobSteps:    set.Counters("job_steps_total", "Successful runs of background jobs, by job.", "job"),
		jobFailures: set.Counters("job_failures_total", "Failed runs of background jobs, by job.", "job"),
		info:        set.Gauges("info", "Always 1. The labels give the node's id, its cluster and its version.", "node", "cluster", "version"),
	}
}

// watch exports what the node is asked for when metrics are read.
func (n *Node) watch() {
	set := metric.MustSet(n.env.Registry, "dunlin_node_")
	set.GaugeFunc("ready", "1 while the node is ready to serve, as /readyz reports, else 0.", func() float64 {
		if len(n.Readiness.Unready()) > 0 {
			return 0
		}
		return 1
	})
	set.GaugeFunc("ranges_without_quorum", "Ranges for which this node cannot reach a quorum of replicas, in at least one keyspace.", func() float64 { return float64(n.peers.RangesWithoutQuorum()) })
	set.Gauge("clock_max_skew_seconds", "The setting clock.max_skew.").Set(n.cfg.Clock.MaxSkew.Seconds())
	set.GaugeFunc("scheduler_latency_p99_seconds", "The 99th percentile of the time that goroutines waited for a processor, in about the last minute. Above a few milliseconds, the node is short of CPU.", new(machine.SchedulerWaits).P99)
	n.env.Registry.MustRegister(clusterCollector{n})
	metric.MustSet(n.env.Registry, "dunlin_cluster_").GaugeFunc("converged_timestamp_seconds",
		"Unix time before which every acknowledged write has reached all replicas, as this node last found; 0 if that is unknown. It stands still while a member is down.",
		n.Reporter.ConvergedUntil)
}

// countDiscards leaves out the table of consumer groups, whose writes are all conditional, and so lose nothing.
func (n *Node) countDiscards(table *schema.TableView, rows int) {
	if table.Keyspace != schema.BuiltinKeyspace || table.Name != groupstore.TableName {
		n.metrics.tables.Table(table.ID).Discard(rows)
	}
}

// newTableMetrics registers the metrics by table, which the coordinator feeds.
func (n *Node) newTableMetrics() *tablemetrics.Set {
	set := tablemetrics.New(n.cfg.MetricsMaxTables, n.View, func(ids []uint32) (map[uint32]uint64, error) {
		stats, _, err := n.figures.tables.Get(func() (storage.Stats, error) { return n.engine.Estimator.Stats(ids) })
		if err != nil {
			return nil, err
		}
		if stats.Tables == nil {
			return nil, errors.New("the disk has held up the first measurement")
		}
		sizes := make(map[uint32]uint64, len(ids))
		for id, t := range stats.Tables {
			sizes[id] = t.Bytes + t.Unflushed
		}
		return sizes, nil
	})
	set.Reads, set.Writes = n.metrics.reads, n.replica.Writes
	n.env.Registry.MustRegister(set)
	return set
}
