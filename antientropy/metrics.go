package antientropy

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/internal/process/metric"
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
	sealedRead prometheus.Counter
	summed     prometheus.Counter
	recounted  prometheus.Counter
	refused    *prometheus.CounterVec // by reason
	corrupt    prometheus.Counter
	conflicts  prometheus.Counter
	divided    prometheus.Counter
	oldest     prometheus.Gauge
	never      prometheus.Gauge
	dirty      prometheus.Gauge
	clean      prometheus.Gauge
	waiting    prometheus.Gauge
	postponed  prometheus.Gauge
	rebuilt    prometheus.Counter
	lost       prometheus.Counter
	atRisk     prometheus.Counter

	packsSent, packBytesSent                           prometheus.Counter
	packsReceived, packBytesReceived, packRowsReceived prometheus.Counter
	packsRefused                                       prometheus.Counter
}

func newMetrics(reg prometheus.Registerer, pace func() float64) *metrics {
	set := metric.MustSet(reg, "dunlin_antientropy_")
	set.GaugeFunc("pace_ratio", "Fraction of full speed at which priority repair and streaming run on this node. It falls to protect client latency.", pace)
	return &metrics{
		sessions:   set.Counters("sessions_total", "Anti-entropy sessions, each comparing one range with one peer, by outcome.", "outcome"),
		compared:   set.Counter("equal_ranges_total", "Ranges verified without a transfer, because a peer's Merkle root matched."),
		tallied:    set.Counter("equal_sums_total", "Ranges with recent writes that were verified without reading a row, because a peer had applied the same writes."),
		rowsPulled: set.Counter("pulled_rows_total", "Rows that anti-entropy pulled from peers."),
		bytePulled: set.Counter("pulled_bytes_total", "Bytes of rows that anti-entropy pulled from peers."),
		sent:       set.Counter("sent_bytes_total", "Bytes of anti-entropy requests and responses sent to peers."),
		received:   set.Counter("received_bytes_total", "Bytes of anti-entropy requests and responses received from peers."),
		leaves:     set.Counter("hashed_leaves_total", "Merkle leaves rehashed after a write."),
		rowsRead:   set.Counter("read_rows_total", "Rows that anti-entropy read to hash or compare Merkle leaves, or to respond to peers."),
		sealedRead: set.Counter("hash_read_sealed_rows_total", "Rows of windowed tables that were read to hash Merkle leaves, because the sums of sealed runs could not stand in for them."),
		summed:     set.Counter("summed_leaves_total", "Merkle leaves rehashed from the sums of sealed runs."),
		recounted:  set.Counter("recounted_leaves_total", "Merkle leaves whose hash from the sums of sealed runs was replaced by that of their rows, when a session read them."),
		refused:    set.Counters("refused_requests_total", "Anti-entropy requests from peers that this node refused, by reason.", "reason"),
		corrupt:    set.Counter("corrupt_reads_total", "Anti-entropy reads that stopped at corrupt data."),
		conflicts:  set.Counter("conflicts_total", "Rows of append-only tables for which a peer has a different payload under the same id."),
		divided:    set.Counter("divided_partitions_total", "Partitions repaired in several commits instead of atomically, because the difference was too large, arrived too slowly or was partly unreadable."),
		oldest:     set.Gauge("oldest_unverified_seconds", "Longest time for which any range has not been verified against one of its other replicas."),
		never:      set.Gauge("never_verified_ranges", "Ranges never verified against another replica, counted once for each keyspace and peer."),
		dirty:      set.Gauge("dirty_leaves", "Merkle leaves written since they were last hashed. A large one can stay dirty for a day; it is verified all the same."),
		clean:      set.Gauge("clean_leaves", "Merkle leaves whose hash is current."),
		waiting:    metric.MustSet(reg, "dunlin_purge_").Gauge("waiting_seconds", "Age of the oldest tombstone or expired data that awaits tombstone GC, not counting dirty leaves; 0 if there is none."),
		postponed:  set.Gauge("postponed_peers", "Peers with which sessions wait for up to 10 minutes, because one of the two replicas is still falling behind or receiving hints."),
		rebuilt:    set.Counter("rebuilt_ranges_total", "Damaged ranges that were restored from other replicas."),
		lost:       set.Counter("lost_ranges_total", "Damaged ranges with data that no replica can read, and ranges that a recovery has left without a replica. That data is lost."),
		atRisk:     set.Counter("possibly_lost_ranges_total", "Ranges in which all replicas were damaged among the same keys, and exchanged what they could read. A row that was damaged on all of them is lost."),

		packsSent:         set.Counter("sent_packs_total", "Sealed packs sent to new replicas during topology changes."),
		packBytesSent:     set.Counter("sent_pack_bytes_total", "Compressed bytes of the sealed packs sent to new replicas."),
		packsReceived:     set.Counter("received_packs_total", "Sealed packs that this node checked and stored as a new replica."),
		packBytesReceived: set.Counter("received_pack_bytes_total", "Compressed bytes of the sealed packs that this node stored as a new replica."),
		packRowsReceived:  set.Counter("received_pack_rows_total", "Rows in the sealed packs that this node stored as a new replica."),
		packsRefused:      set.Counter("refused_packs_total", "Sealed packs from peers that failed this node's checks. Their rows are streamed one by one."),
	}
}
