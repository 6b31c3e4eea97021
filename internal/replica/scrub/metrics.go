package scrub

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/internal/process/metric"
)

// metrics are Scrub's counters.
type metrics struct{ read, passes, damaged prometheus.Counter }

func newMetrics(reg prometheus.Registerer) *metrics {
	set := metric.MustSet(reg, "dunlin_scrub_")
	return &metrics{
		read:    set.Counter("read_bytes_total", "Bytes that the background scrub read to detect corruption."),
		passes:  set.Counter("passes_total", "Completed scrubs of all data on this node."),
		damaged: set.Counter("damaged_leaves_total", "Merkle leaves in which the scrub found unreadable data."),
	}
}
