package staleness

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/coordinator/sampling"
	"github.com/dunlindb/dunlin/internal/quorum"
)

var lagDesc = prometheus.NewDesc("dunlin_coordinator_visibility_lag_seconds",
	"Upper bound on how long after its acknowledgement at level w a row could be missed by a read at level r, for levels that do not overlap. "+
		"Estimated from samples of all writes, whatever their level. Rows that too many replicas missed are in +Inf, and not in the sum.",
	[]string{"placement", "w", "r"}, nil)

var lagBuckets = [...]float64{.0002, .0005, .001, .002, .005, .01, .02, .05, .1, .2, .5, 1, 2, 5}

// exported reports whether a level gets series. Each pair of levels takes 17.
func exported(l quorum.Level) bool {
	return l == quorum.One || l == quorum.Quorum || l == quorum.LocalQuorum
}

// totals is a Prometheus histogram since the start. The library's own takes no weights.
type totals struct {
	rows, seconds float64
	atMost        [len(lagBuckets)]float64 // cumulative
}

func (t *totals) observe(lag time.Duration, rows float64) {
	t.rows += rows
	if lag == sampling.Missed {
		return
	}
	seconds := lag.Seconds()
	t.seconds += seconds * rows
	for i, limit := range lagBuckets {
		if seconds <= limit {
			t.atMost[i] += rows
		}
	}
}

// Describe implements prometheus.Collector.
func (r *Recorder) Describe(to chan<- *prometheus.Desc) { to <- lagDesc }

// Collect implements prometheus.Collector.
func (r *Recorder) Collect(to chan<- prometheus.Metric) {
	for _, m := range r.metrics() {
		to <- m
	}
}

func (r *Recorder) metrics() (all []prometheus.Metric) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for placement, h := range r.placements {
		for pair, t := range h.totals {
			buckets := make(map[float64]uint64, len(lagBuckets))
			for i, limit := range lagBuckets {
				buckets[limit] = uint64(t.atMost[i])
			}
			// The only error is a label that is not UTF-8, and a placement's name quotes its datacenters.
			all = append(all, prometheus.MustNewConstHistogram(lagDesc, uint64(t.rows), t.seconds, buckets, placement, pair.write.String(), pair.read.String()))
		}
	}
	return all
}
