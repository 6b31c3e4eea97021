package replica

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/wire"
)

// metrics are the replica's counters; what every request touches is looked up once.
type metrics struct {
	appliedRows   prometheus.Counter
	appliedBytes  prometheus.Counter
	retiredRows   prometheus.Counter
	lateRows      prometheus.Counter
	droppedTables prometheus.Counter
	purgedKeys    prometheus.Counter
	purgedBytes   prometheus.Counter
	fence         prometheus.Gauge
	quarantined   prometheus.Gauge
	abstaining    prometheus.Gauge
	refusedGroups [wire.Unreachable + 1]prometheus.Counter // by code
	refusedReads  *prometheus.CounterVec
	catchUps      prometheus.Counter
	corrupt       prometheus.Counter
	version       prometheus.Gauge
	read          prometheus.Observer
	digest        prometheus.Observer
	list          prometheus.Observer
	scan          prometheus.Observer
	entries       prometheus.Counter
	staleEntries  prometheus.Counter
	changes       prometheus.Observer
	readRows      prometheus.Counter
	lookedRows    prometheus.Counter
	increments    prometheus.Counter
}

func newMetrics(r prometheus.Registerer, oldestPending func() float64) (*metrics, error) {
	counter := func(name, help string) prometheus.Counter {
		return prometheus.NewCounter(prometheus.CounterOpts{Name: "dunlin_replica_" + name, Help: help})
	}
	m := &metrics{
		appliedRows:   counter("applied_rows_total", "Rows written to this replica, including duplicates."),
		appliedBytes:  counter("applied_bytes_total", "Bytes of rows written to this replica."),
		retiredRows:   counter("retired_rows_total", "Incoming rows dropped because they are older than their table's retention cutoff."),
		lateRows:      counter("late_rows_total", "Rows refused because they took longer than antientropy.purge_lag to reach this replica. Anti-entropy delivers them instead."),
		droppedTables: counter("dropped_tables_total", "Dropped tables whose rows this replica has deleted."),
		purgedKeys:    counter("purged_keys_total", "Rows and partition headers from which tombstone GC removed tombstones, deleted data or expired data."),
		purgedBytes:   counter("purged_bytes_total", "Bytes removed by tombstone GC."),
		catchUps:      counter("catalog_waits_total", "Requests that waited for this node's catalog to catch up."),
		corrupt:       counter("corrupt_reads_total", "Reads and listings that this replica refused because they found corrupt data."),
		readRows:      counter("read_rows_total", "Live rows that reads found on this replica."),
		lookedRows:    counter("looked_rows_total", "Rows, tombstones and time windows that reads and listings examined on this replica."),
		increments:    counter("increments_total", "Counter updates that this replica has led, one for each partition of a statement or batch."),
		entries:       counter("name_entries_total", "Entries written to the partition directory, which serves listings of streams, including duplicates."),
		staleEntries:  counter("stale_name_entries_total", "Entries removed from the partition directory because the partition has no data left in that time window."),
	}
	refused := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "dunlin_replica_refused_groups_total", Help: "Mutation batches that this replica refused, by reason.",
	}, []string{"reason"})
	m.refusedReads = prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "dunlin_replica_refused_reads_total", Help: "Reads and listings that this replica refused, by reason.",
	}, []string{"reason"})
	m.version = prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "dunlin_replica_catalog_version", Help: "Catalog version that this replica uses to serve requests.",
	})
	m.fence = prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "dunlin_replica_fence_seconds", Help: "Write fence, as a Unix time. This replica refuses writes that a coordinator accepted at or before it.",
	})
	m.quarantined = prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "dunlin_replica_quarantined_ranges", Help: "Ranges with damaged data on this replica. Reads of the damaged keys use other replicas; other reads and all writes continue.",
	})
	m.abstaining = prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "dunlin_replica_nonvoting_ranges", Help: "Ranges in which this replica has lost data to a damaged block or log, and takes no part in conditional writes until all other replicas have verified them.",
	})
	pending := prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "dunlin_replica_oldest_pending_proposal_seconds", Help: "Age of the oldest conditional write that this replica has accepted and not seen finished. It holds back tombstone GC.",
	}, oldestPending)
	duration := prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Name:                            "dunlin_replica_request_duration_seconds",
		Help:                            "Time that this replica took to serve read requests, including any wait for the catalog, by operation.",
		Buckets:                         []float64{.00002, .00005, .0001, .0002, .0005, .001, .002, .005, .01, .05, .1, .5, 1, 5},
		NativeHistogramBucketFactor:     1.1,
		NativeHistogramMaxBucketNumber:  100,
		NativeHistogramMinResetDuration: time.Hour,
	}, []string{"op"})
	for _, c := range []prometheus.Collector{
		m.appliedRows, m.appliedBytes, m.retiredRows, m.lateRows, m.droppedTables, m.purgedKeys, m.purgedBytes, m.fence, m.quarantined, m.catchUps, m.corrupt, m.readRows, m.lookedRows, m.entries, m.staleEntries, refused, m.refusedReads, m.version, duration,
		m.abstaining, pending, m.increments,
	} {
		if err := r.Register(c); err != nil {
			return nil, err
		}
	}
	for code := range m.refusedGroups {
		m.refusedGroups[code] = refused.WithLabelValues(wire.Code(code).String())
	}
	m.read, m.digest, m.list = duration.WithLabelValues("read"), duration.WithLabelValues("digest"), duration.WithLabelValues("list")
	m.changes, m.scan = duration.WithLabelValues("changes"), duration.WithLabelValues("scan")
	return m, nil
}
