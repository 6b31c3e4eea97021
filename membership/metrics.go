package membership

import (
	"github.com/prometheus/client_golang/prometheus"
)

// metrics are the package's counters.
type metrics struct {
	alive         prometheus.Gauge
	refused       *prometheus.CounterVec // kind: packet, stream, node; reason
	sentBytes     *prometheus.CounterVec // kind: packet, stream
	receivedBytes *prometheus.CounterVec // kind: packet, stream
	joins         *prometheus.CounterVec // result: ok, failed
	transitions   *prometheus.CounterVec // to: alive, dead
	suppressed    prometheus.Counter
}

func newMetrics(reg prometheus.Registerer) (*metrics, error) {
	var all []prometheus.Collector
	counters := func(name, help string, labels ...string) *prometheus.CounterVec {
		c := prometheus.NewCounterVec(prometheus.CounterOpts{Name: "dunlin_membership_" + name, Help: help}, labels)
		all = append(all, c)
		return c
	}
	m := &metrics{
		alive: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "dunlin_membership_alive_nodes",
			Help: "Nodes that are alive according to this node's gossip, including itself.",
		}),
		refused: counters("refused_total",
			"Gossip packets, streams and nodes refused, by reason: malformed, wrong key, another cluster, or over a limit.", "kind", "reason"),
		sentBytes:     counters("sent_bytes_total", "Gossip bytes sent.", "kind"),
		receivedBytes: counters("received_bytes_total", "Gossip bytes received, including refused traffic.", "kind"),
		joins:         counters("joins_total", "Attempts to reach a peer that gossip does not see as alive, by result.", "result"),
		transitions:   counters("transitions_total", "Times that this node's gossip saw a peer become alive or dead.", "to"),
		suppressed: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "dunlin_membership_suppressed_log_lines_total",
			Help: "Gossip log lines suppressed by rate limiting.",
		}),
	}
	all = append(all, m.alive, m.suppressed)
	for _, c := range all {
		if err := reg.Register(c); err != nil {
			return nil, err
		}
	}
	return m, nil
}
