package pebblefs

import (
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/dunlindb/dunlin/internal/process/conc"
)

const (
	pauseMin = 250 * time.Millisecond
	pauseMax = 16 * time.Second
	// grantEvery is how often it is looked whether more compactions may run, as
	// Pebble's default does.
	grantEvery = 100 * time.Millisecond
)

// scheduler is Pebble's own, which limits how many compactions run, with a pause after
// each that fails. Pebble alone tries a failed one again at once, which costs a core for
// as long as the damage is in the tree. The failed one keeps its place meanwhile, and
// holds no lock. A scheduler belongs to one store, and its goroutine ends with that.
type scheduler struct {
	*pebble.ConcurrencyLimitScheduler
	ticks  bool
	failed atomic.Bool  // the compaction that is about to end has failed
	fails  atomic.Int64 // in a row
	resume chan struct{}
	poke   chan struct{} // one slot
	quit   chan struct{}
	done   chan struct{}
}

// newScheduler makes a scheduler; without ticks it looks for more work only when there is
// some, for virtual time.
func newScheduler(ticks bool) *scheduler {
	return &scheduler{
		// Pebble makes the one with a ticker only for itself.
		ConcurrencyLimitScheduler: pebble.NewConcurrencyLimitSchedulerWithNoPeriodicGrantingForTest(),
		ticks:                     ticks, resume: make(chan struct{}), poke: make(chan struct{}, 1),
		quit: make(chan struct{}), done: make(chan struct{}),
	}
}

// hasFailed tells that background work has failed, before it is done.
func (s *scheduler) hasFailed() { s.failed.Store(true) }

// resumeAll ends the pauses: what has made compactions fail may be gone.
func (s *scheduler) resumeAll() {
	s.fails.Store(0)
	for {
		select {
		case s.resume <- struct{}{}:
		default:
			return
		}
	}
}

// Register begins to schedule for a store.
func (s *scheduler) Register(goroutines int, db pebble.DBForCompaction) {
	s.ConcurrencyLimitScheduler.Register(goroutines, granting{db, s})
	if s.ticks {
		go s.grant()
	} else {
		close(s.done)
	}
}

// Unregister ends the scheduling, and pauses.
func (s *scheduler) Unregister() {
	close(s.quit)
	<-s.done
	s.ConcurrencyLimitScheduler.Unregister()
}

// TrySchedule asks whether a compaction may run.
func (s *scheduler) TrySchedule() (bool, pebble.CompactionGrantHandle) {
	ok, h := s.ConcurrencyLimitScheduler.TrySchedule()
	if !ok {
		return false, nil
	}
	return true, pausingHandle{h, s}
}

// UpdateGetAllowedWithoutPermission tells that more compactions may be allowed.
func (s *scheduler) UpdateGetAllowedWithoutPermission() {
	conc.Signal(s.poke)
}

// grant lets waiting compactions run when more are allowed.
func (s *scheduler) grant() {
	defer close(s.done)
	ticker := time.NewTicker(grantEvery)
	defer ticker.Stop()
	for {
		select {
		case <-s.quit:
			return
		case <-ticker.C:
		case <-s.poke:
		}
		if ok, h := s.ConcurrencyLimitScheduler.TrySchedule(); ok {
			h.Done() // gives the place on to whoever waits
		}
	}
}

// pause waits after a failure, longer after each in a row.
func (s *scheduler) pause() {
	if !s.failed.Swap(false) {
		s.fails.Store(0)
		return
	}
	retries := int(s.fails.Add(1) - 1)
	select {
	case <-time.After(conc.Backoff(pauseMin, pauseMax, retries)):
	case <-s.resume:
	case <-s.quit:
	}
}

// granting is a store that is granted handles that pause.
type granting struct {
	pebble.DBForCompaction
	s *scheduler
}

func (g granting) Schedule(h pebble.CompactionGrantHandle) bool {
	return g.DBForCompaction.Schedule(pausingHandle{h, g.s})
}

// pausingHandle is the place of a running compaction.
type pausingHandle struct {
	pebble.CompactionGrantHandle
	s *scheduler
}

// Done gives the place back. Pebble holds no lock here.
func (h pausingHandle) Done() {
	h.s.pause()
	h.CompactionGrantHandle.Done()
}
