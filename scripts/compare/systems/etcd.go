package systems

import (
	"context"
	"fmt"
	"path/filepath"
	"sync/atomic"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

// startEtcd starts etcd, which keeps each event under a key of its own, and syncs each write.
func startEtcd(ctx context.Context, s *system, o *options, dir string) error {
	endpoints, err := s.nodes.LaunchEtcd(filepath.Join(o.servers, "etcd"), dir)
	if err != nil {
		return err
	}
	c, err := clientv3.New(clientv3.Config{Endpoints: endpoints, Logger: zap.NewNop()})
	if err != nil {
		return err
	}
	s.files = etcdFiles
	one := &etcdTarget{client: c, read: []clientv3.OpOption{clientv3.WithSerializable()}}
	s.one, s.scattered = one, one
	s.count = one.count
	s.quorum = &etcdTarget{client: c}
	s.closers = append(s.closers, func() { _ = c.Close() }) // nothing is left to send
	return s.nodes.Until(ctx, retryPause, func(ctx context.Context) error { return checkEtcd(ctx, c) })
}

// checkEtcd returns an error unless each member has a leader, and a write succeeds.
func checkEtcd(ctx context.Context, c *clientv3.Client) error {
	for _, endpoint := range c.Endpoints() {
		status, err := c.Status(ctx, endpoint)
		if err != nil {
			return err
		}
		if status.Leader == 0 {
			return fmt.Errorf("%s has no leader", endpoint)
		}
	}
	_, err := c.Put(ctx, "ready", "yes")
	return err
}

type etcdTarget struct {
	client *clientv3.Client
	// read has the options of reads. A serializable one is served by one member alone; the
	// default first confirms with a majority that the member is up to date.
	read   []clientv3.OpOption
	number atomic.Uint64
}

// key is a new key below the load's stream.
func (t *etcdTarget) key(stream string) string {
	return fmt.Sprintf("%s/%016x", stream, t.number.Add(1))
}

func (t *etcdTarget) Append(ctx context.Context, stream string, data [][]byte) (int, error) {
	return t.appendEvents(ctx, inStream(stream, data))
}

func (t *etcdTarget) appendEvents(ctx context.Context, events []event) (int, error) {
	puts := make([]clientv3.Op, len(events))
	for i, e := range events {
		puts[i] = clientv3.OpPut(t.key(e.stream), string(e.data))
	}
	_, err := t.client.Txn(ctx).Then(puts...).Commit()
	return acknowledged(len(puts), err)
}

func (t *etcdTarget) count(ctx context.Context) (int64, error) {
	keys, err := t.client.Get(ctx, streamPrefix, clientv3.WithPrefix(), clientv3.WithCountOnly())
	if err != nil {
		return 0, err
	}
	return keys.Count, nil
}

func (t *etcdTarget) Read(ctx context.Context, stream string, limit int) (int, error) {
	options := append([]clientv3.OpOption{clientv3.WithPrefix(), clientv3.WithLimit(int64(limit))}, t.read...)
	page, err := t.client.Get(ctx, stream+"/", options...)
	if err != nil {
		return 0, err
	}
	return len(page.Kvs), nil
}
