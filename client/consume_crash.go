package client

import (
	"fmt"

	"github.com/dunlindb/dunlin/client/groupsync"
	"github.com/dunlindb/dunlin/internal/process/conc"
)

// This file is the worker's share in finding an event that kills its worker. The node counts the crashes:
// see internal/consumers/group/crash.go.

// crashesOn returns how many owners of the part in a row have died with this batch, if it is one event.
func (r *partReader) crashesOn(events []Event) int {
	crash := r.granted().Crash
	if crash == nil || len(events) != 1 || crash.Key != letterKey(r.w.group, &events[0]) {
		return 0
	}
	return crash.Count
}

// passLethalEvent dead-letters an event without calling the handler, and reports whether it has.
//
// An event that cannot be set aside must be tried again, since the handler may have been repaired. That
// may kill this worker too, so the worker's other parts first get some time.
func (r *partReader) passLethalEvent(a *attempt, crashes int) bool {
	r.releaseTurn()
	failure := fmt.Errorf("%d workers in a row have died while handling this event", crashes)
	if r.passBadEvent(a, failure, crashes) {
		return true
	}
	_ = conc.Sleep(r.wanted, handlerPauseMax) // the caller's takeAllTurns sees the error
	return false
}

// beginTrial announces a batch of a part that has lost an owner. It reports whether the handler may run.
func (r *partReader) beginTrial(events []Event) bool {
	if r.granted().Crash == nil && !r.sizer.AfterCrash() {
		return true
	}
	first := &events[0]
	trial := &groupsync.Trial{Key: letterKey(r.w.group, first), Stream: first.Stream, ID: first.ID, Events: len(events)}
	if r.commitNow(r.wanted, func(c *groupsync.Commit) { c.Trial = trial }) != nil || !r.owns() {
		r.endTrial()
		return false
	}
	return true
}

// endTrial asks for a sync, so that a later crash does not count against this batch.
func (r *partReader) endTrial() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.commit.Trial != nil {
		r.commit.Trial = nil
		conc.Signal(r.w.wake)
	}
}
