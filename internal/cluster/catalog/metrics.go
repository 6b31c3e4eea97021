package catalog

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/internal/process/metric"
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
	set := metric.MustSet(r, "dunlin_catalog_")
	return &metrics{
		generation: set.Gauge("generation", "Generation of this node's catalog. It rises when the catalog is recovered after the loss of a majority."),
		version:    set.Gauge("version", "Version of this node's catalog (members, schema and users); 0 before the node has one."),
		format:     set.Gauge("format", "Format of this node's catalog. CQL is served from format 6, which needs all members to run 0.2 or later."),
		features:   set.Gauge("feature_level", "Feature level of the cluster. It rises when all members support a higher one; older releases are then refused."),
		members:    set.Gauge("members", "Number of cluster members in this node's catalog."),
		replacing:  set.Gauge("replacing", "1 while the next node to join will replace a dead member, else 0."),
		adoptions:  set.Counter("adoptions_total", "New catalog versions that this node applied."),
		proposals:  set.Counters("proposals_total", "Catalog changes proposed by this node, by outcome.", "outcome"),
		ballots:    set.Counter("ballots_total", "Paxos ballots that this node started to change the catalog."),
		retries:    set.Counter("retries_total", "Paxos ballots retried because they were rejected or reached no majority."),
		pulls:      set.Counters("pulls_total", "Requests to peers for a newer catalog, by outcome.", "outcome"),
		refusals:   set.Counters("refusals_total", "Peers refused because of the identity they presented, by reason.", "reason"),
		conflicts:  set.Counter("conflicts_total", "Catalogs seen on peers that contradict this node's. Any value above 0 means that consensus was violated."),
		dropped:    set.Counter("news_dropped_total", "Announcements of a newer catalog that were dropped because too many were queued."),
		takenBack:  set.Counter("replacements_taken_back_total", "Times that this node cancelled its own pending replacement, because it is alive."),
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
