package cql

import (
	"errors"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/bounds"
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
		connections: prometheus.NewCounterVec(opts("dunlin_cql_connections_total", "Connections that became ready, by the version of their protocol."), []string{"version"}),
		refusals:    prometheus.NewCounterVec(opts("dunlin_cql_refusals_total", "Requests that the front door refused itself, by the code of the error."), []string{"code"}),
		received:    prometheus.NewCounter(opts("dunlin_cql_received_bytes_total", "What was read from clients.")),
		sent:        prometheus.NewCounter(opts("dunlin_cql_sent_bytes_total", "What was written to clients.")),
		events:      prometheus.NewCounter(opts("dunlin_cql_events_total", "Events, for each connection that was sent one.")),
		panics:      prometheus.NewCounter(opts("dunlin_cql_panics_total", "Requests that ran into a bug. The log has each.")),
		together: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "dunlin_cql_gathered_writes", Help: "Prepared writes that one read of a connection brought, and that ran together.", Buckets: prometheus.ExponentialBuckets(1, 4, 5),
		}),
	}
	var errs []error
	for _, c := range []prometheus.Collector{m.connections, m.refusals, m.received, m.sent, m.events, m.panics, m.together, bounds.Collector("dunlin_cql", all...)} {
		errs = append(errs, r.Register(c))
	}
	return m, errors.Join(errs...)
}
