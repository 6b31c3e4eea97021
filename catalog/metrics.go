package catalog

import (
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
)

// metrics are the catalog's counters. Labels have few values, all from code.
type metrics struct {
	generation prometheus.Gauge
	version    prometheus.Gauge
	format     prometheus.Gauge
	features   prometheus.Gauge
	members    prometheus.Gauge
	replacing  prometheus.Gauge
	adoptions  prometheus.Counter
	proposals  *prometheus.CounterVec
	ballots    prometheus.Counter
	retries    prometheus.Counter
	pulls      *prometheus.CounterVec
	refusals   *prometheus.CounterVec
	conflicts  prometheus.Counter
	dropped    prometheus.Counter
	takenBack  prometheus.Counter
}

func newMetrics(r prometheus.Registerer) *metrics {
	with := promauto.With(r)
	gauge := func(name, help string) prometheus.Gauge {
		return with.NewGauge(prometheus.GaugeOpts{Name: "dunlin_catalog_" + name, Help: help})
	}
	counter := func(name, help string) prometheus.Counter {
		return with.NewCounter(prometheus.CounterOpts{Name: "dunlin_catalog_" + name, Help: help})
	}
	counters := func(name, help string, labels ...string) *prometheus.CounterVec {
		return with.NewCounterVec(prometheus.CounterOpts{Name: "dunlin_catalog_" + name, Help: help}, labels)
	}
	return &metrics{
		generation: gauge("generation", "Generation of this node's catalog. It rises when the catalog is recovered after the loss of a majority."),
		version:    gauge("version", "Version of this node's catalog (members, schema and users); 0 before the node has one."),
		format:     gauge("format", "Format of this node's catalog. CQL is served from format 6, which needs all members to run 0.2 or later."),
		features:   gauge("feature_level", "Feature level of the cluster. It rises when all members support a higher one; older releases are then refused."),
		members:    gauge("members", "Number of cluster members in this node's catalog."),
		replacing:  gauge("replacing", "1 while the next node to join will replace a dead member, else 0."),
		adoptions:  counter("adoptions_total", "New catalog versions that this node applied."),
		proposals:  counters("proposals_total", "Catalog changes proposed by this node, by outcome.", "outcome"),
		ballots:    counter("ballots_total", "Paxos ballots that this node started to change the catalog."),
		retries:    counter("retries_total", "Paxos ballots retried because they were rejected or reached no majority."),
		pulls:      counters("pulls_total", "Requests to peers for a newer catalog, by outcome.", "outcome"),
		refusals:   counters("refusals_total", "Peers refused because of the identity they presented, by reason.", "reason"),
		conflicts:  counter("conflicts_total", "Catalogs seen on peers that contradict this node's. Any value above 0 means that consensus was violated."),
		dropped:    counter("news_dropped_total", "Announcements of a newer catalog that were dropped because too many were queued."),
		takenBack:  counter("replacements_taken_back_total", "Times that this node cancelled its own pending replacement, because it is alive."),
	}
}

// serve shows a document in the gauges.
func (m *metrics) serve(e *decided) {
	m.generation.Set(float64(e.doc.Generation))
	m.version.Set(float64(e.doc.Number))
	m.format.Set(float64(e.doc.Format))
	m.features.Set(float64(e.doc.FeatureLevel()))
	m.members.Set(float64(len(e.doc.Layout.Members)))
	m.replacing.Set(0)
	if e.doc.Replacing != nil {
		m.replacing.Set(1)
	}
}
