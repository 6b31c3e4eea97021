package main

import (
	"context"
	"fmt"
	"sync/atomic"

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
	tail := func(ctx context.Context, _ string) error { return consumeTail(ctx, o, c) }
	return []consumer{{fmt.Sprintf("group of %d parts", o.parts), cluster.Group, group}, {"plain tail", cluster.Group, tail}}, group(ctx, "warm-up")
}

func consumeGroup(ctx context.Context, o *options, c *client.Client, name string) error {
	if _, _, err := c.CreateGroup(ctx, name, client.GroupConfig{Prefix: prefix, Parts: o.parts, From: "start"}); err != nil {
		return err
	}
	consuming, stop := context.WithCancel(ctx)
	defer stop()
	var count atomic.Int64
	err := c.Consume(consuming, name, client.ConsumeOptions{}, func(_ context.Context, b client.Batch) error {
		if count.Add(int64(len(b.Events))) >= int64(o.events) {
			stop()
		}
		return nil
	})
	if err == nil && count.Load() != int64(o.events) {
		return fmt.Errorf("%d of %d events have come", count.Load(), o.events)
	}
	return err
}

func consumeTail(ctx context.Context, o *options, c *client.Client) error {
	count := 0
	for x, err := range c.Tail(ctx, client.TailOptions{Prefix: prefix, After: "start"}) {
		if err != nil {
			return err
		}
		if x.Mark == nil {
			count++
		}
		if count == o.events {
			break
		}
	}
	return nil
}
