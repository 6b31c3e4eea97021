package metric

import (
	"testing"

	"github.com/prometheus/client_golang/prometheus"
)

func TestASetRegistersWhatItMakes(t *testing.T) {
	reg := prometheus.NewRegistry()
	s := NewSet(reg, "dunlin_test_")
	s.Counter("rows_total", "Rows.")
	families, err := reg.Gather()
	if err != nil || s.Err() != nil || len(families) != 1 || families[0].GetName() != "dunlin_test_rows_total" {
		t.Fatalf("gathered %v, %v; the set has %v", families, err, s.Err())
	}
	s.Counter("rows_total", "Rows.")
	s.Gauge("bytes", "Bytes.")
	if s.Err() == nil {
		t.Error("a later metric hid the error of a duplicate")
	}
	MustSet(nil, "dunlin_test_").Counter("rows_total", "Rows.").Inc()
	defer func() {
		if recover() == nil {
			t.Error("MustSet took a duplicate")
		}
	}()
	MustSet(reg, "dunlin_test_").Counter("rows_total", "Rows.")
}
