package report

import (
	"testing"
	"time"
)

func TestSustainedRateCountsDeferredCPUAsTime(t *testing.T) {
	for deferred, want := range map[time.Duration]float64{0: 100_000, 40 * time.Second: 75_000} {
		if got := SustainedRate(6e6, time.Minute, deferred, 2); got != want {
			t.Errorf("with %s of deferred CPU: %v events a second, want %v", deferred, got, want)
		}
	}
}
