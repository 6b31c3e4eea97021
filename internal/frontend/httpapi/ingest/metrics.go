package ingest

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/internal/process/bounds"
	"github.com/dunlindb/dunlin/internal/process/metric"
)

// metrics are ingest's counters.
type metrics struct {
	stored, refused, failed prometheus.Counter // lines
	batches                 prometheus.Histogram
	bodyBytes               prometheus.Counter
	pauses                  prometheus.Counter
	cutOffs                 prometheus.Counter
	notKept                 prometheus.Counter
}

func newMetrics(r prometheus.Registerer, g *Ingester) (*metrics, error) {
	set := metric.NewSet(r, "dunlin_httpapi_bulk_")
	lines := set.Counters("lines_total", "Records in bulk requests, by outcome: stored, refused (invalid) or failed (can be retried).", "outcome")
	m := &metrics{
		stored:  lines.WithLabelValues("stored"),
		refused: lines.WithLabelValues("refused"),
		failed:  lines.WithLabelValues("failed"),
		batches: metric.Add(set, prometheus.NewHistogram(prometheus.HistogramOpts{
			Name:    "dunlin_httpapi_bulk_batch_lines",
			Help:    "Number of records in each write batch of a bulk request.",
			Buckets: prometheus.ExponentialBuckets(1, 4, 8),
		})),
		bodyBytes: set.Counter("body_bytes_total", "Bytes of bulk request bodies, after decompression."),
		pauses:    set.Counter("pauses_total", "Times that reading a bulk request was paused because of overload (backpressure)."),
		cutOffs:   set.Counter("cut_offs_total", "Bulk requests aborted because the client did not read the response."),
		notKept:   set.Counter("not_kept_total", "Invalid records from log shippers that found no room in "+RefusedStream+", so that their requests got 503."),
	}
	metric.Add(set, bounds.Collector("dunlin_httpapi_bulk", g.requests, g.slots, g.growing))
	set.GaugeFunc("batches_in_flight", "Write batches of bulk requests that are in progress.", func() float64 { return float64(g.slots.Load().Used) })
	return m, set.Err()
}
