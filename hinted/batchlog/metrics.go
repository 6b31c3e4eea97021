package batchlog

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/internal/process/metric"
)

// outcome is why a batch is held no more.
type outcome uint8

const (
	forgotten outcome = iota
	finished
	givenUp
	outcomes
)

// metrics are the package's counters.
type metrics struct {
	ended    [outcomes]prometheus.Counter
	refused  *prometheus.CounterVec
	failures prometheus.Counter
}

func newMetrics(r prometheus.Registerer, l *Log) *metrics {
	set := metric.MustSet(r, "dunlin_batchlog_")
	m := &metrics{
		refused:  set.Counters("refused_batches_total", "Logged batches that this node refused to store in its batchlog, by status code.", "code"),
		failures: set.Counter("finish_failures_total", "Failed attempts to replay a logged batch. The batch stays in the batchlog."),
	}
	all := set.Counters("batches_total",
		"Batches removed from this node's batchlog, by outcome: forgotten (its coordinator completed it), finished (replayed by this node) or given_up.", "outcome")
	for o, label := range [outcomes]string{forgotten: "forgotten", finished: "finished", givenUp: "given_up"} {
		m.ended[o] = all.WithLabelValues(label)
	}
	gauge := func(name, help string, value func() float64) {
		set.GaugeFunc(name, help, func() float64 {
			l.mu.Lock()
			defer l.mu.Unlock()
			return value()
		})
	}
	gauge("held_batches", "Batches in this node's batchlog.", func() float64 { return float64(len(l.held)) })
	gauge("held_bytes", "Bytes of the batches in this node's batchlog.", func() float64 { return float64(l.bytes) })
	gauge("oldest_age_seconds", "Age of the oldest batch in this node's batchlog, at most the node's uptime; 0 if there is none.", func() (age float64) {
		now := time.Now()
		for _, b := range l.held {
			age = max(age, now.Sub(b.since).Seconds())
		}
		return age
	})
	return m
}
