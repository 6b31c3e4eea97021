package main

import (
	"context"
	"errors"

	"github.com/dunlindb/dunlin/client"
)

// valueWrite is an item of put_many.
type valueWrite struct {
	Bucket, Key string
	Value       []byte
	TTL         float64
	Delete      bool
}

func (p *program) putMany(ctx context.Context, c *command) ([]string, error) {
	var writes []client.Write
	for _, w := range c.Writes {
		writes = append(writes, client.Write{Bucket: w.Bucket, Key: w.Key, Value: client.Value{Data: w.Value}, TTL: seconds(w.TTL), Delete: w.Delete})
	}
	outcomes := make([]string, len(writes))
	err := p.db.WriteMany(ctx, writes, c.W)
	failed, ok := errors.AsType[*client.WriteError](err)
	if !ok {
		return outcomes, err
	}
	for i, err := range failed.Errs {
		if err != nil {
			outcomes[i] = kindOf(err)
		}
	}
	return outcomes, nil
}

func (p *program) update(ctx context.Context, c *command) error {
	v, err := p.db.Get(ctx, c.Bucket, c.Key, "")
	if err != nil {
		return err
	}
	v.Data = c.Value
	_, err = p.db.PutIf(ctx, c.Bucket, c.Key, v, client.KeepExpiry, client.Condition{Match: v.Version})
	return err
}

func (p *program) listKeys(ctx context.Context, c *command) (names []string, _ error) {
	for key, err := range p.db.Keys(ctx, client.KeyOptions{Bucket: c.Bucket, Prefix: c.Prefix, Level: c.R}) {
		if err != nil {
			return nil, err
		}
		names = append(names, key.Name)
	}
	return names, nil
}

func (p *program) receipts(ctx context.Context, c *command) (all [][]object, _ error) {
	ctx = client.WithReceiptHandler(ctx, func(r client.Receipt) { all = append(all, replicasOf(&r)) })
	if _, err := p.db.Append(ctx, c.Stream, client.Event{Data: c.Data}, "all"); err != nil {
		return nil, err
	}
	for _, err := range p.db.Events(ctx, c.Stream, client.ReadOptions{Level: "all"}) {
		if err != nil {
			return nil, err
		}
	}
	if err := p.db.Put(ctx, c.Bucket, c.Key, client.Value{}, 0, "all"); err != nil {
		return nil, err
	}
	_, err := p.db.Get(ctx, c.Bucket, c.Key, "all")
	return all, err
}

func replicasOf(r *client.Receipt) (replicas []object) {
	if r == nil {
		return nil
	}
	for _, replica := range r.Replicas {
		replicas = append(replicas, object{"node": replica.Node, "outcome": replica.Outcome, "responded": replica.Latency > 0})
	}
	return replicas
}
