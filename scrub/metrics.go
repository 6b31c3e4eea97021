package scrub

import (
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
)

// metrics are Scrub's counters.
type metrics struct{ read, passes, damaged prometheus.Counter }

func newMetrics(reg prometheus.Registerer) *metrics {
	counter := func(name, help string) prometheus.Counter {
		return promauto.With(reg).NewCounter(prometheus.CounterOpts{Name: "dunlin_scrub_" + name, Help: help})
	}
	return &metrics{
		read:    counter("read_bytes_total", "Bytes that the background scrub read to detect corruption."),
		passes:  counter("passes_total", "Completed scrubs of all data on this node."),
		damaged: counter("damaged_leaves_total", "Merkle leaves in which the scrub found unreadable data."),
	}
}
