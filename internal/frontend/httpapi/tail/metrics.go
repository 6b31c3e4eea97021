package tail

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/internal/process/bounds"
)

// metrics are tail's counters.
type metrics struct {
	events, pages, alone, failures prometheus.Counter
}

func newMetrics(r prometheus.Registerer, t *Tailer) (*metrics, error) {
	m := &metrics{
		events:   counter("events_total", "Events delivered to tailing consumers."),
		pages:    counter("pages_total", "Pages of new events read for tailing consumers, shared or not."),
		alone:    counter("alone_total", "Pages of new events read for a single consumer that lagged behind the others."),
		failures: counter("failures_total", "Reads of new events for tailing consumers that failed. They are retried."),
	}
	for _, c := range []prometheus.Collector{
		m.events, m.pages, m.alone, m.failures, bounds.Collector("dunlin_tail", t.readers),
		gauge("readers", "Consumers that are tailing events through this node.", func() float64 { return float64(t.readers.Load().Used) }),
		gauge("lag_seconds", "Largest lag of a tail watermark behind the clock; 0 if no consumer is tailing.", func() float64 { return t.behind().Seconds() }),
		gauge("kept_bytes", "Bytes of recent events buffered for tailing consumers.", func() float64 { return float64(t.kept()) }),
	} {
		if err := r.Register(c); err != nil {
			return nil, err
		}
	}
	return m, nil
}

func counter(name, help string) prometheus.Counter {
	return prometheus.NewCounter(prometheus.CounterOpts{Name: "dunlin_tail_" + name, Help: help})
}

func gauge(name, help string, value func() float64) prometheus.Collector {
	return prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "dunlin_tail_" + name, Help: help}, value)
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
