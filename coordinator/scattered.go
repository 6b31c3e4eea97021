package coordinator

import (
	"runtime"
	"slices"
	"sync/atomic"
	"time"

	"github.com/dunlindb/dunlin/internal/process/conc"
)

// A write is scattered if its rows go to many nodes. Each of them pays a request and a sync for a
// few rows, so such writes gain far more than others from sharing a delivery (ADR 32).
const (
	scatteredNodes = 8 // a scattered write goes to more
	// scatteredPermits is how many scattered deliveries are in flight before further writes wait,
	// and share the next.
	scatteredPermits = 4
	// scatteredWait limits that wait, or a hung replica would hold up writes that do not need it.
	scatteredWait = 50 * time.Millisecond
	// scatteredGroups times Config.GroupBytes is the size of a full scattered delivery.
	scatteredGroups = 8
)

// scattered is where scattered writes wait for a permit.
type scattered struct {
	waiting  coalescer
	bytes    atomic.Int64  // of the writes that wait
	inFlight atomic.Int32  // deliveries whose clients wait
	changed  chan struct{} // one slot: a delivery has ended, or the writes that wait fill one
}

// mayGather reports whether a write is scattered, and has the time to wait for others.
func (w *Write) mayGather() bool {
	r := w.terms.view.Ring
	if r.Members() <= scatteredNodes || len(w.rows) == 1 || time.Until(w.deadline) < 10*scatteredWait {
		return false
	}
	nodes := make([]uint16, 0, scatteredNodes)
	for i := range w.rows {
		for _, member := range r.Writers(w.rows[i].placement, w.rows[i].token.Range()) {
			switch {
			case slices.Contains(nodes, member):
			case len(nodes) == scatteredNodes:
				return true
			default:
				nodes = append(nodes, member)
			}
		}
	}
	return false
}

// deliverScattered is deliver for a scattered write. The first to arrive waits for a permit, and
// then sends all that have joined it.
func (c *Coordinator) deliverScattered(w *Write) {
	s, full := &c.scattered, scatteredGroups*c.cfg.GroupBytes
	fills := s.bytes.Add(int64(len(w.added))) >= int64(full)
	if !s.waiting.join(w) {
		if fills {
			conc.Signal(s.changed)
		}
		return
	}
	runtime.Gosched()
	s.awaitPermit(int64(full))
	var room [64]*Write // enough for most, without an allocation
	all := s.waiting.take(room[:0])
	for _, w := range all {
		s.bytes.Add(-int64(len(w.added)))
	}
	for rest := all; len(rest) > 0; {
		s.inFlight.Add(1)
		d := c.takeDelivery(rest[0].terms)
		d.scattered = true
		rest = d.sendSome(rest, full)
	}
}

// awaitPermit returns when a permit is free, a delivery is full, or scatteredWait has passed.
func (s *scattered) awaitPermit(full int64) {
	var expired <-chan time.Time
	for s.inFlight.Load() >= scatteredPermits && s.bytes.Load() < full {
		if expired == nil {
			expired = time.After(scatteredWait)
		}
		select {
		case <-s.changed:
		case <-expired:
			return
		}
	}
}

// release frees the permit of a delivery whose writes have their results.
func (s *scattered) release() {
	s.inFlight.Add(-1)
	conc.Signal(s.changed)
}
