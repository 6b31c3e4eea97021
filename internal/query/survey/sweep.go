package survey

import (
	"context"
	"time"

	"github.com/dunlindb/dunlin/internal/process/conc"
	"github.com/dunlindb/dunlin/storage"
)

// sweep is the check of an erasure that may take longer than a call, so Step does it.
type sweep struct {
	advance sweepStep

	// Surveyor.mu guards the rest.
	asked   time.Time // last
	due     bool      // asked about since Step last ran
	waiting []Waiting // never empty
}

// sweepStep continues a sweep, and returns what the sweep waits for, or else the spans to wipe.
type sweepStep func(context.Context) (waiting []Waiting, spans []storage.Span, err error)

const sweepsMax = 100

// lookAtSweep says what this node waited for when Step last ran, and has Step run again. It uses advance
// only if the sweep is new.
func (k *Surveyor) lookAtSweep(key string, advance sweepStep) []Waiting {
	if w, known := k.known(key); known {
		return k.awaitWipe(w)
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	s := k.sweeps[key]
	if s == nil {
		if len(k.sweeps) >= sweepsMax {
			return k.here(whyQueued)
		}
		s = &sweep{advance: advance, waiting: k.here("is checking its streams")}
		k.sweeps[key] = s
	}
	s.asked, s.due = time.Now(), true
	conc.Signal(k.wake)
	return s.waiting
}

// advanceSweeps continues the sweeps that somebody has asked about. A finished one becomes a wipe.
func (k *Surveyor) advanceSweeps(ctx context.Context) {
	for key, s := range k.dueSweeps() {
		waiting, spans, err := s.advance(ctx)
		switch {
		case err != nil:
			waiting = k.here(whyUnknown + err.Error())
		case len(waiting) == 0 && !k.add(key, spans):
			waiting = k.here(whyQueued)
		}
		k.mu.Lock()
		if len(waiting) == 0 {
			delete(k.sweeps, key)
		} else {
			s.waiting = waiting
		}
		k.mu.Unlock()
	}
}

// dueSweeps also forgets the sweeps that nobody has asked about for long.
func (k *Surveyor) dueSweeps() map[string]*sweep {
	k.mu.Lock()
	defer k.mu.Unlock()
	due := map[string]*sweep{}
	for key, s := range k.sweeps {
		switch {
		case time.Since(s.asked) > wipesFor:
			delete(k.sweeps, key)
		case s.due:
			s.due = false
			due[key] = s
		}
	}
	return due
}
