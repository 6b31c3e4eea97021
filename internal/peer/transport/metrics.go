package transport

import (
	"fmt"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/metric"
)

// metrics are the package's counters. What has a value per peer is collected
// from the peers when it is asked for.
type metrics struct {
	answerSeconds             *prometheus.HistogramVec // by operation
	applySeconds              prometheus.Observer
	requestItems, answerItems prometheus.Observer

	sentBytes, receivedBytes prometheus.Counter
	savedBytes               prometheus.Counter
	timeouts, overloads      prometheus.Counter
	lateAnswers              prometheus.Counter
	unknownAnswers           prometheus.Counter
	expired                  prometheus.Counter
	shed                     *prometheus.CounterVec // what: slots, reads, answers, control
	reconnects               prometheus.Counter
	refusedConnections       *prometheus.CounterVec // reason
	refusedHellos            *prometheus.CounterVec // end: ours, theirs
	refusedFrames            prometheus.Counter
	skewedFrames             prometheus.Counter
	sweeps                   prometheus.Counter
}

// latencyOf is the histogram of a kind of request.
func (t *Transport) latencyOf(kind wire.Kind) prometheus.Observer {
	if kind == wire.KindApply {
		return t.metrics.applySeconds
	}
	return t.endpoints[kind].latency
}

// newMetrics makes the metrics and registers them.
func newMetrics(reg prometheus.Registerer) (*metrics, error) {
	set := metric.NewSet(reg, "dunlin_transport_")
	histogram := func(name, help, label string, buckets []float64) *prometheus.HistogramVec {
		return metric.Add(set, prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name: "dunlin_transport_" + name, Help: help, Buckets: buckets,
			NativeHistogramBucketFactor: 1.1, NativeHistogramMaxBucketNumber: 100,
		}, []string{label}))
	}
	answers := histogram("answer_seconds", "Time from queueing a request for a peer to its response, by operation.", "op",
		prometheus.ExponentialBuckets(100e-6, 2, 16))
	items := histogram("frame_items", "Number of requests or responses in each frame sent to a peer.", "role",
		prometheus.ExponentialBuckets(1, 2, 12))
	m := &metrics{
		applySeconds:       answers.WithLabelValues("apply"),
		answerSeconds:      answers,
		requestItems:       items.WithLabelValues("request"),
		answerItems:        items.WithLabelValues("answer"),
		sentBytes:          set.Counter("sent_bytes_total", "Bytes sent to peers, after compression and before encryption."),
		receivedBytes:      set.Counter("received_bytes_total", "Bytes received from peers, after decryption and before decompression."),
		savedBytes:         set.Counter("compression_saved_bytes_total", "Bytes by which compression has shortened messages to peers."),
		timeouts:           set.Counter("timeouts_total", "Requests to peers that timed out."),
		overloads:          set.Counter("overloads_total", "Requests not sent because too many requests or bytes were in flight to the peer."),
		lateAnswers:        set.Counter("late_answers_total", "Responses from peers that arrived after the request had timed out or been cancelled."),
		unknownAnswers:     set.Counter("unknown_answers_total", "Responses from peers that match no open request."),
		expired:            set.Counter("expired_requests_total", "Requests from peers dropped because their deadline had passed."),
		shed:               set.Counters("shed_requests_total", "Requests from peers refused because a limit was reached, by limit.", "bound"),
		reconnects:         set.Counter("reconnects_total", "Attempts to connect to a peer after the first."),
		refusedConnections: set.Counters("refused_connections_total", "Inbound internode connections closed before the handshake completed, by reason.", "reason"),
		refusedHellos:      set.Counters("refused_hellos_total", "Internode handshakes refused, by the end that refused: ours or theirs.", "end"),
		refusedFrames:      set.Counter("refused_frames_total", "Frames from peers that could not be decoded. Each closes its connection."),
		sweeps:             set.Counter("sweeps_total", "Checks of open internode requests for expired deadlines. None run while no request is open."),
		skewedFrames:       set.Counter("skewed_frames_total", "Frames from peers whose timestamp was ignored because it was too far ahead of this node's clock."),
	}
	if err := set.Err(); err != nil {
		return nil, fmt.Errorf("transport: register metrics: %w", err)
	}
	return m, nil
}

// peerDescs describe what peerCollector exports.
type peerDescs struct {
	connected, slots, bytes, owes, latency, offset *prometheus.Desc
}

// peerCollector exports the state of every peer at the time of the scrape.
type peerCollector struct {
	t *Transport
	d peerDescs
}

func newPeerCollector(t *Transport) *peerCollector {
	desc := func(name, help string) *prometheus.Desc {
		return prometheus.NewDesc("dunlin_transport_peer_"+name, help, []string{"peer"}, nil)
	}
	return &peerCollector{t: t, d: peerDescs{
		connected: desc("connected", "1 if this node has an established connection to the peer, else 0."),
		slots:     desc("slots_in_flight", "Requests to the peer that await a response."),
		bytes:     desc("queue_bytes", "Bytes of the requests to the peer that await a response."),
		owes:      desc("owes_writes_seconds", "How long the peer has had pending writes without acknowledging any. Above 3 seconds, it counts as dead for writes."),
		latency:   desc("latency_seconds", "Moving average of the peer's response time."),
		offset:    desc("clock_offset_seconds", "The peer's clock minus this node's clock, including the one-way network delay."),
	}}
}

// Describe implements prometheus.Collector.
func (c *peerCollector) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{c.d.connected, c.d.slots, c.d.bytes, c.d.owes, c.d.latency, c.d.offset} {
		ch <- d
	}
}

// Collect implements prometheus.Collector.
func (c *peerCollector) Collect(ch chan<- prometheus.Metric) {
	for _, p := range c.t.peers.Load().list {
		id := p.ID.String()
		used, bytes := p.load()
		state := p.state(c.t.now())
		gauge := func(d *prometheus.Desc, v float64) {
			ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v, id)
		}
		gauge(c.d.slots, float64(used))
		gauge(c.d.bytes, float64(bytes))
		gauge(c.d.owes, state.OwesWrites.Seconds())
		gauge(c.d.latency, state.Latency.Seconds())
		offset, _ := p.offset()
		gauge(c.d.offset, offset.Seconds())
		if state.Connected {
			gauge(c.d.connected, 1)
		} else {
			gauge(c.d.connected, 0)
		}
	}
}
