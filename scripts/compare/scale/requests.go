package scale

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"github.com/dunlindb/dunlin/scripts/compare/internal/loop"
)

const (
	writers = 16
	readers = 8
)

// write stores at least so many more events, in whole batches.
func (d *side) write(ctx context.Context, events int64) error {
	began := time.Now()
	batches := (events + d.events.batch - 1) / d.events.batch
	send := d.sendEvents
	if d.events.sensors > 0 {
		send = d.sendReadings
	}
	err := send(ctx, batches)
	d.stored += batches * d.events.batch
	d.lastWrite = time.Now()
	d.step.Events += batches * d.events.batch
	d.step.Seconds += time.Since(began).Seconds()
	return err
}

func (d *side) sendEvents(ctx context.Context, batches int64) error {
	var buffers [writers][]byte
	return loop.Each(ctx, writers, batches, func(ctx context.Context, writer int, i int64) error {
		buffers[writer] = d.events.appendBatch(buffers[writer][:0], d.stored+i*d.events.batch, d.written)
		// A request that timed out might store its rows twice.
		_, err := d.request(ctx, http.MethodPost, "/v1/events?w=all&timeout=30s", buffers[writer])
		return err
	})
}

// appendMore writes 1 % more events.
func (d *side) appendMore(ctx context.Context) error { return d.write(ctx, max(d.stored/100, 1)) }

func streamPath(stream int) string { return "/v1/streams/" + url.PathEscape(streamName(stream)) }

// deleteStream deletes the stream of the first event.
func (d *side) deleteStream(ctx context.Context) error {
	stream := d.events.logs.Stream(0)
	d.step.Events = int64(d.written[stream].count.Load())
	d.written.forget(stream)
	d.deletedBefore = d.stored
	_, err := d.request(ctx, http.MethodDelete, streamPath(stream)+"?w=all", nil)
	d.lastWrite = time.Now()
	return err
}

// storedEvent is an event in a response.
type storedEvent struct {
	ID, Type string
	Data     json.RawMessage
}

// read measures point reads and pages. All sides read the same events, from all over the store.
func (d *side) read(ctx context.Context) (err error) {
	if d.step.PointCPU, err = d.readMany(ctx, 1000, d.readOne); err != nil {
		return err
	}
	d.step.PageCPU, err = d.readMany(ctx, 250, d.readPage)
	return err
}

// readMany returns the nodes' CPU for a read, in microseconds.
func (d *side) readMany(ctx context.Context, count int64, read func(ctx context.Context, n int64) error) (float64, error) {
	before := d.Usage()
	err := loop.Each(ctx, readers, count, func(ctx context.Context, _ int, i int64) error {
		n := int64(float64(scatter(i)) / (1 << 32) * float64(d.stored))
		if n < d.deletedBefore && d.events.logs.Stream(n) == d.events.logs.Stream(0) {
			return nil
		}
		return read(ctx, n)
	})
	return d.Usage().Since(before).CPU.Seconds() * 1e6 / float64(count), err
}

func (d *side) readOne(ctx context.Context, n int64) error {
	path := streamPath(d.events.logs.Stream(n)) + "/events/" + d.events.id(n).String()
	var got storedEvent
	if err := d.get(ctx, path, &got); err != nil {
		return err
	}
	if data, kind := d.events.appendData(nil, n); got.Type != kind || !bytes.Equal(got.Data, data) {
		return fmt.Errorf("%s is %s %.300s, but was written as %s %.300s", path, got.Type, got.Data, kind, data)
	}
	return nil
}

// readPage reads the newest 100 events of the stream of event n.
func (d *side) readPage(ctx context.Context, n int64) error {
	stream := d.events.logs.Stream(n)
	var page struct {
		Events []struct{}
		Next   *string
	}
	if err := d.get(ctx, streamPath(stream)+"/events?order=desc&limit=100", &page); err != nil {
		return err
	}
	want := min(int(d.written[stream].count.Load()), 100)
	if len(page.Events) > want || (len(page.Events) < want && page.Next == nil) {
		return fmt.Errorf("a page of %s has %d events, and should have %d", streamName(stream), len(page.Events), want)
	}
	return nil
}

func (d *side) get(ctx context.Context, path string, into any) error {
	body, err := d.request(ctx, http.MethodGet, path, nil)
	if err != nil {
		return err
	}
	return json.Unmarshal(body, into)
}
