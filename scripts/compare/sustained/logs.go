package main

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/test/eventgen"
	"github.com/dunlindb/dunlin/scripts/compare/internal/servers"
)

func logLoad(logs eventgen.Logs) load {
	began := time.Now()
	return load{
		open: func(_ context.Context, cluster *servers.Dunlin) (feed, error) {
			return newLogFeed(logs, cluster.URLs())
		},
		appendJSON: func(dst []byte, first int64) []byte {
			const perEvent = 20 * time.Microsecond
			for i, at := range batchTimes(began.Add(time.Duration(first) * perEvent)) {
				dst = logs.AppendLine(dst, first+int64(i), at)
			}
			return dst
		},
	}
}

// batchTimes returns the times of a batch that a shipper has collected until now.
func batchTimes(now time.Time) (times [batchSize]time.Time) {
	at := now.Truncate(time.Millisecond)
	for i := batchSize - 1; i >= 0; i-- {
		times[i] = at
		at = at.Add(-rand.N[time.Duration](10) * time.Millisecond)
	}
	return times
}

// logFeed writes log events through the Go client. Each writer has its own, as shippers do.
type logFeed struct {
	logs    eventgen.Logs
	clients [writers]*client.Client

	mu    sync.Mutex // guards known
	known []knownEvent
}

// knownEvent can be read by its id. There is one from each batch.
type knownEvent struct {
	n  int64
	id string
}

func newLogFeed(logs eventgen.Logs, urls []string) (feed, error) {
	f := &logFeed{logs: logs}
	for i := range f.clients {
		var err error
		// A node that sheds load is slow, which the latency shows, but has not failed.
		if f.clients[i], err = client.New(client.Config{Nodes: urls, Attempts: 90}); err != nil {
			return nil, err
		}
	}
	return f, nil
}

func (f *logFeed) close() {
	for _, c := range f.clients {
		c.Close()
	}
}

func (f *logFeed) streamName(n int64) string {
	return string(eventgen.AppendStreamName(make([]byte, 0, 32), f.logs.Stream(n)))
}

func (f *logFeed) write(ctx context.Context, writer int, first int64) error {
	c := f.clients[writer]
	events := make([]client.Event, batchSize)
	text := make([]byte, 0, batchSize*256)
	for i, at := range batchTimes(time.Now()) {
		n, from := first+int64(i), len(text)
		var kind string
		text, kind = f.logs.AppendData(text, n)
		events[i] = client.Event{Stream: f.streamName(n), ID: c.NewID(at).String(), Type: kind, Data: text[from:]}
	}
	if _, err := c.AppendBatch(ctx, events, "quorum"); err != nil {
		return err
	}
	i := rand.IntN(batchSize)
	f.mu.Lock()
	defer f.mu.Unlock()
	f.known = append(f.known, knownEvent{first + int64(i), events[i].ID})
	return nil
}

func (f *logFeed) readOne(ctx context.Context, _ int64) error {
	f.mu.Lock()
	want := f.known[rand.IntN(len(f.known))]
	f.mu.Unlock()
	got, err := f.clients[0].Event(ctx, f.streamName(want.n), want.id, "quorum")
	if err != nil {
		return fmt.Errorf("acknowledged event %s of %s: %w", want.id, f.streamName(want.n), err)
	}
	if data, kind := f.logs.AppendData(nil, want.n); got.Type != kind || !bytes.Equal(got.Data, data) {
		return fmt.Errorf("event %s is %s %s, but was written as %s %s", want.id, got.Type, got.Data, kind, data)
	}
	return nil
}

func (f *logFeed) readPage(ctx context.Context, stored int64) error {
	stream := f.streamName(rand.Int64N(stored))
	page, err := f.clients[0].Page(ctx, stream, client.ReadOptions{Desc: true, Level: "quorum"}, 100, "")
	if err == nil && len(page.Events) == 0 {
		err = fmt.Errorf("stream %s has lost its events", stream)
	}
	return err
}

// verify reads one stream in 199, from all replicas. A prime takes in every service.
func (f *logFeed) verify(ctx context.Context, stored int64) (checked int64, err error) {
	sample := map[int][]int64{}
	for n := range stored {
		if stream := f.logs.Stream(n); stream%199 == f.logs.Stream(0)%199 {
			sample[stream] = append(sample[stream], n)
		}
	}
	for _, numbers := range sample {
		if err := f.verifyStream(ctx, numbers); err != nil {
			return 0, fmt.Errorf("stream %s: %w", f.streamName(numbers[0]), err)
		}
		checked += int64(len(numbers))
	}
	return checked, nil
}

func (f *logFeed) verifyStream(ctx context.Context, numbers []int64) error {
	missing := map[string]int{} // how often each content is still expected
	for _, n := range numbers {
		data, kind := f.logs.AppendData(nil, n)
		missing[kind+string(data)]++
	}
	found := 0
	for got, err := range f.clients[0].Events(ctx, f.streamName(numbers[0]), client.ReadOptions{Level: "all"}) {
		if err != nil {
			return err
		}
		content := got.Type + string(got.Data)
		if missing[content] == 0 {
			return fmt.Errorf("event %s is a duplicate, or was never written: %s", got.ID, got.Data)
		}
		missing[content]--
		found++
	}
	if found != len(numbers) {
		return fmt.Errorf("%d events were acknowledged, but %d can be read", len(numbers), found)
	}
	return nil
}
