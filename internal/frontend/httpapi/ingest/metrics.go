package ingest

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/internal/process/bounds"
)

// metrics are ingest's counters.
type metrics struct {
	stored, refused, failed prometheus.Counter // lines
	batches                 prometheus.Histogram
	bodyBytes               prometheus.Counter
	pauses                  prometheus.Counter
	cutOffs                 prometheus.Counter
	notKept                 prometheus.Counter // of those refused
}

func newMetrics(r prometheus.Registerer, g *Ingester) (*metrics, error) {
	lines := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "dunlin_httpapi_bulk_lines_total",
		Help: "Records in bulk requests, by outcome: stored, refused (invalid) or failed (can be retried).",
	}, []string{"outcome"})
	m := &metrics{
		stored:  lines.WithLabelValues("stored"),
		refused: lines.WithLabelValues("refused"),
		failed:  lines.WithLabelValues("failed"),
		batches: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name:    "dunlin_httpapi_bulk_batch_lines",
			Help:    "Number of records in each write batch of a bulk request.",
			Buckets: prometheus.ExponentialBuckets(1, 4, 8),
		}),
		bodyBytes: counter("body_bytes_total", "Bytes of bulk request bodies, after decompression."),
		pauses:    counter("pauses_total", "Times that reading a bulk request was paused because of overload (backpressure)."),
		cutOffs:   counter("cut_offs_total", "Bulk requests aborted because the client did not read the response."),
		notKept:   counter("not_kept_total", "Invalid records from log shippers that were not saved in "+RefusedStream+", because that stream had reached its daily limit."),
	}
	for _, c := range []prometheus.Collector{
		lines, m.batches, m.bodyBytes, m.pauses, m.cutOffs, m.notKept, bounds.Collector("dunlin_httpapi_bulk", g.requests, g.slots),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "dunlin_httpapi_bulk_batches_in_flight",
			Help: "Write batches of bulk requests that are in progress.",
		}, func() float64 { return float64(g.slots.Load().Used) }),
	} {
		if err := r.Register(c); err != nil {
			return nil, err
		}
	}
	return m, nil
}

func counter(name, help string) prometheus.Counter {
	return prometheus.NewCounter(prometheus.CounterOpts{Name: "dunlin_httpapi_bulk_" + name, Help: help})
}
