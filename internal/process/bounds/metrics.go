package bounds

import "github.com/prometheus/client_golang/prometheus"

// Collector shows how bounds fare; prefix names their frontend.
func Collector(prefix string, all ...*Bound) prometheus.Collector {
	labels := []string{"bound"}
	return &collector{
		all:     all,
		used:    prometheus.NewDesc(prefix+"_bound_used", "Current use of the limit in the label, in slots or bytes.", labels, nil),
		size:    prometheus.NewDesc(prefix+"_bound_size", "Capacity of the limit in the label, in slots or bytes.", labels, nil),
		ended:   prometheus.NewDesc(prefix+"_bound_ended_total", "Requests and connections evicted from a full limit, because they had waited longest for their clients.", labels, nil),
		refused: prometheus.NewDesc(prefix+"_bound_refused_total", "Requests and connections refused because the limit in the label was full.", labels, nil),
	}
}

type collector struct {
	all                        []*Bound
	used, size, ended, refused *prometheus.Desc
}

// Describe implements prometheus.Collector.
func (c *collector) Describe(to chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{c.used, c.size, c.ended, c.refused} {
		to <- d
	}
}

// Collect implements prometheus.Collector.
func (c *collector) Collect(to chan<- prometheus.Metric) {
	for _, b := range c.all {
		l := b.Load()
		to <- prometheus.MustNewConstMetric(c.used, prometheus.GaugeValue, float64(l.Used), b.what)
		to <- prometheus.MustNewConstMetric(c.size, prometheus.GaugeValue, float64(b.size), b.what)
		to <- prometheus.MustNewConstMetric(c.ended, prometheus.CounterValue, float64(l.Ended), b.what)
		to <- prometheus.MustNewConstMetric(c.refused, prometheus.CounterValue, float64(l.Refused), b.what)
	}
}
