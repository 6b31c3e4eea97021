package tail

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/internal/process/bounds"
	"github.com/dunlindb/dunlin/internal/process/metric"
)

// metrics are tail's counters.
type metrics struct {
	events, pages, alone, failures prometheus.Counter
}

func newMetrics(r prometheus.Registerer, t *Tailer) (*metrics, error) {
	set := metric.NewSet(r, "dunlin_tail_")
	m := &metrics{
		events:   set.Counter("events_total", "Events delivered to tailing consumers."),
		pages:    set.Counter("pages_total", "Pages of new events read for tailing consumers, shared or not."),
		alone:    set.Counter("alone_total", "Pages of new events read for a single consumer that lagged behind the others."),
		failures: set.Counter("failures_total", "Reads of new events for tailing consumers that failed. They are retried."),
	}
	metric.Add(set, bounds.Collector("dunlin_tail", t.readers))
	set.GaugeFunc("readers", "Consumers that are tailing events through this node.", func() float64 { return float64(t.readers.Load().Used) })
	set.GaugeFunc("lag_seconds", "Largest lag of a tail watermark behind the clock; 0 if no consumer is tailing.", func() float64 { return t.behind().Seconds() })
	set.GaugeFunc("kept_bytes", "Bytes of recent events buffered for tailing consumers.", func() float64 { return float64(t.kept()) })
	return m, set.Err()
}

// behind is how far the last follower is behind.
func (t *Tailer) behind() (most time.Duration) {
	t.each(func(f *follower) { most = max(most, f.behind) })
	return most
}

func (t *Tailer) kept() (all int64) {
	t.each(func(f *follower) { all += f.bytes })
	return all
}

// each looks at all followers, with their mutexes held.
func (t *Tailer) each(look func(*follower)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, f := range t.followers {
		f.locked(look)
	}
}

func (f *follower) locked(look func(*follower)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	look(f)
}
