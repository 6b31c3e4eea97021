package coordinator

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/ring"
)

// lead has one replica apply an update, and returns the write of the shards that result.
//
// Replicas are asked one at a time, nearest first. There is no driver, which would hedge: the next
// replica is asked only if the last has surely done nothing.
func (w *Write) lead(ctx context.Context, u *counterUpdate) (shards *Write, err error) {
	c := w.c
	if c.env.Increment == nil {
		return nil, errors.New("coordinator: Env.Increment is not set")
	}
	first := execution{op: opWrite, table: w.terms.view.Table(u.first.table), start: w.start}
	err = c.withView(ctx, first, w.deadline.Sub(w.start), func(ctx context.Context, e execution) error {
		sets, err := e.replicaSets(&target{level: quorum.One, ranges: rangeOf(u.first.token)})
		if err != nil {
			return err
		}
		u.request.Version = e.view.ChangedAt(e.table, u.first.token.Range())
		var refusal wire.Verdict
		var stale staleCatalog
		var asked []ReplicaReceipt
		receipt := func() *Receipt {
			r := w.newReceipt(u.first.table, u.first.token)
			r.Replicas = asked
			return e.addOthers(r)
		}
		for _, replica := range sets[0].Replicas {
			leader := e.view.Ring.Member(replica.Node).ID
			entries, err := c.env.Increment(ctx, leader, &u.request)
			if err == nil {
				prelude := w.tracePrelude(func() *Receipt {
					asked = append(asked, responseOf(leader, wire.OK, time.Since(w.start)))
					return receipt()
				})
				if shards, err = w.shardsOf(leader, e.view, entries); err != nil {
					return err
				}
				shards.prelude = prelude
				return nil
			}
			refusal = verdictOf(err)
			asked = append(asked, responseOf(leader, refusal.Code, time.Since(w.start)))
			if !didNothing(refusal) && !errors.Is(err, wire.ErrNotSent) {
				return quorum.WithReceipt(mayBeApplied(fmt.Errorf("replica %s: %w", leader, err)), receipt())
			}
			stale.note(leader, refusal)
			refusal.Detail = describe(leader, refusal)
		}
		return stale.wrap(quorum.WithReceipt(refusedByAll(refusal, e.table.ID), receipt()))
	})
	return shards, err
}

// shardsOf makes a write of a leader's response.
func (w *Write) shardsOf(leader ring.NodeID, view *schema.View, entries []byte) (*Write, error) {
	shards, err := w.part(view, entries, false) // a shard keeps its timestamp
	if err != nil {
		return nil, mayBeApplied(err)
	}
	shards.terms.storedOn, shards.terms.retried = leader, true
	return shards, nil
}

// didNothing reports whether a replica's verdict on an increment proves that nothing was added.
func didNothing(v wire.Verdict) bool {
	switch v.Code {
	case wire.StaleCatalog, wire.UnknownTable, wire.Overloaded, wire.Fenced, wire.Quarantined, wire.Expired:
		return true
	}
	return v.DiskFull()
}

// refusedByAll is the error of an increment that no replica has led, by the last one's verdict.
func refusedByAll(last wire.Verdict, table uint32) error {
	switch {
	case last.Code == wire.UnknownTable:
		return &quorum.UnknownTableError{Table: table}
	case last.Code == wire.Overloaded && !last.DiskHangs():
		return &quorum.OverloadedError{Detail: last.Detail, RetryAfter: quorum.RetryAfter}
	}
	return &quorum.UnavailableError{Need: 1, Detail: last.Detail, DiskFull: last.DiskFull()}
}
