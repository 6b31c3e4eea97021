package tablemetrics

import (
	"cmp"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/internal/process/hotspot"
)

// The partition's name is no label: it is users' data, and would make ever new series.
var (
	hottestShareDesc = describe("hottest_partition_share",
		"Estimated share, from 0 to 1, of the table's busiest partition in the last 2 to 4 minutes: of the reads that this node coordinated, or of the rows that it stored as a replica. An idle table has no series.",
		"keyspace", "table", "op")
	hottestRateDesc = describe("hottest_partition_rate",
		"Estimated reads, or rows written, per second of the partition that dunlin_table_hottest_partition_share describes.",
		"keyspace", "table", "op")
)

// collectHottest exports each table's busiest partition. The tables over the limit have one between them.
func collectHottest(to chan<- prometheus.Metric, x *index, exported map[name]*Table, op Op, sampler *hotspot.Sampler) {
	if sampler == nil {
		return
	}
	hottest := map[*Table]hotspot.Peak{}
	for id, peak := range sampler.Peaks() {
		t := x.byID[id]
		if t == nil { // dropped or truncated
			continue
		}
		t = cmp.Or(t.sum, t)
		if peak.Rate > hottest[t].Rate {
			hottest[t] = peak
		}
	}
	for n, t := range exported {
		if peak, inUse := hottest[t]; inUse {
			to <- prometheus.MustNewConstMetric(hottestShareDesc, prometheus.GaugeValue, peak.Share, n.keyspace, n.table, OpNames[op])
			to <- prometheus.MustNewConstMetric(hottestRateDesc, prometheus.GaugeValue, peak.Rate, n.keyspace, n.table, OpNames[op])
		}
	}
}
