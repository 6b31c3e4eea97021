package ingest

import (
	"sync/atomic"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/internal/process/hlc"
)

// sequence commits the batches of a request one after the other. Tails order events by ingest time, and
// a batch that stalls gets a new one, so a batch that was sent beside it could overtake it.
//
// While one batch is committed, the next is packed and the third is read.
type sequence struct {
	last turn // of the latest batch; only the request's owner uses it
	// moved says that the last commit has changed its batch's ingest time. The batches behind it will
	// probably need a new one too, and would be packed twice.
	moved atomic.Bool
	// resent says that a batch was sent twice, so a tail probably follows closely. Until then, batches
	// keep the ingest times with which they were packed.
	resent atomic.Bool
}

// turn gets the final ingest time of a batch when its commit has ended. The first batch follows a nil turn.
type turn chan hlc.Timestamp

// next returns the turn that a new batch follows, and its own.
func (s *sequence) next() (earlier, own turn) {
	earlier = s.last
	s.last = make(turn, 1)
	return earlier, s.last
}

// await returns when a write may be committed, also if it panics.
func (s *sequence) await(w *coordinator.Write, earlier turn) {
	if earlier == nil {
		return
	}
	defer func() {
		w.Follow(<-earlier)
		if !s.resent.Load() {
			w.KeepPlace()
		}
	}()
	mustWait := len(earlier) == 0
	if mustWait && !s.moved.Load() {
		w.Pack()
	}
}

// note learns from a write that has been committed, and that began with some ingest time.
func (s *sequence) note(w *coordinator.Write, first hlc.Timestamp) {
	s.moved.Store(w.Place() != first)
	if w.Resent() {
		s.resent.Store(true)
	}
}
