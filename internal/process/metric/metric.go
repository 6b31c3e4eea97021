// Package metric makes Prometheus metrics and registers each as it is made, so that none can be
// counted and yet be missing from /metrics.
package metric

import "github.com/prometheus/client_golang/prometheus"

// Set makes the metrics whose names share a prefix. It is not safe for concurrent use.
type Set struct {
	reg    prometheus.Registerer // nil registers nothing
	prefix string
	must   bool
	err    error
}

// NewSet returns a Set that keeps the first failed registration for Err.
func NewSet(reg prometheus.Registerer, prefix string) *Set { return &Set{reg: reg, prefix: prefix} }

// MustSet returns a Set that panics when a registration fails.
func MustSet(reg prometheus.Registerer, prefix string) *Set {
	return &Set{reg: reg, prefix: prefix, must: true}
}

// Err is the error of the first registration that failed.
func (s *Set) Err() error { return s.err }

// Add registers a collector that the Set has no method for. The collector has its full name.
func Add[C prometheus.Collector](s *Set, c C) C {
	switch {
	case s.reg == nil:
	case s.must:
		s.reg.MustRegister(c)
	case s.err == nil:
		s.err = s.reg.Register(c)
	}
	return c
}

// Counter makes a counter.
func (s *Set) Counter(name, help string) prometheus.Counter {
	return Add(s, prometheus.NewCounter(prometheus.CounterOpts{Name: s.prefix + name, Help: help}))
}

// Counters makes a counter with labels.
func (s *Set) Counters(name, help string, labels ...string) *prometheus.CounterVec {
	return Add(s, prometheus.NewCounterVec(prometheus.CounterOpts{Name: s.prefix + name, Help: help}, labels))
}

// Gauge makes a gauge.
func (s *Set) Gauge(name, help string) prometheus.Gauge {
	return Add(s, prometheus.NewGauge(prometheus.GaugeOpts{Name: s.prefix + name, Help: help}))
}

// Gauges makes a gauge with labels.
func (s *Set) Gauges(name, help string, labels ...string) *prometheus.GaugeVec {
	return Add(s, prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: s.prefix + name, Help: help}, labels))
}

// GaugeFunc makes a gauge that calls value at each scrape.
func (s *Set) GaugeFunc(name, help string, value func() float64) {
	Add(s, prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: s.prefix + name, Help: help}, value))
}
