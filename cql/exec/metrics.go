package exec

import (
	"errors"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/cql/parse"
	"github.com/dunlindb/dunlin/cql/roles"
	"github.com/dunlindb/dunlin/cql/wire"
	"github.com/dunlindb/dunlin/schema"
	"github.com/dunlindb/dunlin/token"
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

func newMetrics(r prometheus.Registerer, prepared *cache) (m *metrics, err error) {
	counter := func(name, help string, labels ...string) *prometheus.CounterVec {
		c := prometheus.NewCounterVec(prometheus.CounterOpts{Name: name, Help: help}, labels)
		err = errors.Join(err, r.Register(c))
		return c
	}
	skewed := counter("dunlin_cql_skewed_timestamps_total", "Writes whose driver's clock was off by more than clock.max_skew: ahead (replaced) or behind (kept).", "direction")
	routed := counter("dunlin_cql_routed_total", "Prepared statements of one partition, by whether this node is a replica of it.", "to")
	m = &metrics{
		errors: counter("dunlin_cql_statement_errors_total", "Statements that were answered with an error.", "kind", "code"),
		ahead:  skewed.WithLabelValues("ahead"), behind: skewed.WithLabelValues("behind"),
		toReplica: routed.WithLabelValues("replica"), toOther: routed.WithLabelValues("other"),
	}
	seconds := prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Name: "dunlin_cql_statement_seconds", Help: "How long statements took.", Buckets: prometheus.ExponentialBuckets(250e-6, 2, 16),
	}, []string{"kind"})
	for k, name := range kindNames {
		m.seconds[k] = seconds.WithLabelValues(name)
	}
	return m, errors.Join(err, r.Register(seconds),
		r.Register(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "dunlin_cql_prepared_bytes", Help: "Memory of prepared statements.",
		}, prepared.gauge(&prepared.bytes))),
		r.Register(prometheus.NewCounterFunc(prometheus.CounterOpts{
			Name: "dunlin_cql_prepared_evictions_total", Help: "Prepared statements that have made room for others.",
		}, prepared.gauge(&prepared.evicted))))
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
