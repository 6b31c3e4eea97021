package wide

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/bench/eventgen"
	"github.com/dunlindb/dunlin/scripts/compare/internal/loop"
)

const batchSize = 100

var logs = eventgen.Scattered(1)

// load is one way of writing events.
type load struct {
	name, title string
	// write returns the latency of each call in milliseconds.
	write func(context.Context, *cluster, *schedule) ([]float64, error)
}

var loads = []load{
	{"http", "plain HTTP: batches of 100, to all nodes in rotation", postBatches},
	{"batch", "Go client: `AppendBatch` of 100", appendBatches},
}

func loadNames() (names []string) {
	for _, l := range loads {
		names = append(names, l.name)
	}
	return names
}

// schedule has the events of a turn.
type schedule struct {
	batches loop.Schedule
	first   int64 // the number of the first event
	written int64 // by run
}

// newSchedule takes a rate in events a second; 0 is as fast as possible. A cluster that cannot take
// the rate gets fewer events, and no longer turn.
func newSchedule(o *options, first int64, rate float64) *schedule {
	return &schedule{first: first, batches: loop.Schedule{Callers: o.callers, Rate: rate / batchSize, Length: o.each, DropBacklog: true}}
}

// run has each caller write a batch at a time. It returns the latencies in milliseconds, each from
// when its batch was sent.
func (s *schedule) run(ctx context.Context, write func(ctx context.Context, first int64) error) ([]float64, error) {
	latencies := make([][]float64, s.batches.Callers)
	batches, err := s.batches.Run(ctx, func(ctx context.Context, r loop.Request) error {
		sent := time.Now()
		err := write(ctx, s.first+r.Number*batchSize)
		latencies[r.Caller] = append(latencies[r.Caller], time.Since(sent).Seconds()*1000)
		return err
	})
	s.written = batches * batchSize
	return slices.Concat(latencies...), err
}

var plainClient = &http.Client{Timeout: time.Minute, Transport: &http.Transport{MaxIdleConnsPerHost: 1024, DisableCompression: true}}

// post sends the batch that begins with an event to the node whose turn it is.
func post(ctx context.Context, c *cluster, first int64) error {
	var body []byte
	for n := first; n < first+batchSize; n++ {
		body = logs.AppendLine(body, n, time.Now())
	}
	node := c.URLs()[first/batchSize%int64(len(c.Hosts))]
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, node+"/v1/events?w=quorum", bytes.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/x-ndjson")
	response, err := plainClient.Do(req)
	if err != nil {
		return err
	}
	defer func() { _ = response.Body.Close() }()
	summary, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s: %s", node, response.Status, summary)
	}
	return err
}

func postBatches(ctx context.Context, c *cluster, s *schedule) ([]float64, error) {
	return s.run(ctx, func(ctx context.Context, first int64) error { return post(ctx, c, first) })
}

func eventOf(n int64) client.Event {
	data, kind := logs.AppendData(nil, n)
	return client.Event{Stream: string(eventgen.AppendStreamName(nil, logs.Stream(n))), Type: kind, Data: data}
}

func appendBatches(ctx context.Context, c *cluster, s *schedule) ([]float64, error) {
	return s.run(ctx, func(ctx context.Context, first int64) error {
		events := make([]client.Event, batchSize)
		for i := range events {
			events[i] = eventOf(first + int64(i))
		}
		_, err := c.client.AppendBatch(ctx, events, "quorum")
		return err
	})
}
