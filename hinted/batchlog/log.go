package batchlog

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/internal/model/bulk"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/conc"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/storage"
)

// Config bounds the log.
type Config struct {
	// Batches and Bytes bound what is held.
	Batches, Bytes int
	// BufferBytes bounds the batches that wait for the disk, and those that are finished at once.
	// A larger one goes alone.
	BufferBytes int
}

// DefaultConfig returns bounds that fit a node with default memory.
func DefaultConfig() Config { return Config{Batches: 1 << 16, Bytes: 1 << 30, BufferBytes: 8 << 20} }

// Env is what a Log uses of the node around it. Every field is needed.
type Env struct {
	Store *storage.Hints
	// Finish writes all rows of a batch to their replicas: coordinator.Coordinator's.
	Finish     func(context.Context, *wire.Group) error
	Logger     *slog.Logger
	Registerer prometheus.Registerer
}

// Log is the batches that a node holds. It is safe for concurrent use, but Step
// belongs to one goroutine.
type Log struct {
	cfg     Config
	env     Env
	metrics *metrics
	wake    chan struct{} // one slot: there is something to write or to remove
	turn    chan struct{} // one slot: one Promise at a time, so that the stored one never goes back

	mu       sync.Mutex      // guards the fields below, and the batches' states
	held     map[name]*batch // from Hold until they are removed from the store
	bytes    int             // of them
	arrived  []arrival       // to be written
	buffered int             // bytes of them, and of those being written
	ended    []*batch        // to be removed
	promised hlc.Timestamp   // batches born at or below are refused
	closed   bool
}

// batch is what is known of a batch without reading it.
type batch struct {
	name
	bytes    int
	since    time.Time // when it arrived, or was found at the start
	due      time.Time // when it is to be finished; Step's to change
	failures int       // of its replays
	state    state
}

type state uint8

const (
	arriving state = iota
	stored
	ended
)

// arrival is a batch on its way to the disk.
type arrival struct {
	*batch
	value []byte
	sink  wire.Sink
	tag   uint32
}

// New finds the batches that an earlier run has left. It starts nothing.
func New(cfg Config, env Env) (*Log, error) {
	switch {
	case min(cfg.Batches, cfg.Bytes, cfg.BufferBytes) < 1:
		return nil, fmt.Errorf("batchlog: the bounds are %+v: give at least 1 for each", cfg)
	case env.Store == nil || env.Finish == nil || env.Logger == nil || env.Registerer == nil:
		return nil, errors.New("batchlog: every field of Env is needed")
	}
	l := &Log{cfg: cfg, env: env, wake: make(chan struct{}, 1), turn: make(chan struct{}, 1), held: map[name]*batch{}}
	l.metrics = newMetrics(env.Registerer, l)
	if err := errors.Join(l.findPromised(), l.findBatches()); err != nil {
		return nil, fmt.Errorf("batchlog: find what is held: %w", err)
	}
	return l, nil
}

// Hold keeps a batch whose coordinator works at it until a deadline: sink hears OK once it is on
// disk. Without room, and while this node stops, it hears Overloaded; for a batch born at or below
// what Promise returned, Fenced. It copies the group; sink may hear from inside the call.
func (l *Log) Hold(g *wire.Group, deadline time.Time, sink wire.Sink, tag uint32) {
	value := encodeBatch(g)
	b := &batch{name: nameOf(g), bytes: len(value), since: time.Now(), due: deadline.Add(Grace)}
	if v := l.admit(arrival{b, value, sink, tag}); v.Code != wire.OK {
		l.metrics.refused.WithLabelValues(v.Code.String()).Inc()
		sink.Done(tag, v)
	}
}

// admit hands a batch to the writer, or says why not.
func (l *Log) admit(a arrival) wire.Verdict {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case l.closed:
		return wire.Verdict{Code: wire.Overloaded, Detail: "the node is stopping"}
	case a.born <= l.promised:
		return wire.Verdict{Code: wire.Fenced, Detail: "the batch is too old to be logged"}
	case l.held[a.name] != nil:
		return wire.Verdict{Code: wire.Failed, Detail: "a batch with the same id is already logged"}
	case len(l.held) >= l.cfg.Batches || l.bytes+a.bytes > l.cfg.Bytes:
		return wire.Verdict{Code: wire.Overloaded, Detail: "too many unfinished logged batches"}
	case l.buffered > 0 && l.buffered+bulk.Cost(a.bytes) > l.cfg.BufferBytes:
		return wire.Verdict{Code: wire.Overloaded, Detail: "too many batches are waiting for the disk"}
	}
	l.add(a.batch)
	l.arrived, l.buffered = append(l.arrived, a), l.buffered+bulk.Cost(a.bytes)
	conc.Signal(l.wake)
	return wire.Verdict{}
}

// Forget drops a batch that its coordinator has seen through, if it is held.
func (l *Log) Forget(g *wire.Group) { l.end(nameOf(g), forgotten) }

// end has a batch removed.
func (l *Log) end(n name, how outcome) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if b := l.held[n]; b != nil && b.state == stored {
		b.state, l.ended = ended, append(l.ended, b)
		l.metrics.ended[how].Inc()
		conc.Signal(l.wake)
	}
}

// add and drop count a batch in and out. l.mu is held.
func (l *Log) add(b *batch) { l.held[b.name], l.bytes = b, l.bytes+b.bytes }

func (l *Log) drop(b *batch) {
	delete(l.held, b.name)
	l.bytes -= b.bytes
}

// Held is the number of batches. A node must not leave with any.
func (l *Log) Held() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.held)
}

// Promise returns the largest timestamp up to limit such that no batch born at or below it is
// held, and makes sure, on disk, that none will be: fences that stay at or below it cannot refuse
// a part of a batch. It never goes back.
func (l *Log) Promise(limit hlc.Timestamp) (hlc.Timestamp, error) {
	l.turn <- struct{}{}
	defer func() { <-l.turn }()
	l.mu.Lock()
	for n := range l.held {
		limit = min(limit, n.born-1)
	}
	l.promised = max(l.promised, limit)
	promised := l.promised
	l.mu.Unlock()
	// The sync also keeps a crash from bringing back the batches that were removed.
	// All members wait for this promise to purge, so a full disk must take it.
	if err := l.env.Store.WriteFreeing([]storage.HintPair{encodePromised(promised)}); err != nil {
		return 0, fmt.Errorf("batchlog: promise that no older batches are held: %w", err)
	}
	return promised, nil
}
