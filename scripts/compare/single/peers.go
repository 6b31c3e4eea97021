package single

import (
	"context"
	"fmt"
	"strconv"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

// startJetStream starts servers that sync each write. They have no read from a majority.
func startJetStream(binary string) func(context.Context, *system, string) error {
	return func(ctx context.Context, s *system, dir string) error {
		urls, err := s.nodes.LaunchNATS(binary, dir, true)
		if err != nil {
			return err
		}
		var all [clients]jetstreamClient
		for i := range all {
			err := s.nodes.Until(ctx, retryPause, func(ctx context.Context) error { return all[i].connect(ctx, urls[i%len(urls)]) })
			if err != nil {
				return err
			}
		}
		s.senders[goClient] = senders{
			getAtOne: func(ctx context.Context, r request) error {
				_, err := all[r.caller%clients].values.Get(ctx, r.name)
				return err
			},
			put: func(ctx context.Context, r request) error {
				_, err := all[r.caller%clients].values.Put(ctx, r.name, r.data)
				return err
			},
			appendEvent: func(ctx context.Context, r request) error {
				_, err := all[r.caller%clients].events.Publish(ctx, "events."+r.name, r.data)
				return err
			},
		}
		return nil
	}
}

type jetstreamClient struct {
	events jetstream.JetStream
	values jetstream.KeyValue
}

// connect may be repeated after a failure. It also creates the stream and the bucket.
func (c *jetstreamClient) connect(ctx context.Context, url string) error {
	if c.events == nil {
		connection, err := nats.Connect(url)
		if err != nil {
			return err
		}
		if c.events, err = jetstream.New(connection); err != nil {
			return err
		}
	}
	_, err := c.events.CreateOrUpdateStream(ctx, jetstream.StreamConfig{Name: "events", Subjects: []string{"events.*"}, Replicas: 3})
	if err != nil {
		return err
	}
	c.values, err = c.events.CreateOrUpdateKeyValue(ctx, jetstream.KeyValueConfig{Bucket: bucket, Replicas: 3})
	return err
}

// startEtcd starts etcd, which keeps each event under a key of its own.
func startEtcd(binary string) func(context.Context, *system, string) error {
	return func(ctx context.Context, s *system, dir string) error {
		urls, err := s.nodes.LaunchEtcd(binary, dir)
		if err != nil {
			return err
		}
		var all [clients]*clientv3.Client
		for i := range all {
			if all[i], err = clientv3.New(clientv3.Config{Endpoints: []string{urls[i%len(urls)]}, Logger: zap.NewNop()}); err != nil {
				return err
			}
		}
		s.senders[goClient] = etcdSenders(all)
		return s.nodes.Until(ctx, retryPause, func(ctx context.Context) error {
			_, err := all[0].Put(ctx, "ready", "yes")
			return err
		})
	}
}

func etcdSenders(all [clients]*clientv3.Client) senders {
	get := func(options ...clientv3.OpOption) sender {
		return func(ctx context.Context, r request) error {
			found, err := all[r.caller%clients].Get(ctx, r.name, options...)
			if err == nil && len(found.Kvs) == 0 {
				return fmt.Errorf("the key %s is missing", r.name)
			}
			return err
		}
	}
	putKey := func(ctx context.Context, r request) error {
		_, err := all[r.caller%clients].Put(ctx, r.name, string(r.data))
		return err
	}
	return senders{
		getAtOne:    get(clientv3.WithSerializable()),
		getAtQuorum: get(),
		put:         putKey,
		appendEvent: func(ctx context.Context, r request) error {
			r.name = "events/" + r.name + "/" + strconv.FormatInt(written.Add(1), 16)
			return putKey(ctx, r)
		},
	}
}
