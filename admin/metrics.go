package admin

import (
	"net/http"
	"slices"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	dto "github.com/prometheus/client_model/go"
)

// metricsHandler serves the metrics, without the histograms that have no observation yet.
//
// Most combinations of operation, level and route are never used, and their buckets would be
// three quarters of a node's series. Omitting them here keeps them registered, and spares the
// request paths a check for their first use.
func metricsHandler(from prometheus.Gatherer) http.Handler {
	used := prometheus.GathererFunc(func() ([]*dto.MetricFamily, error) {
		families, err := from.Gather()
		for _, family := range families {
			family.Metric = slices.DeleteFunc(family.Metric, isEmptyHistogram)
			for _, m := range family.Metric {
				m.Histogram = classic(m.Histogram)
			}
		}
		return slices.DeleteFunc(families, func(f *dto.MetricFamily) bool { return len(f.Metric) == 0 }), err
	})
	return promhttp.HandlerFor(used, promhttp.HandlerOpts{EnableOpenMetrics: true})
}

func isEmptyHistogram(m *dto.Metric) bool {
	return m.Histogram != nil && m.Histogram.GetSampleCount() == 0
}

// classic drops the native buckets of a histogram. A Prometheus that finds both kinds stores only the
// native ones, and then has no _bucket and _count series for the dashboard and the alerts.
// The console's percentiles read the native buckets from the registry.
func classic(h *dto.Histogram) *dto.Histogram {
	if h == nil {
		return nil
	}
	return &dto.Histogram{SampleCount: h.SampleCount, SampleSum: h.SampleSum, Bucket: h.Bucket, CreatedTimestamp: h.CreatedTimestamp}
}
