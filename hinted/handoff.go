package hinted

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/conc"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// Env is what a Handoff uses of the node around it. Every field is needed. The
// functions may be called from any goroutine; Alive, Apply and OnDrop must not block.
type Env struct {
	Hints *storage.Hints
	Self  ring.NodeID
	// View is the catalog's present view; nil before this node joined a cluster.
	View func() *schema.View
	// Alive says whether a node can be expected to answer; it is not asked about Self.
	Alive func(ring.NodeID) bool
	// Apply is transport.Transport's: sink hears exactly once, by the deadline.
	Apply func(to ring.NodeID, g *wire.Group, deadline time.Time, sink wire.Sink, tag uint32)
	// AppendAgain brings what counted hints held to those who follow its table. The hints stay
	// until it has succeeded.
	AppendAgain func(context.Context, []wire.Group) error
	// OnDrop hears that a replica will miss plain hints of these ranges and tables
	// until anti-entropy carries them; nil means all of them.
	OnDrop func(target ring.NodeID, ranges []token.RangeID, tables []uint32)
	// Physical reads the clock that hints are aged by.
	Physical   func() time.Time
	Logger     *slog.Logger
	Registerer prometheus.Registerer
}

// validate names the first missing field.
func (e *Env) validate() error {
	switch {
	case e.Hints == nil || e.Self == ring.NodeID{}:
		return errors.New("hinted: Env.Hints and Env.Self are needed")
	case e.View == nil || e.Alive == nil || e.Apply == nil || e.AppendAgain == nil || e.OnDrop == nil || e.Physical == nil:
		return errors.New("hinted: Env.View, Env.Alive, Env.Apply, Env.AppendAgain, Env.OnDrop and Env.Physical are needed")
	case e.Logger == nil || e.Registerer == nil:
		return errors.New("hinted: Env.Logger and Env.Registerer are needed")
	}
	return nil
}

// Handoff is a node's hints. Keep and Hold work before Run too, as far as the
// buffer reaches; what Run finds there when it is stopped is written.
type Handoff struct {
	cfg     Config
	env     Env
	store   *storage.Hints
	metrics *metrics
	buffer  *buffer
	pace    conc.Rate      // of all replays together
	wake    chan struct{}  // one slot: the scheduler has something to look at
	replays sync.WaitGroup // belongs to the scheduler

	promising chan struct{} // one slot, held by the one that raises what is promised

	mu     sync.Mutex // guards the fields below, the queues and their segments
	queues map[queueID]*queue
	order  []*queue // of queues, by id
	stored [Counted + 1]tally
	losses losses
}

// New finds the hints that an earlier run has left. It starts nothing.
func New(cfg Config, env Env) (*Handoff, error) {
	if err := errors.Join(cfg.Validate(), env.validate()); err != nil {
		return nil, err
	}
	h := &Handoff{
		cfg: cfg, env: env, store: env.Hints,
		buffer: newBuffer(cfg.BufferBytes, env.Physical), pace: conc.Rate{Burst: replayBurst},
		wake: make(chan struct{}, 1), promising: make(chan struct{}, 1),
		queues: map[queueID]*queue{}, losses: newLosses(),
	}
	if err := h.find(); err != nil {
		return nil, fmt.Errorf("hinted: find what is kept: %w", err)
	}
	var err error
	if h.metrics, err = newMetrics(env.Registerer, h); err != nil {
		return nil, fmt.Errorf("hinted: register metrics: %w", err)
	}
	return h, nil
}

// Run writes and replays hints until ctx ends; then it writes what is buffered,
// waits for the answers that replays still expect, and returns.
func (h *Handoff) Run(ctx context.Context) error {
	var running sync.WaitGroup
	running.Go(func() { h.write(ctx) })
	running.Go(func() { h.schedule(ctx) })
	running.Wait()
	return nil
}

// Keep keeps a plain hint of a group that target has missed. It copies the group
// and never blocks; a hint that finds no room is dropped and counted.
func (h *Handoff) Keep(target ring.NodeID, g *wire.Group) {
	refused := h.buffer.put(item{id: queueID{Plain, target}}, g)
	if refused == "" {
		return
	}
	var m marks
	m.Add(g.Entries)
	h.mu.Lock()
	h.lose(target, refused, tally{hints: 1, rows: int64(g.Count), bytes: int64(len(g.Entries))}, &m)
	h.mu.Unlock()
	conc.Signal(h.buffer.wake)
}

// Hold keeps a counted hint: sink hears OK once it is on disk. Without room, and
// while this node stops, it hears Overloaded; for a group born at or below what
// Promise returned, Fenced; and Failed when the disk has failed. It copies the group
// and never blocks; sink may hear from inside the call.
func (h *Handoff) Hold(target ring.NodeID, g *wire.Group, sink wire.Sink, tag uint32) {
	refused := full
	if h.room(g) {
		refused = h.buffer.put(item{id: queueID{Counted, target}, sink: sink, tag: tag}, g)
	}
	if refused == "" {
		return
	}
	h.metrics.refused.WithLabelValues(string(refused)).Add(float64(g.Count))
	v := wire.Verdict{Code: wire.Overloaded, Detail: "no room for another hint: " + string(refused)}
	if refused == fenced {
		v = wire.Verdict{Code: wire.Fenced, Detail: "the write is too old to be stored as a hint"}
	}
	sink.Done(tag, v)
}

// room reports whether the counted hints may grow by a group.
func (h *Handoff) room(g *wire.Group) bool {
	h.mu.Lock()
	stored := h.stored[Counted].bytes
	h.mu.Unlock()
	return stored+int64(h.buffer.size(Counted))+int64(len(g.Entries)) <= h.cfg.CountedBytes
}

// Wake makes replay look at once whether targets are alive, instead of at the next
// poll.
func (h *Handoff) Wake() {
	conc.Signal(h.wake)
}

// Oldest returns a timestamp that no stored hint for a node was born before, of any
// class, as close to the smallest as segments tell. ok is false if none is kept.
func (h *Handoff) Oldest(target ring.NodeID) (born hlc.Timestamp, ok bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	born = never
	for _, q := range h.order {
		if q.id.target != target {
			continue
		}
		for _, s := range q.segments {
			born = min(born, s.born)
		}
	}
	return born, born != never
}

// oldestStored is a timestamp that no stored counted hint was born before, as close to the
// smallest as segments tell; never if there is none. h.mu is held.
func (h *Handoff) oldestStored() hlc.Timestamp {
	born := never
	for _, q := range h.order {
		if q.id.class == Counted {
			for _, s := range q.segments {
				born = min(born, s.born)
			}
		}
	}
	return born
}

// Promise returns the largest timestamp up to limit such that no counted hint born
// at or below it is held, and makes sure, on disk, that none will be: purge fences
// that stay at or below it cannot refuse a counted hint. It never goes back.
func (h *Handoff) Promise(limit hlc.Timestamp) (hlc.Timestamp, error) {
	h.promising <- struct{}{}
	defer func() { <-h.promising }()
	h.mu.Lock()
	promised, raised := h.buffer.raise(min(limit, h.oldestStored()-1))
	h.mu.Unlock()
	if !raised {
		return promised, nil
	}
	// All members wait for this promise to purge, so a full disk must take it.
	if err := h.store.WriteFreeing([]storage.HintPair{{Key: keyPromised, Value: appendPromised(nil, promised)}}); err != nil {
		return 0, fmt.Errorf("hinted: promise that no older hints are kept: %w", err)
	}
	return promised, nil
}

// queue returns a queue, made if need be. h.mu is held.
func (h *Handoff) queue(id queueID) *queue {
	if q := h.queues[id]; q != nil {
		return q
	}
	q := &queue{id: id, attempts: map[uint64]int{}}
	at, _ := slices.BinarySearchFunc(h.order, id, func(q *queue, id queueID) int { return q.id.compare(id) })
	h.order = slices.Insert(h.order, at, q)
	h.queues[id] = q
	return q
}
