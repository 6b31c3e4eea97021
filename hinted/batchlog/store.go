package batchlog

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/model/bulk"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/storage"
)

// Keys are spaceBatches | born i64 | id u64, and spacePromised; lower spaces are those of hints.
// Values are version u8 | the group as it travels, and version u8 | promised i64.
const (
	spaceBatches  = 5
	spacePromised = 6

	keySize = 1 + 8 + 8
	version = 1
)

// name tells a batch from all others.
type name struct {
	born hlc.Timestamp
	id   uint64
}

func nameOf(g *wire.Group) name { return name{g.Born, g.Batch.ID} }

func (n name) key() []byte {
	key := append(make([]byte, 0, keySize), spaceBatches)
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(key, uint64(n.born)), n.id)
}

func encodeBatch(g *wire.Group) []byte {
	return wire.AppendGroup(append(make([]byte, 0, 1+wire.GroupSize(g)), version), g)
}

func encodePromised(promised hlc.Timestamp) storage.HintPair {
	return storage.HintPair{Key: []byte{spacePromised}, Value: binary.BigEndian.AppendUint64([]byte{version}, uint64(promised))}
}

// get reads a value, without its version; nil if there is none.
func (l *Log) get(key []byte) (value []byte, err error) {
	err = l.env.Store.Scan(key, append(slices.Clip(key), 0), func(_, v []byte) bool {
		value = slices.Clone(v)
		return false
	})
	switch {
	case err != nil || len(value) == 0:
		return nil, err
	case value[0] != version:
		return nil, fmt.Errorf("batchlog: an entry has version %d: a newer release wrote it", value[0])
	}
	return value[1:], nil
}

func (l *Log) findPromised() error {
	value, err := l.get([]byte{spacePromised})
	switch {
	case err != nil || value == nil:
		return err
	case len(value) != 8:
		return fmt.Errorf("a promise of %d bytes: %w", len(value), storage.ErrCorrupt)
	}
	l.promised = hlc.Timestamp(binary.BigEndian.Uint64(value))
	return nil
}

// findBatches lists what is stored. Damage does not keep the node from starting.
func (l *Log) findBatches() error {
	now := time.Now()
	err := l.env.Store.Scan([]byte{spaceBatches}, []byte{spaceBatches + 1}, func(key, value []byte) bool {
		d := wire.Decoder{B: key[1:]}
		if n := (name{hlc.Timestamp(d.Uint64()), d.Uint64()}); d.Whole() {
			l.add(&batch{name: n, bytes: len(value), since: now, due: now.Add(Grace), state: stored})
		}
		return true
	})
	if errors.Is(err, storage.ErrCorrupt) {
		l.env.Logger.Error("part of the batch log is unreadable; leaving its batches to the other batchlog replicas", "error", err)
		l.metrics.ended[givenUp].Inc()
		return nil
	}
	return err
}

// Run writes batches and removes them until ctx ends. Those that arrive meanwhile share a sync.
func (l *Log) Run(ctx context.Context) error {
	defer func() { l.answer(l.take(true), wire.Verdict{Code: wire.Overloaded, Detail: "the node is stopping"}) }()
	for ctx.Err() == nil {
		select {
		case <-ctx.Done():
		case <-l.wake:
		}
		if err := l.remove(); err != nil {
			return fmt.Errorf("batchlog: remove finished batches: %w", err)
		}
		l.write(l.take(false))
	}
	return nil
}

// take returns the batches that have arrived; after the last ones no more do.
func (l *Log) take(last bool) (arrived []arrival) {
	l.mu.Lock()
	defer l.mu.Unlock()
	arrived, l.arrived, l.closed = l.arrived, nil, last
	return arrived
}

// write puts batches on disk, and answers them.
func (l *Log) write(arrived []arrival) {
	if len(arrived) == 0 {
		return
	}
	verdict := wire.Verdict{Code: wire.Failed, Detail: "the hint store has failed"}
	// Deferred, because a store whose log fails ends the goroutine that it fails on.
	defer func() { l.answer(arrived, verdict) }()
	pairs := make([]storage.HintPair, len(arrived))
	for i, a := range arrived {
		pairs[i] = storage.HintPair{Key: a.key(), Value: a.value}
	}
	err := l.env.Store.Write(pairs, true)
	if errors.As(err, new(*storage.DiskFullError)) {
		arrived, pairs = l.refuseUnlessFreeing(arrived, pairs, err)
		if len(pairs) > 0 {
			err = l.env.Store.WriteFreeing(pairs)
		}
	}
	if err != nil {
		verdict = wire.VerdictFor(wire.Failed, err)
		return
	}
	verdict = wire.Verdict{}
}

// refuseUnlessFreeing refuses the batches that a full disk does not take, and returns those that
// only delete, with their pairs.
func (l *Log) refuseUnlessFreeing(arrived []arrival, pairs []storage.HintPair, full error) (freeing []arrival, theirs []storage.HintPair) {
	var refused []arrival
	for i, a := range arrived {
		if g, err := wire.DecodeGroup(a.value[1:]); err == nil && g.OnlyDeletes() {
			freeing = append(freeing, a)
			theirs = append(theirs, pairs[i])
		} else {
			refused = append(refused, a)
		}
	}
	l.answer(refused, wire.VerdictFor(wire.Failed, full))
	return freeing, theirs
}

// answer notes whether batches are stored, and tells their sinks.
func (l *Log) answer(arrived []arrival, v wire.Verdict) {
	l.mu.Lock()
	for _, a := range arrived {
		l.buffered -= bulk.Cost(a.bytes)
		if v.Code == wire.OK {
			a.state = stored
			continue
		}
		l.drop(a.batch)
		l.metrics.refused.WithLabelValues(v.Code.String()).Inc()
	}
	l.mu.Unlock()
	for _, a := range arrived {
		a.sink.Done(a.tag, v)
	}
}

// remove deletes the batches that have ended, without a sync: one that comes back is finished
// once more.
func (l *Log) remove() error {
	l.mu.Lock()
	gone := l.ended
	l.ended = nil
	l.mu.Unlock()
	if len(gone) == 0 {
		return nil
	}
	keys := make([][]byte, len(gone))
	for i, b := range gone {
		keys[i] = b.key()
	}
	if err := l.env.Store.Remove(keys); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, b := range gone {
		l.drop(b)
	}
	return nil
}
