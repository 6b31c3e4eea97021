package hinted

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/internal/process/metric"
)

// metrics are the package's counters, and gauges that look at the queues.
type metrics struct {
	kept, replayed [Counted + 1]prometheus.Counter // rows
	replayedBytes  prometheus.Counter
	replayErrors   *prometheus.CounterVec
	refused        *prometheus.CounterVec
	droppedRows    *prometheus.CounterVec
	droppedBytes   *prometheus.CounterVec
	damaged        prometheus.Counter
}

func newMetrics(r prometheus.Registerer, h *Handoff) (*metrics, error) {
	set := metric.NewSet(r, "dunlin_hinted_")
	m := &metrics{}
	kept := set.Counters("kept_rows_total", "Rows stored as hints, by class: counted (toward a write's consistency level) or plain (best effort).", "class")
	replayed := set.Counters("replayed_rows_total", "Hinted rows that their target replicas acknowledged, by class.", "class")
	m.replayedBytes = set.Counter("replayed_bytes_total", "Bytes of hints that their target replicas acknowledged.")
	m.replayErrors = set.Counters("replay_errors_total", "Hint replays that stopped at an error, by the replica's status code.", "code")
	m.refused = set.Counters("refused_rows_total", "Rows that this node refused to store as hints that count toward a consistency level, by reason.", "reason")
	m.droppedRows = set.Counters("dropped_rows_total", "Hinted rows that were dropped, by reason. Anti-entropy delivers them instead.", "reason")
	m.droppedBytes = set.Counters("dropped_bytes_total", "Bytes of hints that were dropped, by reason.", "reason")
	m.damaged = set.Counter("damaged_segments_total", "Segments of stored hints that could not be read.")
	for class := Plain; class <= Counted; class++ {
		m.kept[class], m.replayed[class] = kept.WithLabelValues(class.String()), replayed.WithLabelValues(class.String())
		for _, g := range h.gauges(class) {
			metric.Add(set, g)
		}
	}
	return m, set.Err()
}

// gauges are those of one class.
func (h *Handoff) gauges(class Class) []prometheus.Collector {
	gauge := func(name, help string, f func() float64) prometheus.Collector {
		return prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "dunlin_hinted_" + name, Help: help, ConstLabels: prometheus.Labels{"class": class.String()},
		}, f)
	}
	return []prometheus.Collector{
		gauge("stored_hints", "Hints on disk, by class.", func() float64 { return float64(h.held(class).hints) }),
		gauge("stored_bytes", "Bytes of the hints on disk, before compression.", func() float64 { return float64(h.held(class).bytes) }),
		gauge("disk_bytes", "Disk space used by hints, including deleted ones that await compaction.", func() float64 {
			size, err := h.store.Size([]byte{byte(class)}, []byte{byte(class) + 1})
			if err != nil {
				return 0 // the store is closed, or reports the damage itself
			}
			return float64(size)
		}),
		gauge("queues", "Nodes for which this node holds hints.", func() float64 { n, _ := h.oldest(class); return float64(n) }),
		gauge("oldest_age_seconds", "Age of the oldest hint; 0 if there is none.", func() float64 {
			n, at := h.oldest(class)
			if n == 0 || at.IsZero() {
				return 0
			}
			return max(h.env.Physical().Sub(at).Seconds(), 0)
		}),
		gauge("buffered_bytes", "Bytes of hints in memory that wait to be written to disk.", func() float64 { return float64(h.buffer.size(class)) }),
	}
}

// held is what is on disk of a class.
func (h *Handoff) held(class Class) tally {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.stored[class]
}

// oldest counts the queues of a class that have hints, and finds when the oldest of
// these was kept.
func (h *Handoff) oldest(class Class) (queues int, at time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, q := range h.order {
		if q.id.class != class || len(q.segments) == 0 {
			continue
		}
		queues++
		if t, ok := q.oldest(); ok && (at.IsZero() || t.Before(at)) {
			at = t
		}
	}
	return queues, at
}
