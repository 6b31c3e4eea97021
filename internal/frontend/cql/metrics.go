package cql

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/internal/process/bounds"
	"github.com/dunlindb/dunlin/internal/process/metric"
)

type metrics struct {
	connections, refusals          *prometheus.CounterVec
	received, sent, events, panics prometheus.Counter
	together                       prometheus.Histogram
}

func newMetrics(r prometheus.Registerer, all ...*bounds.Bound) (*metrics, error) {
	set := metric.NewSet(r, "dunlin_cql_")
	m := &metrics{
		connections: set.Counters("connections_total", "CQL connections established, by protocol version.", "version"),
		refusals:    set.Counters("refusals_total", "CQL requests refused before execution, by error code.", "code"),
		received:    set.Counter("received_bytes_total", "Bytes received from CQL clients."),
		sent:        set.Counter("sent_bytes_total", "Bytes sent to CQL clients."),
		events:      set.Counter("events_total", "Schema, topology and status events pushed to CQL clients, counted once for each connection."),
		panics:      set.Counter("panics_total", "CQL requests that failed because of a bug in Dunlin. Each is logged."),
		together: metric.Add(set, prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "dunlin_cql_gathered_writes", Help: "Number of prepared writes that arrived together on a connection and were executed together.", Buckets: prometheus.ExponentialBuckets(1, 4, 5),
		})),
	}
	metric.Add(set, bounds.Collector("dunlin_cql", all...))
	return m, set.Err()
}
