package tablemetrics

import (
	"cmp"
	"maps"
	"slices"

	"github.com/prometheus/client_golang/prometheus"
)

var (
	rowsWrittenDesc = describe("rows_written_total",
		"Rows that this node wrote to the table as coordinator, and that reached their consistency level.", "keyspace", "table")
	rowsReadDesc = describe("rows_read_total",
		"Rows of the table returned by the reads that this node coordinated.", "keyspace", "table")
	failuresDesc = describe("failed_requests_total",
		"Coordinated requests to the table that failed, wholly or in part.", "keyspace", "table")
	discardedDesc = describe("discarded_writes_total",
		"Rows that reached this replica by a hint or a repair after a newer write had replaced them. It indicates updates that were lost in a partition, and is not a bound.",
		"keyspace", "table")
	latencyDesc = describe("request_duration_seconds",
		"Latency of the requests to the table that this node coordinates, by operation. A write to several tables counts for each.",
		"keyspace", "table", "op")
	diskBytesDesc = describe("disk_bytes",
		"Estimated size of the table on this node, including rows that are not flushed yet.", "keyspace", "table")
	unlabeledDesc = describe("unlabeled_tables",
		"Tables over the limit metrics.max_tables. Their metrics are summed under the keyspace and table (other).")
	offlineTablesDesc = describe("offline_tables",
		"Tables that are offline: dropped, truncated or replaced but still recoverable, or being restored.")
	offlineBytesDesc = describe("offline_disk_bytes",
		"Estimated size of all offline tables on this node.")
)

func describe(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc("dunlin_table_"+name, help, labels, nil)
}

// Describe implements prometheus.Collector.
func (s *Set) Describe(to chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{
		rowsWrittenDesc, rowsReadDesc, failuresDesc, discardedDesc, latencyDesc, diskBytesDesc, unlabeledDesc, offlineTablesDesc, offlineBytesDesc,
		hottestShareDesc, hottestRateDesc,
	} {
		to <- d
	}
}

// Collect implements prometheus.Collector.
func (s *Set) Collect(to chan<- prometheus.Metric) {
	x := s.current()
	exported := map[name]*Table{}
	unlabeled := 0
	for n, t := range x.byName {
		if t.sum == nil {
			exported[n] = t
			continue
		}
		exported[otherName] = t.sum
		unlabeled++
	}
	to <- gauge(unlabeledDesc, uint64(unlabeled))
	to <- gauge(offlineTablesDesc, uint64(len(x.offline)))
	for n, t := range exported {
		t.collect(to, n)
	}
	s.collectSizes(to, x, exported)
	collectHottest(to, x, exported, Read, s.Reads)
	collectHottest(to, x, exported, Write, s.Writes)
}

func (t *Table) collect(to chan<- prometheus.Metric, n name) {
	to <- counter(rowsWrittenDesc, t.rowsWritten.Load(), n)
	to <- counter(rowsReadDesc, t.rowsRead.Load(), n)
	used := false
	for op := range Ops {
		count, sum, buckets := t.latency[op].snapshot()
		if count > 0 {
			used = true
			to <- prometheus.MustNewConstHistogram(latencyDesc, count, sum, buckets, n.keyspace, n.table, OpNames[op])
		}
	}
	if used {
		to <- counter(failuresDesc, t.failures.Load(), n)
	}
	if discarded := t.discarded.Load(); used || discarded > 0 {
		to <- counter(discardedDesc, discarded, n)
	}
}

func (s *Set) collectSizes(to chan<- prometheus.Metric, x *index, exported map[name]*Table) {
	sizes, err := s.diskBytes(slices.AppendSeq(slices.Clone(x.offline), maps.Keys(x.byID)))
	if err != nil {
		// The store is closed or damaged, which it reports itself. An error here would fail the whole
		// scrape, and hide that report.
		return
	}
	totals := map[*Table]uint64{}
	for id, t := range x.byID {
		totals[cmp.Or(t.sum, t)] += sizes[id]
	}
	for n, t := range exported {
		to <- gauge(diskBytesDesc, totals[t], n.keyspace, n.table)
	}
	var offline uint64
	for _, id := range x.offline {
		offline += sizes[id]
	}
	to <- gauge(offlineBytesDesc, offline)
}

func counter(d *prometheus.Desc, value uint64, n name) prometheus.Metric {
	return prometheus.MustNewConstMetric(d, prometheus.CounterValue, float64(value), n.keyspace, n.table)
}

func gauge(d *prometheus.Desc, value uint64, labels ...string) prometheus.Metric {
	return prometheus.MustNewConstMetric(d, prometheus.GaugeValue, float64(value), labels...)
}
