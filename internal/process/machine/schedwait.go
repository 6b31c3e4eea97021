package machine

import (
	"math"
	"runtime/metrics"
	"sync"
	"time"
)

// window is how far a SchedulerWaits looks back at least. It looks back twice as far at most, or else to its
// previous call.
const window = 30 * time.Second

// SchedulerWaits measures how long goroutines that are ready to run wait for a processor. It reduces the
// runtime's histogram to one percentile: the histogram has 160 buckets, and the few that Prometheus's own
// collector keeps are a factor of ten apart.
//
// It is safe for concurrent use. Its zero value looks back to the start of the process.
type SchedulerWaits struct {
	mu           sync.Mutex // guards the fields below
	older, newer []uint64   // the histogram's counts at two earlier calls; nil: all zero
	newerAt      time.Time
}

// P99 returns the 99th percentile of the recent waits, in seconds; 0 if there were none.
func (m *SchedulerWaits) P99() float64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	sample := []metrics.Sample{{Name: "/sched/latencies:seconds"}}
	metrics.Read(sample)
	return m.p99(time.Now(), sample[0].Value.Float64Histogram())
}

// p99 takes the histogram of all waits until now. mu is held.
func (m *SchedulerWaits) p99(now time.Time, h *metrics.Float64Histogram) float64 {
	// The window moves by time and not with each call, so that two scrapers see the same.
	if now.Sub(m.newerAt) >= window {
		m.older, m.newer, m.newerAt = m.newer, h.Counts, now
	}
	recent := make([]uint64, len(h.Counts))
	var total uint64
	for i, count := range h.Counts {
		recent[i] = count
		if m.older != nil {
			recent[i] -= m.older[i]
		}
		total += recent[i]
	}
	var below uint64
	for i, count := range recent {
		below += count
		if count > 0 && 100*below >= 99*total {
			return upperBound(h, i)
		}
	}
	return 0
}

// upperBound is that of a bucket, or the lower bound of the last one, which has no end.
func upperBound(h *metrics.Float64Histogram, bucket int) float64 {
	if upper := h.Buckets[bucket+1]; !math.IsInf(upper, 1) {
		return upper
	}
	return h.Buckets[bucket]
}
