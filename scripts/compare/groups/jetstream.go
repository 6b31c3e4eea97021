package main

import (
	"context"
	"fmt"
	"log"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/dunlindb/dunlin/scripts/compare/internal/servers"
)

// loadJetStream returns two consumers. One acknowledges each event, as workers that share a consumer
// must. The other acknowledges a batch at once, which is safe only for a single worker.
func loadJetStream(ctx context.Context, o *options, nodes servers.Group, url string) ([]consumer, error) {
	connection, err := nats.Connect(url, nats.RetryOnFailedConnect(true))
	if err != nil {
		return nil, err
	}
	js, err := jetstream.New(connection)
	if err != nil {
		return nil, err
	}
	var stream jetstream.Stream
	err = nodes.Until(ctx, 200*time.Millisecond, func(ctx context.Context) (err error) {
		stream, err = js.CreateStream(ctx, jetstream.StreamConfig{Name: "bench", Subjects: []string{"bench.*"}, Replicas: 3, Storage: jetstream.FileStorage})
		return err
	})
	for first := 0; first < o.events && err == nil; first += batchEvents {
		err = publish(ctx, js, first, min(first+batchEvents, o.events))
	}
	with := func(policy jetstream.AckPolicy) func(context.Context, string) error {
		return func(ctx context.Context, name string) error {
			return pull(ctx, o, stream, jetstream.ConsumerConfig{Durable: name, Replicas: 3, AckPolicy: policy, MaxAckPending: 10 * batchEvents})
		}
	}
	return []consumer{
		{"JetStream, each event acknowledged", nodes, with(jetstream.AckExplicitPolicy)},
		{"JetStream, each 1,000th acknowledged", nodes, with(jetstream.AckAllPolicy)},
	}, err
}

func publish(ctx context.Context, js jetstream.JetStream, first, end int) error {
	var acks []jetstream.PubAckFuture
	for n := first; n < end; n++ {
		stream, data := logEvent(n)
		ack, err := js.PublishAsync(fmt.Sprint("bench.", stream), data)
		if err != nil {
			return err
		}
		acks = append(acks, ack)
	}
	for _, ack := range acks {
		select {
		case <-ack.Ok():
		case err := <-ack.Err():
			return err
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

func pull(ctx context.Context, o *options, stream jetstream.Stream, config jetstream.ConsumerConfig) error {
	durable, err := stream.CreateConsumer(ctx, config)
	if err != nil {
		return err
	}
	defer func() { // its Raft group's heartbeats would be charged to later turns
		ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
		defer cancel()
		if err := stream.DeleteConsumer(ctx, config.Durable); err != nil {
			log.Print("delete a consumer: ", err)
		}
	}()
	messages, err := durable.Messages(jetstream.PullMaxMessages(batchEvents))
	if err != nil {
		return err
	}
	defer messages.Stop()
	defer context.AfterFunc(ctx, messages.Stop)()
	for count := 1; ; count++ {
		m, err := messages.Next()
		switch {
		case err != nil:
			return err
		case count == o.events:
			return m.DoubleAck(ctx)
		case config.AckPolicy == jetstream.AckExplicitPolicy, count%batchEvents == 0:
			if err := m.Ack(); err != nil {
				return err
			}
		}
	}
}
