package storage

import (
	"time"

	"github.com/dunlindb/dunlin/internal/process/conc"
)

// syncer bounds what a crash can lose of writes that nobody waits for, such as the log's with periodic
// durability: it syncs within an interval after the first write that it has not synced. It has no
// timer while nothing was written.
type syncer struct {
	sync     func() error // ends the node if it fails
	interval time.Duration
	wake     chan struct{} // one slot
	quit     chan struct{}
	done     chan struct{}
}

func newSyncer(sync func() error, interval time.Duration) *syncer {
	return &syncer{
		sync: sync, interval: interval,
		wake: make(chan struct{}, 1), quit: make(chan struct{}), done: make(chan struct{}),
	}
}

// dirty says that something was written.
func (s *syncer) dirty() {
	conc.Signal(s.wake)
}

func (s *syncer) run() {
	defer close(s.done)
	for {
		select {
		case <-s.quit:
			return
		case <-s.wake:
		}
		select {
		case <-s.quit:
			return
		case <-time.After(s.interval):
		}
		if err := s.sync(); err != nil {
			return
		}
	}
}

func (s *syncer) stop() {
	close(s.quit)
	<-s.done
}
