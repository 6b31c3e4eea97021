package replica

import (
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
)

func TestMetricsLint(t *testing.T) {
	registry := prometheus.NewRegistry()
	m, err := newMetrics(registry, func() float64 { return 0 }, newQueryShare(0, 1).collector())
	if err != nil {
		t.Fatal(err)
	}
	m.refusedReads.WithLabelValues("failed").Inc()
	if problems, err := testutil.GatherAndLint(registry); err != nil || len(problems) > 0 {
		t.Errorf("%v, %v", problems, err)
	}
	if _, err := newMetrics(registry, func() float64 { return 0 }, newQueryShare(0, 1).collector()); err == nil {
		t.Error("metrics can be registered twice")
	}
}
