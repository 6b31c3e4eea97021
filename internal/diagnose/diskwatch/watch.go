package diskwatch

import (
	"math/rand/v2"
	"sync/atomic"
	"time"
)

// Operation says what the node asks of the disk.
type Operation struct {
	Kind string `json:"kind"` // such as "read" or "sync"
	Path string `json:"path"`
}

// String reads like "sync of /data/rows/000012.log".
func (o Operation) String() string { return o.Kind + " of " + o.Path }

// Timed is an operation with the time that it has taken. The zero Timed is no operation.
type Timed struct {
	Operation
	Took time.Duration `json:"took"`
}

// State is how the disk behaves. It is part of a node's report, so fields may only be added.
type State struct {
	// Oldest is the oldest pending operation.
	Oldest Timed `json:"oldest,omitzero"`
	// SlowShare is the fraction of the last Window during which a slow operation was pending.
	SlowShare float64 `json:"slow_share,omitempty"`
	// Slowest is the longest of the slow operations that have ended in the last Window.
	Slowest Timed `json:"slowest,omitzero"`
}

const (
	slots = 256
	// An operation goes untracked if it finds so many slots taken. Most slots then hold older
	// operations, and only the oldest matters.
	probes = 16
)

// slot holds one pending operation. It fills a cache line, so that processors do not share lines.
type slot struct {
	op    atomic.Pointer[Operation] // nil: the slot is free
	began atomic.Int64              // by Watch.now; 0 while the slot is free, or is being taken
	_     [48]byte
}

// Watch tracks disk operations. It is safe for concurrent use.
type Watch struct {
	slots [slots]slot
	epoch time.Time
	slow  history
}

// New makes a Watch. It sees the operations of the file systems that Wrap returns.
func New() *Watch { return &Watch{epoch: time.Now().Add(-1)} }

// now is a monotonic time above 0.
func (w *Watch) now() time.Duration { return time.Since(w.epoch) }

// Pending is an operation that has begun.
type Pending struct {
	watch *Watch
	slot  *slot // nil: the operation is not tracked
}

// Begin tracks an operation until End is called. op must not change meanwhile.
func (w *Watch) Begin(op *Operation) Pending {
	first := rand.Uint32()
	for i := range uint32(probes) {
		s := &w.slots[(first+i)%slots]
		if s.op.CompareAndSwap(nil, op) {
			s.began.Store(int64(w.now()))
			return Pending{watch: w, slot: s}
		}
	}
	return Pending{}
}

// End is called once, when the operation has returned.
func (p Pending) End() {
	if p.slot == nil {
		return
	}
	began, now := time.Duration(p.slot.began.Load()), p.watch.now()
	if now-began >= SlowAfter {
		p.watch.slow.add(*p.slot.op.Load(), began, now)
	}
	p.slot.began.Store(0)
	p.slot.op.Store(nil)
}

// Oldest returns the oldest pending operation.
func (w *Watch) Oldest() (oldest Timed) {
	now := w.now()
	for i := range w.slots {
		s := &w.slots[i]
		began := s.began.Load()
		op := s.op.Load()
		if began == 0 || op == nil || s.began.Load() != began { // the slot is free, or has changed hands
			continue
		}
		if age := now - time.Duration(began); age > oldest.Took {
			oldest = Timed{Operation: *op, Took: age}
		}
	}
	return oldest
}

// State never waits for the disk.
func (w *Watch) State() State {
	oldest := w.Oldest()
	share, slowest := w.slow.summary(w.now(), oldest.Took)
	return State{Oldest: oldest, SlowShare: share, Slowest: slowest}
}
