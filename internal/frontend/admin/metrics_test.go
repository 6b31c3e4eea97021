package admin

import (
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
	dto "github.com/prometheus/client_model/go"
	"google.golang.org/protobuf/encoding/protodelim"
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

func TestAScraperOfNativeHistogramsGetsClassicOnes(t *testing.T) {
	registry := prometheus.NewRegistry()
	options := prometheus.HistogramOpts{Name: "latency_seconds", Buckets: []float64{1, 2}, NativeHistogramBucketFactor: 1.1}
	promauto.With(registry).NewHistogram(options).Observe(1.5)
	r := httptest.NewRequest("GET", "/metrics", nil)
	r.Header.Set("Accept", "application/vnd.google.protobuf;proto=io.prometheus.client.MetricFamily;encoding=delimited")
	w := httptest.NewRecorder()
	metricsHandler(registry).ServeHTTP(w, r)

	var family dto.MetricFamily
	if err := protodelim.UnmarshalFrom(w.Body, &family); err != nil {
		t.Fatal(err)
	}
	h := family.Metric[0].Histogram
	native := h.Schema != nil || h.ZeroThreshold != nil || len(h.PositiveSpan) > 0
	if native || len(h.Bucket) != 2 || h.GetSampleCount() != 1 || h.GetSampleSum() != 1.5 {
		t.Errorf("got %v", h)
	}
}

func TestOpenMetricsDeclaresEachFamilyOnce(t *testing.T) {
	s := newServer(t, &fakeNode{}, nil)
	page := do(s, "GET /metrics", "", "Accept: application/openmetrics-text;version=1.0.0").Body.String()
	declared := map[string]bool{}
	for _, declaration := range strings.Split(page, "# TYPE ")[1:] {
		name, _, _ := strings.Cut(declaration, " ")
		if declared[name] {
			t.Errorf("%s is declared twice", name)
		}
		declared[name] = true
	}
	for _, want := range []string{"\ngo_memstats_alloc_bytes ", "\ngo_memstats_alloc_bytes_total ", "\n# EOF\n"} {
		if !strings.Contains(page, want) {
			t.Errorf("the page lacks %q", want)
		}
	}
	if plain := do(s, "GET /metrics", "").Body.String(); !strings.Contains(plain, "# TYPE go_memstats_alloc_bytes_total counter") {
		t.Error("the counter has lost its type in the text format too")
	}
}
