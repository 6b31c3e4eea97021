package antientropy

import (
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
)

// metrics are the package's counters.
type metrics struct {
	sessions   *prometheus.CounterVec // by outcome
	compared   prometheus.Counter
	tallied    prometheus.Counter
	rowsPulled prometheus.Counter
	bytePulled prometheus.Counter
	sent       prometheus.Counter
	received   prometheus.Counter
	leaves     prometheus.Counter
	rowsRead   prometheus.Counter
	refused    *prometheus.CounterVec // by reason
	corrupt    prometheus.Counter
	conflicts  prometheus.Counter
	divided    prometheus.Counter
	oldest     prometheus.Gauge
	never      prometheus.Gauge
	dirty      prometheus.Gauge
	clean      prometheus.Gauge
	waiting    prometheus.Gauge
	rebuilt    prometheus.Counter
	lost       prometheus.Counter
	atRisk     prometheus.Counter
}

func newMetrics(reg prometheus.Registerer, pace func() float64) *metrics {
	with := promauto.With(reg)
	with.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "dunlin_antientropy_pace_ratio", Help: "Fraction of full speed at which priority repair and streaming run on this node. It falls to protect client latency.",
	}, pace)
	counter := func(name, help string) prometheus.Counter {
		return with.NewCounter(prometheus.CounterOpts{Name: "dunlin_antientropy_" + name, Help: help})
	}
	gauge := func(name, help string) prometheus.Gauge {
		return with.NewGauge(prometheus.GaugeOpts{Name: "dunlin_antientropy_" + name, Help: help})
	}
	vector := func(name, help, label string) *prometheus.CounterVec {
		return with.NewCounterVec(prometheus.CounterOpts{Name: "dunlin_antientropy_" + name, Help: help}, []string{label})
	}
	return &metrics{
		sessions:   vector("sessions_total", "Anti-entropy sessions, each comparing one range with one peer, by outcome.", "outcome"),
		compared:   counter("equal_ranges_total", "Ranges verified without a transfer, because a peer's Merkle root matched."),
		tallied:    counter("equal_sums_total", "Ranges with recent writes that were verified without reading a row, because a peer had applied the same writes."),
		rowsPulled: counter("pulled_rows_total", "Rows that anti-entropy pulled from peers."),
		bytePulled: counter("pulled_bytes_total", "Bytes of rows that anti-entropy pulled from peers."),
		sent:       counter("sent_bytes_total", "Bytes of anti-entropy requests and responses sent to peers."),
		received:   counter("received_bytes_total", "Bytes of anti-entropy requests and responses received from peers."),
		leaves:     counter("hashed_leaves_total", "Merkle leaves rehashed after a write."),
		rowsRead:   counter("read_rows_total", "Rows that anti-entropy read to hash or compare Merkle leaves, or to respond to peers."),
		refused:    vector("refused_requests_total", "Anti-entropy requests from peers that this node refused, by reason.", "reason"),
		corrupt:    counter("corrupt_reads_total", "Anti-entropy reads that stopped at corrupt data."),
		conflicts:  counter("conflicts_total", "Rows of append-only tables for which a peer has a different payload under the same id."),
		divided:    counter("divided_partitions_total", "Partitions repaired in several commits instead of atomically, because the difference was too large, arrived too slowly or was partly unreadable."),
		oldest:     gauge("oldest_unverified_seconds", "Longest time for which any range has not been verified against one of its other replicas."),
		never:      gauge("never_verified_ranges", "Ranges never verified against another replica, counted once for each keyspace and peer."),
		dirty:      gauge("dirty_leaves", "Merkle leaves written since they were last hashed. A large one can stay dirty for a day; it is verified all the same."),
		clean:      gauge("clean_leaves", "Merkle leaves whose hash is current."),
		waiting: with.NewGauge(prometheus.GaugeOpts{
			Name: "dunlin_purge_waiting_seconds", Help: "Age of the oldest tombstone or expired data that awaits tombstone GC, not counting dirty leaves; 0 if there is none.",
		}),
		rebuilt: counter("rebuilt_ranges_total", "Damaged ranges that were restored from other replicas."),
		lost:    counter("lost_ranges_total", "Damaged ranges with data that no replica can read. That data is lost."),
		atRisk:  counter("possibly_lost_ranges_total", "Ranges in which all replicas were damaged among the same keys, and exchanged what they could read. A row that was damaged on all of them is lost."),
	}
}
