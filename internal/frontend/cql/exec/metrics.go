package exec

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/internal/frontend/cql/parse"
	"github.com/dunlindb/dunlin/internal/frontend/cql/roles"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/process/metric"
	"github.com/dunlindb/dunlin/ring/token"
)

// kind is what metrics tell statements apart by.
type kind uint8

const (
	kindOther kind = iota
	kindSelect
	kindInsert
	kindUpdate
	kindDelete
	kindBatch
	kindDefinition
	kindRole
	kindPrepare
)

var kindNames = [...]string{"other", "select", "insert", "update", "delete", "batch", "definition", "role", "prepare"}

func kindOf(s parse.Statement) kind {
	switch s.(type) {
	case *parse.Select:
		return kindSelect
	case *parse.Insert:
		return kindInsert
	case *parse.Update:
		return kindUpdate
	case *parse.Delete:
		return kindDelete
	case *parse.Batch:
		return kindBatch
	case *parse.Use, *parse.Describe:
		return kindOther
	}
	if roles.Handles(s) {
		return kindRole
	}
	return kindDefinition
}

type metrics struct {
	seconds            [len(kindNames)]prometheus.Observer
	errors             *prometheus.CounterVec
	ahead, behind      prometheus.Counter
	toReplica, toOther prometheus.Counter
}

func newMetrics(r prometheus.Registerer, prepared *cache) (*metrics, error) {
	set := metric.NewSet(r, "dunlin_cql_")
	skewed := set.Counters("skewed_timestamps_total", "CQL writes whose client timestamp was off by more than clock.max_skew, by direction: ahead (capped) or behind (kept).", "direction")
	routed := set.Counters("routed_total", "Prepared single-partition statements, by whether this node is a replica of the partition. It shows whether drivers are token-aware.", "to")
	m := &metrics{
		errors: set.Counters("statement_errors_total", "CQL statements that failed, by kind of statement and error code.", "kind", "code"),
		ahead:  skewed.WithLabelValues("ahead"), behind: skewed.WithLabelValues("behind"),
		toReplica: routed.WithLabelValues("replica"), toOther: routed.WithLabelValues("other"),
	}
	seconds := metric.Add(set, prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Name: "dunlin_cql_statement_seconds", Help: "Latency of CQL statements, by kind.", Buckets: prometheus.ExponentialBuckets(250e-6, 2, 16),
	}, []string{"kind"}))
	for k, name := range kindNames {
		m.seconds[k] = seconds.WithLabelValues(name)
	}
	set.GaugeFunc("prepared_bytes", "Memory used by the cache of prepared statements.", prepared.gauge(&prepared.bytes))
	metric.Add(set, prometheus.NewCounterFunc(prometheus.CounterOpts{
		Name: "dunlin_cql_prepared_evictions_total", Help: "Prepared statements evicted from the full cache.",
	}, prepared.gauge(&prepared.evicted)))
	return m, set.Err()
}

// routed counts whether a driver that can know the replicas has come to one.
func (c *call) routed(b *bound, v *schema.View, table uint32, tok token.Token) {
	t := v.Table(table)
	if c.request.Op != wire.OpExecute || b.PartitionKey == nil || t == nil {
		return
	}
	for _, i := range v.Ring.Writers(t.Placement, tok.Range()) {
		if v.Ring.Member(i).ID == c.env.Self {
			c.metrics.toReplica.Inc()
			return
		}
	}
	c.metrics.toOther.Inc()
}
