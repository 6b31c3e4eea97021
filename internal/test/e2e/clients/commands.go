package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dunlindb/dunlin/client"
)

func (p *program) run(ctx context.Context, c *command) (any, error) {
	event := client.Event{Type: c.Type, Data: c.Data}
	switch c.Op {
	case "append":
		return p.db.Append(ctx, c.Stream, event, c.W)
	case "append_many":
		return p.db.AppendBatch(ctx, c.Events, c.W)
	case "produce":
		return nil, p.produce(ctx, c)
	case "append_if", "append_many_if":
		if c.Op == "append_if" {
			c.Events = []client.Event{event}
		}
		return p.db.AppendIf(ctx, c.Stream, c.Events, client.Condition{Match: c.Last, NoneMatch: c.Last == ""})
	case "read":
		options := client.ReadOptions{From: formatTime(c.Since), To: formatTime(c.Until), Desc: c.Desc, Limit: c.Limit, Level: c.R}
		return nil, emitAll(c, p.db.Events(ctx, c.Stream, options))
	case "query":
		return nil, emitAll(c, p.db.Query(ctx, c.Query, client.QueryOptions{From: c.Since, To: c.Until, Desc: c.Desc, Limit: c.Limit}))
	case "query_metric":
		return p.queryMetric(ctx, c)
	case "list_streams":
		return p.listStreams(ctx, c)
	case "delete_stream":
		return nil, p.db.DeleteStream(ctx, c.Stream, "")
	case "erase":
		return p.erase(ctx, c)
	case "put", "delete":
		return nil, p.write(ctx, c)
	case "put_many":
		return p.putMany(ctx, c)
	case "update":
		return nil, p.update(ctx, c)
	case "list_keys":
		return p.listKeys(ctx, c)
	case "receipts":
		return p.receipts(ctx, c)
	case "get":
		v, err := p.db.Get(ctx, c.Bucket, c.Key, c.R)
		if problem, ok := errors.AsType[*client.Problem](err); ok && problem.Status == http.StatusNotFound {
			return nil, nil
		}
		return object{"value": v.Data, "version": v.Version, "expires": v.Expires}, err
	case "tail":
		return nil, p.tail(ctx, c)
	case "consume":
		return nil, p.consume(ctx, c)
	case "return", "stop":
		p.mu.Lock()
		defer p.mu.Unlock()
		if c.Op == "stop" {
			p.stops[c.Call]()
		} else {
			p.returns[c.Call] <- c.Fail
		}
		return nil, nil
	case "flood":
		return p.flood(ctx, c)
	}
	return nil, fmt.Errorf("there is no command %q", c.Op)
}

func formatTime(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return client.FormatTime(t)
}

func seconds(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }

func emitAll[T any](c *command, items iter.Seq2[T, error]) error {
	for item, err := range items {
		if err != nil {
			return err
		}
		emit(c, "item", item)
	}
	return nil
}

// produce uses Load, which is the Go client's way to write without waiting for each event.
func (p *program) produce(ctx context.Context, c *command) error {
	result, err := p.db.Load(ctx, func() ([]byte, error) {
		if len(c.Events) == 0 {
			return nil, io.EOF
		}
		event := c.Events[0]
		c.Events = c.Events[1:]
		event.ID = p.db.NewID(time.Now()).String()
		return json.Marshal(event)
	}, client.LoadOptions{Level: c.W})
	if err == nil && result.Failed > 0 {
		return result.Errors[0].Problem
	}
	return err
}

func (p *program) queryMetric(ctx context.Context, c *command) (result []object, err error) {
	all, err := p.db.QueryMetric(ctx, c.Query, client.QueryOptions{})
	for _, series := range all {
		result = append(result, object{"labels": series.Labels, "value": series.Points[0].Value})
	}
	return result, err
}

func (p *program) write(ctx context.Context, c *command) error {
	condition := client.Condition{Match: c.IfMatch, NoneMatch: c.IfAbsent}
	plain := condition == client.Condition{}
	switch {
	case c.Op == "delete" && plain:
		return p.db.Delete(ctx, c.Bucket, c.Key, c.W)
	case c.Op == "delete":
		return p.db.DeleteIf(ctx, c.Bucket, c.Key, condition)
	case plain:
		return p.db.Put(ctx, c.Bucket, c.Key, client.Value{Data: c.Value}, seconds(c.TTL), c.W)
	}
	_, err := p.db.PutIf(ctx, c.Bucket, c.Key, client.Value{Data: c.Value}, seconds(c.TTL), condition)
	return err
}

func (p *program) tail(ctx context.Context, c *command) error {
	for item, err := range p.db.Tail(ctx, client.TailOptions{Stream: c.Stream, Prefix: c.Prefix, After: c.After}) {
		if err != nil {
			return err
		}
		if item.Mark != nil {
			emit(c, "item", object{"after": item.Mark.After})
			continue
		}
		emit(c, "item", item.Event)
		if c.Limit--; c.Limit == 0 {
			break
		}
	}
	return nil
}

func (p *program) consume(ctx context.Context, c *command) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	p.mu.Lock()
	p.stops[c.N] = stop
	p.mu.Unlock()
	options := client.ConsumeOptions{BatchSize: c.BatchSize, Attempts: c.Attempts, DeadLetter: c.DeadLetter}
	return p.db.Consume(ctx, c.Group, options, func(_ context.Context, b client.Batch) error {
		fails := make(chan bool, 1)
		p.mu.Lock()
		p.calls++
		call := p.calls
		p.returns[call] = fails
		p.mu.Unlock()
		emit(c, "item", object{"call": call, "events": b.Events})
		if <-fails {
			return errors.New("the handler has met poison")
		}
		return nil
	})
}

func (p *program) flood(ctx context.Context, c *command) (int64, error) {
	end := time.Now().Add(seconds(c.Seconds))
	var appends atomic.Int64
	var callers sync.WaitGroup
	errs := make([]error, c.Callers)
	for i := range c.Callers {
		callers.Go(func() {
			for stream := fmt.Sprint(c.Stream, i); errs[i] == nil && time.Now().Before(end); appends.Add(1) {
				_, errs[i] = p.db.Append(ctx, stream, client.Event{Data: c.Data}, "")
			}
		})
	}
	callers.Wait()
	return appends.Load(), errors.Join(errs...)
}
