package sizelimit

import (
	"math"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

// Status describes a table's limit as this node sees it; nil: the table has none. It does no I/O.
func (l *Limiter) Status(t *schema.Table) *client.SizeLimit {
	if !t.SizeLimit.IsSet() {
		return nil
	}
	status := describe(t, l.env.Now())
	status.Obstacle = l.Obstacles()[t.ID]
	status.Stopped = l.Stopped()
	return &status
}

// Stopped reports whether this node's disk justifies no more drops, because the last one freed too little space on it.
func (l *Limiter) Stopped() bool { return l.report.Load().Stopped }

// Obstacles has the ids of the tables whose limits this node's disk exceeds, and why it still does.
// The map is shared, and must not be changed.
func (l *Limiter) Obstacles() map[uint32]string { return *l.obstacles.Load() }

func describe(t *schema.Table, now time.Time) client.SizeLimit {
	kept, _ := t.ShortenedTo(now)
	return client.SizeLimit{
		MaxDiskPercent:      t.SizeLimit.Percent,
		MinRetentionSeconds: int64(t.SizeLimit.MinRetention.Duration() / time.Second),
		Suspended:           t.SizeLimit.Suspended,
		KeptSeconds:         int64(kept / time.Second),
	}
}

var (
	keptDesc = describeGauge("kept_seconds",
		"The period that a table with a size limit really keeps. It is the retention period unless the limit has dropped windows early.")
	periodDesc = describeGauge("period_seconds",
		"The retention period of a table with a size limit; +Inf if it is unlimited.")
	minimumDesc = describeGauge("minimum_seconds",
		"The period that a table's size limit never deletes.")
	overDesc = describeGauge("disk_over_limit",
		"1 while this node stores rows of the table and its disk is over the table's size limit, else 0.")
	stoppedDesc = describeGauge("size_limit_stopped",
		"1 while the size limit is stopped on this node, because its last drop freed too little space, as on a volume with snapshots; else 0.")
)

func describeGauge(name, help string) *prometheus.Desc {
	return prometheus.NewDesc("dunlin_retention_"+name, help, []string{"keyspace", "table"}, nil)
}

// collector exports the tables that have limits.
type collector struct{ limiter *Limiter }

// Describe implements prometheus.Collector.
func (collector) Describe(to chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{keptDesc, periodDesc, minimumDesc, overDesc, stoppedDesc} {
		to <- d
	}
}

// Collect implements prometheus.Collector.
func (c collector) Collect(to chan<- prometheus.Metric) {
	doc := c.limiter.env.Catalog.Document()
	if doc == nil {
		return
	}
	for _, t := range limited(&doc.Schema) {
		status := c.limiter.Status(t)
		period := math.Inf(1)
		if t.RetentionPeriod() > 0 {
			period = t.RetentionPeriod().Duration().Seconds()
		}
		values := map[*prometheus.Desc]float64{keptDesc: period, periodDesc: period, minimumDesc: float64(status.MinRetentionSeconds), overDesc: 0, stoppedDesc: 0}
		if status.KeptSeconds > 0 {
			values[keptDesc] = float64(status.KeptSeconds)
		}
		if status.Obstacle != "" {
			values[overDesc] = 1
		}
		if status.Stopped {
			values[stoppedDesc] = 1
		}
		for desc, value := range values {
			to <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, value, t.Keyspace, t.Name)
		}
	}
}
