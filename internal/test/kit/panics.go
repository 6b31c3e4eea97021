package kit

import (
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/internal/process/panics"
)

// Guard returns a guard for a test that injects panics. When the test ends, the guard must have
// recovered so many of one kind, and no other.
func Guard(tb testing.TB, kind panics.Kind, want int) *panics.Guard {
	guard := panics.New(Logger())
	registry := prometheus.NewRegistry()
	registry.MustRegister(guard)
	tb.Cleanup(func() {
		ofKind := Metric(tb, registry, "dunlin_recovered_panics_total", string(kind))
		if last, all := guard.Last(); ofKind != float64(want) || all != int64(want) {
			tb.Errorf("%d panics were recovered, %v of kind %s, want %d; the last: %+v", all, ofKind, kind, want, last)
		}
	})
	return guard
}
