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
		}
		return slices.DeleteFunc(families, func(f *dto.MetricFamily) bool { return len(f.Metric) == 0 }), err
	})
	return promhttp.HandlerFor(used, promhttp.HandlerOpts{EnableOpenMetrics: true})
}

func isEmptyHistogram(m *dto.Metric) bool {
	return m.Histogram != nil && m.Histogram.GetSampleCount() == 0
}
