package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"sync"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/scripts/compare/internal/servers"
)

const prefix = "bench/"

func loadDunlin(ctx context.Context, o *options, cluster *servers.Dunlin) ([]consumer, error) {
	c, err := client.New(client.Config{Nodes: cluster.URLs()})
	if err != nil {
		return nil, err
	}
	for first := 0; first < o.events; first += batchEvents {
		events := make([]client.Event, min(batchEvents, o.events-first))
		for i := range events {
			stream, data := logEvent(first + i)
			events[i] = client.Event{Stream: fmt.Sprint(prefix, stream), Data: data}
		}
		if _, err := c.AppendBatch(ctx, events, "all"); err != nil {
			return nil, err
		}
	}
	group := func(ctx context.Context, name string) error { return consumeGroup(ctx, o, c, name) }
	tails := func(parts int) func(context.Context, string) error {
		return func(ctx context.Context, _ string) error { return consumeTails(ctx, o, c, parts) }
	}
	return []consumer{
		{fmt.Sprintf("group of %d parts", o.parts), cluster.Group, group},
		{"a plain tail for each part", cluster.Group, tails(o.parts)},
		{"one plain tail", cluster.Group, tails(1)},
	}, group(ctx, "warm-up")
}

func consumeGroup(ctx context.Context, o *options, c *client.Client, name string) error {
	if _, _, err := c.CreateGroup(ctx, name, client.GroupConfig{Prefix: prefix, Parts: o.parts, From: "start"}); err != nil {
		return err
	}
	consuming, stop := context.WithCancel(ctx)
	defer stop()
	got := received{ids: map[string]bool{}}
	defer got.report()
	options := client.ConsumeOptions{OnError: func(err error) { log.Print(err) }}
	err := c.Consume(consuming, name, options, func(_ context.Context, b client.Batch) error {
		if got.add(b.Events...) == o.events {
			stop()
		}
		return nil
	})
	return errors.Join(err, ctx.Err())
}

func consumeTails(ctx context.Context, o *options, c *client.Client, parts int) error {
	got := received{ids: map[string]bool{}}
	defer got.report()
	tailing, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	var running sync.WaitGroup
	for part := range parts {
		running.Go(func() {
			for x, err := range c.Tail(tailing, client.TailOptions{Prefix: prefix, Part: fmt.Sprint(part+1, "/", parts), After: "start"}) {
				if err != nil || (x.Mark == nil && got.add(x.Event) == o.events) {
					stop(err)
				}
			}
		})
	}
	running.Wait()
	if len(got.ids) < o.events {
		return context.Cause(tailing)
	}
	return nil
}

// received counts distinct events, because a tail may repeat some.
type received struct {
	mu    sync.Mutex // guards the fields below
	ids   map[string]bool
	total int
}

func (r *received) add(events ...client.Event) (distinct int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.total += len(events)
	for _, e := range events {
		r.ids[e.ID] = true
	}
	return len(r.ids)
}

func (r *received) report() {
	if repeats := r.total - len(r.ids); repeats > 0 {
		log.Printf("%d events came twice", repeats)
	}
}
