package admin

import (
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
)

func TestHistogramsAppearWhenFirstUsed(t *testing.T) {
	registry := prometheus.NewRegistry()
	promauto.With(registry).NewCounter(prometheus.CounterOpts{Name: "errors_total"})
	latency := promauto.With(registry).NewHistogramVec(prometheus.HistogramOpts{Name: "latency_seconds"}, []string{"op"})
	latency.WithLabelValues("read")
	write := latency.WithLabelValues("write")
	scrape := func() string {
		w := httptest.NewRecorder()
		metricsHandler(registry).ServeHTTP(w, httptest.NewRequest("GET", "/metrics", nil))
		return w.Body.String()
	}

	if page := scrape(); strings.Contains(page, "latency_seconds") || !strings.Contains(page, "errors_total 0") {
		t.Errorf("want only the counter, got:\n%s", page)
	}
	write.Observe(0)
	if page := scrape(); !strings.Contains(page, `latency_seconds_count{op="write"} 1`) || strings.Contains(page, "read") {
		t.Errorf("want only the histogram of writes, got:\n%s", page)
	}
}
