package survey

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/storage"
)

// This file fixes the timestamp of an erasure (ADR 36). One node's clock cannot supply it, because a node that
// was paused does not know that it is behind.

// Timestamps tells how late it is for one member.
type Timestamps struct {
	// Clock is 0 while the node does not trust its clock.
	Clock   func() hlc.Timestamp
	MaxSkew time.Duration
	Newest  func(context.Context, storage.NewestRequest) (storage.NewestWrite, error)
}

// Scope is what an erasure deletes with its timestamp: a partition, or those with a prefix. An erasure by a
// query has neither, since each of its tombstones has the timestamp of a match.
type Scope struct {
	Table     uint32 `json:"table"`
	Partition []byte `json:"partition,omitempty"`
	Prefix    []byte `json:"prefix,omitempty"`
}

// Beginning is the timestamp of an erasure.
type Beginning struct {
	// At is not below the clock of a member that has responded, or below anything that it stores in the scope.
	At hlc.Timestamp
	// Complete says that all members have responded. It is false only for one partition.
	Complete bool
}

// AheadError says that an erasure cannot begin. Nodes would refuse its tombstones as too far ahead, and its
// proof would have to wait for that time anyway.
type AheadError struct{ storage.NewestWrite }

func (e *AheadError) Error() string {
	return fmt.Sprintf("survey: a write has the timestamp %d, which is ahead of all clocks", e.Timestamp)
}

// ErrNoClock means that this node cannot begin an erasure.
var ErrNoClock = errors.New("survey: this node does not trust its clock")

type beginQuestion struct {
	Scope
	// Clock is that of the node that asks, for a member that does not trust its own.
	Clock hlc.Timestamp `json:"clock"`
}

type beginAnswer struct {
	Clock  hlc.Timestamp       `json:"clock"`
	Newest storage.NewestWrite `json:"newest"` // only if it is ahead of Clock
}

// Begin returns a timestamp that covers all that members have acknowledged in a scope. The clocks cover the
// writes that are still in hints. Unless the scope is one partition, the error of a member that does not
// respond is that of the erasure's next step: *UnaskedError or *UnsearchedError.
func (k *Surveyor) Begin(ctx context.Context, s Scope) (Beginning, error) {
	clock := k.env.Timestamps.Clock()
	if clock == 0 {
		return Beginning{}, ErrNoClock
	}
	replies, err := ask[beginAnswer](ctx, k, question{Begin: &beginQuestion{Scope: s, Clock: clock}})
	if err != nil {
		return Beginning{}, err
	}
	var newest storage.NewestWrite
	complete := true
	for _, r := range replies {
		a, err := r.Get()
		if err != nil && len(s.Partition) == 0 {
			return Beginning{}, s.silent(r.Member, err)
		}
		complete = complete && err == nil
		clock = max(clock, a.Clock)
		if a.Newest.Timestamp > newest.Timestamp {
			newest = a.Newest
		}
	}
	at := max(clock, hlc.Timestamp(newest.Timestamp))
	if at-clock > hlc.Timestamp(k.env.Timestamps.MaxSkew.Microseconds()) {
		return Beginning{}, &AheadError{newest}
	}
	return Beginning{At: at, Complete: complete}, nil
}

func (s Scope) silent(member ring.NodeID, err error) error {
	if len(s.Prefix) > 0 {
		return &UnaskedError{Node: member, Err: err}
	}
	return &UnsearchedError{Node: member, Err: err}
}

// localBegin is Begin for this node. It looks at the rows of the scope itself. A bound for the whole store
// would let one row that is far ahead stop every erasure.
func (k *Surveyor) localBegin(ctx context.Context, q *beginQuestion) (beginAnswer, error) {
	a := beginAnswer{Clock: max(q.Clock, k.env.Timestamps.Clock())}
	if len(q.Partition) == 0 && len(q.Prefix) == 0 {
		return a, nil
	}
	covered, _, err := k.tablesOf(q.Table)
	if err != nil {
		return a, err
	}
	for _, t := range covered {
		after := max(int64(a.Clock), a.Newest.Timestamp)
		newest, err := k.env.Timestamps.Newest(ctx, storage.NewestRequest{Shape: &t.Shape, Partition: q.Partition, Prefix: q.Prefix, After: after})
		if err != nil {
			return a, err
		}
		if newest.Timestamp > after {
			a.Newest = newest
		}
	}
	return a, nil
}
