package group

import (
	"cmp"
	"math"
	"time"

	"github.com/dunlindb/dunlin/client/groupsync"
)

// This file decides how long a silent worker keeps its parts. That is the group's lease, except
// around a change of it: a worker acts on the last response that it has received, so the state must
// keep that response's lease. Worker.LeaseSeconds holds it for as long as it differs from the group's.

func (s *State) lease() time.Duration { return time.Duration(s.Config.LeaseSeconds) * time.Second }

func (s *State) leaseSecondsOf(w Worker) int {
	return min(cmp.Or(w.LeaseSeconds, s.Config.LeaseSeconds), leaseSecondsMax)
}

// alive reports whether a worker's lease holds. A renewal far in the future came from a wrong clock,
// and must not keep a dead worker's parts until then.
func (s *State) alive(id string, now time.Time) bool {
	w, known := s.Workers[id]
	return known && now.Sub(w.Renewed).Abs() < time.Duration(s.leaseSecondsOf(w))*time.Second
}

// renew begins a new lease for the worker of a request.
func (s *State) renew(r *groupsync.Request, now time.Time) {
	renewed := Worker{Seq: r.Seq, Renewed: now, Stopping: r.Stopping}
	if held := s.heldSeconds(r); held > s.Config.LeaseSeconds {
		renewed.LeaseSeconds = held
	}
	s.Workers[r.Worker] = renewed
}

// heldSeconds is the lease on which a worker goes on relying if the response to its request is lost.
//
// For example, the lease falls from 600 s to 15 s. The worker's next request still says 600 s, and its
// response may be lost. Only the request after that says 15 s, and ends the long lease.
// A worker that says nothing, as those of release 0.4, is taken to receive the response.
func (s *State) heldSeconds(r *groupsync.Request) int {
	w, known := s.Workers[r.Worker]
	if !known {
		return 0
	}
	promised := s.leaseSecondsOf(w)
	if r.Seq == w.Seq {
		return promised // the worker may have the response to another copy of this request
	}
	stated := math.Ceil(max(r.ValidSeconds, 0) + leaseMargin.Seconds())
	return int(min(stated, float64(promised)))
}

// setLease changes the group's lease, and leaves each worker the lease that it has.
func (s *State) setLease(seconds int) {
	for id, w := range s.Workers {
		w.LeaseSeconds = s.leaseSecondsOf(w)
		if w.LeaseSeconds == seconds {
			w.LeaseSeconds = 0
		}
		s.Workers[id] = w
	}
	s.Config.LeaseSeconds = seconds
}
