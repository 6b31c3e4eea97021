package machine

import (
	"math"
	"runtime"
	"runtime/metrics"
	"testing"
	"time"
)

func TestP99IsOfRecentWaits(t *testing.T) {
	var m SchedulerWaits
	start := time.Now()
	for _, step := range []struct {
		at     time.Duration
		counts []uint64 // since the start: up to 1 ms, up to 10 ms, and beyond
		want   float64
	}{
		{0, []uint64{0, 0, 0}, 0},
		{15 * time.Second, []uint64{99, 1, 0}, 0.001},
		{16 * time.Second, []uint64{99, 2, 0}, 0.01},
		{30 * time.Second, []uint64{150, 2, 0}, 0.01},
		{31 * time.Second, []uint64{150, 2, 0}, 0.01},  // a second scraper
		{60 * time.Second, []uint64{160, 2, 0}, 0.001}, // the slow waits are over 30 s old
		{time.Hour, []uint64{160, 2, 1}, 0.01},
		{2 * time.Hour, []uint64{160, 2, 1}, 0},
	} {
		h := &metrics.Float64Histogram{Counts: step.counts, Buckets: []float64{0, 0.001, 0.01, math.Inf(1)}}
		if got := m.p99(start.Add(step.at), h); got != step.want {
			t.Errorf("at %s: %g, want %g", step.at, got, step.want)
		}
	}
}

func TestTheRuntimeHasTheHistogram(t *testing.T) {
	for range 1000 { // the runtime measures one wait in eight
		runtime.Gosched()
	}
	if got := new(SchedulerWaits).P99(); got <= 0 {
		t.Errorf("the p99 is %g", got)
	}
}
