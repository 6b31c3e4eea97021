package coordinator

import (
	"slices"
	"sync"
	"time"
)

// latestRound is how a proposer's latest round stands. An update may time out at any moment, on another
// goroutine, and must name the replicas then. So every round keeps it current, and allocates nothing for that.
type latestRound struct {
	mu        sync.Mutex // guards the fields below
	state     Receipt    // without a Table before the first round
	room      [3]ReplicaReceipt
	preempted time.Time // when another coordinator's ballot has last ended an attempt
}

// publish shows the state of the driver's round, if it has a latestRound.
func (d *driver[Q, A]) publish() {
	l := d.latest
	if l == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.state.Replicas == nil {
		l.state.Replicas = l.room[:0]
	}
	d.fillReceipt(&l.state, d.machine.Slowest())
}

// keep takes a copy of a receipt, which may be nil, as the state.
func (l *latestRound) keep(r *Receipt) {
	if r == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.state = *r
	l.state.Replicas = slices.Clone(r.Replicas)
}

// receipt returns the state as of now; nil before the first round.
func (l *latestRound) receipt() *Receipt {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.state.Table == nil {
		return nil
	}
	r := l.state
	r.Replicas, r.Latency = slices.Clone(r.Replicas), time.Since(r.Start)
	return &r
}

func (l *latestRound) notePreempted() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.preempted = time.Now()
}

// isContended reports whether other coordinators explain a wait that has lasted until now. They do if
// they have preempted the latest round, or any in the second half of the wait.
func (l *latestRound) isContended(began time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.preempted.IsZero() {
		return false
	}
	return !l.preempted.Before(l.state.Start) || time.Since(l.preempted) < time.Since(began)/2
}

// attemptTracer is the Tracer of the rounds of an attempt.
type attemptTracer attempt

// notableWaitShare is the part of an update's remaining time from which a wait is noted. A commit has no
// driver that publishes it, and offers its first receipt after a tenth of that time: see Write.wait.
const notableWaitShare = 20

// Wants reports whether an update may time out in this wait, or has a tracer that wants it.
func (a *attemptTracer) Wants(start time.Time, took time.Duration) bool {
	return slices.ContainsFunc(a.updates, func(u *update) bool {
		return took >= u.deadline.Sub(start)/notableWaitShare || u.tracer != nil && u.tracer.Wants(start, took)
	})
}

// Note keeps a receipt for the updates that time out, and passes it to the tracers of those that are active.
func (a *attemptTracer) Note(r *Receipt) {
	a.p.round.keep(r)
	for _, u := range a.updates {
		if u.tracer != nil && u.tracer.Wants(r.Start, r.Latency) {
			u.tracer.Note(r)
		}
	}
}

// NoteFailure ignores the failure of a round, which another attempt may follow.
func (*attemptTracer) NoteFailure(error) {}
