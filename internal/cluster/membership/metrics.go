package membership

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/internal/process/metric"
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
	set := metric.NewSet(reg, "dunlin_membership_")
	m := &metrics{
		alive: set.Gauge("alive_nodes", "Nodes that are alive according to this node's gossip, including itself."),
		refused: set.Counters("refused_total",
			"Gossip packets, streams and nodes refused, by reason: malformed, wrong key, another cluster, or over a limit.", "kind", "reason"),
		sentBytes:     set.Counters("sent_bytes_total", "Gossip bytes sent.", "kind"),
		receivedBytes: set.Counters("received_bytes_total", "Gossip bytes received, including refused traffic.", "kind"),
		joins:         set.Counters("joins_total", "Attempts to reach a peer that gossip does not see as alive, by result.", "result"),
		transitions:   set.Counters("transitions_total", "Times that this node's gossip saw a peer become alive or dead.", "to"),
		suppressed:    set.Counter("suppressed_log_lines_total", "Gossip log lines suppressed by rate limiting."),
	}
	return m, set.Err()
}
