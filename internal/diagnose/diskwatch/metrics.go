package diskwatch

import (
	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"github.com/dunlindb/dunlin/internal/process/metric"
	"github.com/dunlindb/dunlin/internal/process/panics"
)

// Export registers the metrics of the Watch.
func (w *Watch) Export(reg prometheus.Registerer) error {
	set := metric.NewSet(reg, "dunlin_storage_")
	set.GaugeFunc("oldest_disk_operation_seconds", "Age of the oldest pending disk operation of any kind; 0 if there is none.",
		func() float64 { return w.Oldest().Took.Seconds() })
	set.GaugeFunc("slow_disk_ratio", "Fraction of the last 10 s during which a disk operation of at least 0.5 s was pending. It is 1 while the disk hangs.",
		func() float64 { return w.State().SlowShare })
	return set.Err()
}

// Registerer returns a registerer for collectors that the disk can hold up. Each becomes a Figure: a
// scrape gets the last samples of a collector that is stuck, and the current samples of all others.
func (w *Watch) Registerer(reg prometheus.Registerer, guard *panics.Guard) prometheus.Registerer {
	return registerer{Registerer: reg, watch: w, panics: guard}
}

type registerer struct {
	prometheus.Registerer // its Unregister goes by descriptors, so it finds a wrapped collector
	watch                 *Watch
	panics                *panics.Guard
}

// Register implements prometheus.Registerer.
func (r registerer) Register(c prometheus.Collector) error { return r.Registerer.Register(r.wrap(c)) }

// MustRegister implements prometheus.Registerer.
func (r registerer) MustRegister(all ...prometheus.Collector) {
	for _, c := range all {
		r.Registerer.MustRegister(r.wrap(c))
	}
}

func (r registerer) wrap(c prometheus.Collector) collector {
	return collector{Collector: c, samples: NewFigure[[]sample](r.watch, r.panics)}
}

type collector struct {
	prometheus.Collector
	samples *Figure[[]sample]
}

// Collect implements prometheus.Collector.
func (c collector) Collect(to chan<- prometheus.Metric) {
	samples, _, _ := c.samples.Get(c.measure) // the only error is a panic, which the guard has reported
	for _, s := range samples {
		to <- s
	}
}

// measure also evaluates the metrics, because a GaugeFunc calls its function in Write, not in Collect.
func (c collector) measure() ([]sample, error) {
	var samples []sample
	for _, m := range collect(c.Collector) {
		s := sample{desc: m.Desc(), value: &dto.Metric{}}
		s.err = m.Write(s.value)
		samples = append(samples, s)
	}
	return samples, nil
}

// collect calls c on this goroutine, where a guard can recover its panic.
func collect(c prometheus.Collector) (all []prometheus.Metric) {
	metrics := make(chan prometheus.Metric, 16)
	received := make(chan struct{})
	go func() {
		defer close(received)
		for m := range metrics {
			all = append(all, m)
		}
	}()
	defer func() {
		close(metrics)
		<-received
	}()
	c.Collect(metrics)
	return
}

// sample is a metric that has been evaluated. It is immutable.
type sample struct {
	desc  *prometheus.Desc
	value *dto.Metric
	err   error
}

// Desc implements prometheus.Metric.
func (s sample) Desc() *prometheus.Desc { return s.desc }

// Write implements prometheus.Metric.
func (s sample) Write(out *dto.Metric) error {
	v := s.value
	out.Label, out.TimestampMs = v.Label, v.TimestampMs
	out.Gauge, out.Counter, out.Untyped, out.Histogram, out.Summary = v.Gauge, v.Counter, v.Untyped, v.Histogram, v.Summary
	return s.err
}
