package cql

import (
	"errors"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/internal/process/bounds"
)

type metrics struct {
	connections, refusals          *prometheus.CounterVec
	received, sent, events, panics prometheus.Counter
	together                       prometheus.Histogram
}

func newMetrics(r prometheus.Registerer, all ...*bounds.Bound) (*metrics, error) {
	opts := func(name, help string) prometheus.CounterOpts {
		return prometheus.CounterOpts{Name: name, Help: help}
	}
	m := &metrics{
		connections: prometheus.NewCounterVec(opts("dunlin_cql_connections_total", "CQL connections established, by protocol version."), []string{"version"}),
		refusals:    prometheus.NewCounterVec(opts("dunlin_cql_refusals_total", "CQL requests refused before execution, by error code."), []string{"code"}),
		received:    prometheus.NewCounter(opts("dunlin_cql_received_bytes_total", "Bytes received from CQL clients.")),
		sent:        prometheus.NewCounter(opts("dunlin_cql_sent_bytes_total", "Bytes sent to CQL clients.")),
		events:      prometheus.NewCounter(opts("dunlin_cql_events_total", "Schema, topology and status events pushed to CQL clients, counted once for each connection.")),
		panics:      prometheus.NewCounter(opts("dunlin_cql_panics_total", "CQL requests that failed because of a bug in Dunlin. Each is logged.")),
		together: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "dunlin_cql_gathered_writes", Help: "Number of prepared writes that arrived together on a connection and were executed together.", Buckets: prometheus.ExponentialBuckets(1, 4, 5),
		}),
	}
	var errs []error
	for _, c := range []prometheus.Collector{m.connections, m.refusals, m.received, m.sent, m.events, m.panics, m.together, bounds.Collector("dunlin_cql", all...)} {
		errs = append(errs, r.Register(c))
	}
	return m, errors.Join(errs...)
}
