package admin

import (
	"net/http"
	"slices"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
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
	plain := promhttp.HandlerFor(used, promhttp.HandlerOpts{})
	open := promhttp.HandlerFor(withDistinctFamilies(used), promhttp.HandlerOpts{EnableOpenMetrics: true})
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if expfmt.NegotiateAccept(r.Header, expfmt.DefaultOpenMetricsAcceptedFormats()...).FormatType() == expfmt.TypeOpenMetrics {
			open.ServeHTTP(w, r)
			return
		}
		plain.ServeHTTP(w, r)
	})
}

// withDistinctFamilies is for OpenMetrics, which names a counter's family without _total. The counter
// go_memstats_alloc_bytes_total would then repeat the gauge go_memstats_alloc_bytes, and a strict
// parser would refuse the whole scrape. Without a type, such a counter keeps its name and its series.
func withDistinctFamilies(from prometheus.Gatherer) prometheus.Gatherer {
	return prometheus.GathererFunc(func() ([]*dto.MetricFamily, error) {
		families, err := from.Gather()
		names := map[string]bool{}
		for _, family := range families {
			names[family.GetName()] = true
		}
		for _, family := range families {
			short, isTotal := strings.CutSuffix(family.GetName(), "_total")
			if !isTotal || !names[short] || family.GetType() != dto.MetricType_COUNTER {
				continue
			}
			family.Type = dto.MetricType_UNTYPED.Enum()
			for _, m := range family.Metric {
				m.Untyped, m.Counter = &dto.Untyped{Value: m.Counter.Value}, nil
			}
		}
		return families, err
	})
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
