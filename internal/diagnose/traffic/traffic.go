package traffic

import (
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
)

// Cluster is the response to GET /v1/traffic.
type Cluster struct {
	Members map[string]*Counters `json:"members"` // by id
	// Silent are the members that are down, or did not respond in time.
	Silent []string `json:"silent"`
}

// Counters is what one node has coordinated. It is sent between nodes as JSON, so fields may only be added.
type Counters struct {
	// UptimeSeconds dates the reading on the node's monotonic clock, and reveals a restart.
	UptimeSeconds float64   `json:"uptime_seconds"`
	RowsWritten   float64   `json:"rows_written"`
	RowsRead      float64   `json:"rows_read"`
	Failed        float64   `json:"failed"` // requests; not those that were invalid, canceled or throttled
	Writes        Latencies `json:"writes"`
	Reads         Latencies `json:"reads"`
	// Earlier are the readings that the node has kept, the oldest first. They are sent only on request.
	Earlier []*Counters `json:"earlier,omitempty"`
}

// Latencies counts requests by bucket. Bucket i ends at 2^(i/8) seconds, where bucket i+1 begins.
// The counts start again from zero when Prometheus's library resets a histogram, at most once an hour.
type Latencies map[int]uint64

// latencySchema is the resolution of Latencies, as Prometheus's native histograms name it.
const latencySchema = 3

// Meter is a prometheus.Registerer that keeps a second registry of its collectors. Reading that one
// avoids the node's other metrics, some of which query the storage engine.
type Meter struct {
	prometheus.Registerer
	own  *prometheus.Registry
	kept atomic.Pointer[[]*Counters]
}

// NewMeter returns a Meter that also registers with next.
func NewMeter(next prometheus.Registerer) *Meter {
	return &Meter{Registerer: next, own: prometheus.NewRegistry()}
}

// Register implements prometheus.Registerer.
func (m *Meter) Register(c prometheus.Collector) error {
	return errors.Join(m.Registerer.Register(c), m.own.Register(c))
}

// Read returns the present counters.
func (m *Meter) Read(uptime time.Duration) (*Counters, error) {
	families, err := m.own.Gather()
	if err != nil {
		return nil, err
	}
	c := &Counters{UptimeSeconds: uptime.Seconds(), Writes: Latencies{}, Reads: Latencies{}}
	for _, family := range families {
		for _, metric := range family.Metric {
			c.add(family.GetName(), metric)
		}
	}
	return c, nil
}

// historyLength is how far back the console's charts go.
const historyLength = 10 * time.Minute

// Keep adds a reading to Earlier, and forgets those that are too old. Only one goroutine may call it.
func (m *Meter) Keep(uptime time.Duration) error {
	reading, err := m.Read(uptime)
	if err != nil {
		return err
	}
	kept := slices.DeleteFunc(slices.Clone(m.Earlier()), func(c *Counters) bool {
		return c.UptimeSeconds < (uptime - historyLength).Seconds()
	})
	m.kept.Store(new(append(kept, reading)))
	return nil
}

// Earlier returns the kept readings, the oldest first. The caller must not change them.
func (m *Meter) Earlier() []*Counters {
	if kept := m.kept.Load(); kept != nil {
		return *kept
	}
	return nil
}

func (c *Counters) add(name string, m *dto.Metric) {
	switch name {
	case "dunlin_coordinator_rows_written_total":
		c.RowsWritten += m.Counter.GetValue()
	case "dunlin_coordinator_rows_read_total":
		c.RowsRead += m.Counter.GetValue()
	case "dunlin_coordinator_requests_total":
		if label(m, "outcome") == "failed" {
			c.Failed += m.Counter.GetValue()
		}
	case "dunlin_coordinator_request_duration_seconds":
		switch label(m, "op") {
		case "write":
			c.Writes.add(m.Histogram)
		case "read":
			c.Reads.add(m.Histogram)
		}
	}
}

func label(m *dto.Metric, name string) string {
	for _, pair := range m.Label {
		if pair.GetName() == name {
			return pair.GetValue()
		}
	}
	return ""
}

// add counts a native histogram. Its spans give the indexes of its buckets, each relative to the end
// of the span before, and each bucket's count is relative to the bucket before.
func (l Latencies) add(h *dto.Histogram) {
	deltas := h.GetPositiveDelta()
	var index int
	var count int64
	for _, span := range h.GetPositiveSpan() {
		index += int(span.GetOffset())
		for range span.GetLength() {
			count += deltas[0]
			deltas = deltas[1:]
			if count > 0 {
				l[rescale(index, h.GetSchema())] += uint64(count)
			}
			index++
		}
	}
}

// rescale finds the bucket of Latencies that holds the upper bound of another schema's bucket.
// The library lowers a histogram's schema when it has too many buckets.
func rescale(index int, schema int32) int {
	if schema <= latencySchema {
		return index << (latencySchema - schema)
	}
	return (index-1)>>(schema-latencySchema) + 1
}
