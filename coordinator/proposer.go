package coordinator

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/dunlindb/dunlin/internal/process/conc"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/internal/quorum"
)

// updatesMax is how many updates share one attempt.
const updatesMax = 128

// update is a conditional write or a serial read on its way. It passes these stages:
//
//  1. Waiting in its partition's queue.
//  2. Active: part of every attempt of its proposer, until it ends. An attempt may overwrite the
//     coordinator's inclusion, and an update that had missed it could not tell any more whether
//     it has taken effect.
//  3. Ended, at any moment: by the proposer, or by its caller at the deadline.
type update struct {
	read     ReadRequest
	local    bool
	decide   func(*ReadResult, *Write) (any, error) // nil: it only reads
	options  WriteOptions
	recommit bool   // its level is not implied by the voters' quorum
	need     int    // voters, for errors
	tracer   Tracer // may be nil
	deadline time.Time
	done     chan struct{} // closed when it has ended; out and err are set then

	// proposals has its effect in each attempt that has recorded an inclusion, if it wrote there.
	// It belongs to the proposer's goroutine.
	proposals []proposed

	mu       sync.Mutex // guards the fields below, and is held while decide runs
	ended    bool
	proposed bool
	decided  bool
	out      effect
	err      error
}

// effect is what one evaluation of an update has yielded.
type effect struct {
	answer    any
	err       error         // of decide
	timestamp hlc.Timestamp // 0: it writes nothing
	rows      int
	bytes     int    // of those rows
	entries   []byte // once they are in the proposal, only if the update has to commit them again

	born   hlc.Timestamp // of the attempt that was decided
	commit GroupResult
}

func (e *effect) writes() bool { return e.timestamp != 0 }

type proposed struct {
	ballot hlc.Timestamp
	effect
}

// end ends an update with an effect or an error, unless it has ended.
func (u *update) end(out effect, err error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.ended {
		return
	}
	u.ended = true
	u.out, u.err = out, u.explain(err)
	close(u.done)
}

func (u *update) hasEnded() bool {
	select {
	case <-u.done:
		return true
	default:
		return false
	}
}

// explain turns the error of an attempt into that of an update. Once that was proposed nothing
// but a timeout is true of it. u.mu is held, or u is not queued yet.
func (u *update) explain(err error) error {
	if err == nil {
		return nil
	}
	if retry, ok := errors.AsType[*retryError](err); ok {
		err = retry.error
	}
	timeout := *u.timeoutAt(quorum.ReceiptOf(err))
	cause, timedOut := errors.AsType[*quorum.TimeoutError](err)
	if timedOut {
		timeout = *cause
	}
	if timedOut || u.proposed {
		timeout.Write = u.decide != nil
		return &SerialError{Err: &timeout, Proposed: u.proposed, Decided: u.decided}
	}
	if cause, ok := errors.AsType[*quorum.UnavailableError](err); ok {
		unavailable := *cause
		unavailable.Sent = false // a prepare writes nothing of it
		return &SerialError{Err: &unavailable}
	}
	return err
}

// timeoutAt is the timeout of an update in a round, whose receipt may be nil. A round that has its quorum
// counts as lacking one response, since the update still needs another round.
func (u *update) timeoutAt(round *Receipt) *quorum.TimeoutError {
	return &quorum.TimeoutError{Need: u.need, Got: min(round.Acks(), max(u.need-1, 0)), Receipt: round}
}

// proposers has a proposer for each partition with updates. Their queues need no limit of their own:
// each update has been admitted as a read.
type proposers struct {
	mu sync.Mutex // guards by, and proposer.waiting
	by map[partitionName]*proposer
}

type partitionName struct {
	table uint32
	key   string
}

// proposer makes the attempts of one coordinator on one partition, one at a time. Its goroutine
// ends when no update is left.
type proposer struct {
	c       *Coordinator
	name    partitionName
	waiting []*update
	round   latestRound

	active   []*update
	refused  hlc.Timestamp // the highest ballot that an acceptor has named
	finished hlc.Timestamp // the last ballot whose entries it has seen a quorum store
	overread bool          // the slices of the active updates were too large together
}

// enqueue adds an update to the queue of its partition's proposer, and reports whether that runs already.
func (c *Coordinator) enqueue(u *update) (p *proposer, running bool) {
	name := partitionName{u.read.Table.ID, string(u.read.Partition)}
	c.proposers.mu.Lock()
	defer c.proposers.mu.Unlock()
	p, running = c.proposers.by[name]
	if !running {
		p = &proposer{c: c, name: name}
		c.proposers.by[name] = p
	}
	if len(p.waiting) == cap(p.waiting) { // callers that have given up must not pile up behind a slow attempt
		p.waiting = slices.DeleteFunc(p.waiting, (*update).hasEnded)
	}
	p.waiting = append(p.waiting, u)
	return p, running
}

// propose queues an update, and waits until it has ended.
func (c *Coordinator) propose(ctx context.Context, u *update) (effect, error) {
	p, running := c.enqueue(u)
	if !running {
		c.admission.BeginTask()
		c.workers.Go(p.run)
	}

	patience := time.Until(u.deadline)
	_ = conc.SleepOrWake(ctx, patience, u.done) // either way, an open update times out
	if !u.hasEnded() {
		u.end(effect{}, u.timeoutAt(p.round.receipt()))
	}
	if serial, ok := errors.AsType[*SerialError](u.err); ok && isTimeout(serial.Err) { // explain has made it for u alone
		serial.Contended = p.round.isContended(u.deadline.Add(-patience))
	}
	return u.out, u.err
}

func (p *proposer) run() {
	defer p.c.admission.EndTask()
	failures := 0
	for p.activate() {
		a := p.newAttempt()
		err := p.c.env.Panics.Do(panics.Coordinator, a.run) // to acceptors, a panic is a proposer that has died
		p.c.metrics.paxos.countAttempt(len(p.active), err)
		if err == nil {
			failures = 0
			continue
		}
		p.round.keep(quorum.ReceiptOf(err))
		if !a.mayRetry(err) {
			for _, u := range p.active {
				u.end(effect{}, err)
			}
			continue
		}
		<-time.After(p.c.backoff(a.roundTime, failures))
		failures++
	}
}

// activate drops the updates that have ended, and adds waiting ones that can share the next attempt.
// If there are none at all, the proposer is gone.
func (p *proposer) activate() (any bool) {
	p.active = slices.DeleteFunc(p.active, (*update).hasEnded)
	all := &p.c.proposers
	all.mu.Lock()
	defer all.mu.Unlock()
	p.waiting = slices.DeleteFunc(p.waiting, func(u *update) bool {
		if u.hasEnded() {
			return true
		}
		if len(p.active) >= updatesMax || len(p.active) > 0 && !p.active[0].sharesWith(u) {
			return false
		}
		p.active = append(p.active, u)
		return true
	})
	if len(p.active) == 0 {
		delete(all.by, p.name)
	}
	return len(p.active) > 0
}

// sharesWith reports whether one read serves two updates, and reads no more than they would apart.
func (u *update) sharesWith(other *update) bool {
	unlimited := func(q *ReadRequest) bool { return q.MaxRows == 0 && !q.Reverse }
	return u.local == other.local && (sameSlice(&u.read, &other.read) || unlimited(&u.read) && unlimited(&other.read))
}

// backoff is the pause after so many attempts in a row have failed before the last one. It is
// random, so that proposers that preempt each other come apart, and counts in rounds, so that the
// winner has time for the rest of its attempt on any network.
func (c *Coordinator) backoff(round time.Duration, failures int) time.Duration {
	const roundMin, roundMax = 250 * time.Microsecond, 250 * time.Millisecond
	round = min(max(round, roundMin), roundMax)
	most := conc.Backoff(4*round, 16*round, failures)
	c.mu.Lock()
	defer c.mu.Unlock()
	return time.Duration(c.env.Rand.Int64N(int64(most)))
}
