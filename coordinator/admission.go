package coordinator

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dunlindb/dunlin/internal/model/bulk"
	"github.com/dunlindb/dunlin/internal/process/conc"
	"github.com/dunlindb/dunlin/internal/quorum"
)

// admissionLimits limit the work in flight.
type admissionLimits struct {
	InFlightBytes  int64         // of writes whose clients wait for a response
	StragglerBytes int64         // of writes that have their response, but lack acknowledgements
	Patience       time.Duration // how long a straggler may wait for those
	Reads          int
}

// openWrites are admitted writes that are delivered together; the delivery keeps them.
type openWrites struct {
	waiter       waiter
	writes       int
	bytes        int64
	answered     time.Time
	older, newer *openWrites
	waits        bool // they are in the list of stragglers
}

// waiter is an answered write that still waits for replicas.
type waiter interface {
	// Hold keeps it from being reused until GiveUp, which ends the wait. Hold is called
	// under a lock and must not block.
	Hold()
	GiveUp()
}

// admission limits the work in flight and knows when all of it has ended. A write passes these stages:
//
//  1. Queued, only if it does not fit or others are queued already (AwaitWrite).
//  2. In flight, from BeginWrite on. CancelWrite ends it here.
//  3. Straggling, from AnswerWrites to EndWrites: its client has a response, slow replicas have not acknowledged.
//
// Admitting a request that fits takes no lock. A delivery takes one to enter the list of stragglers, and to leave it.
type admission struct {
	limits admissionLimits
	epoch  time.Time // before any write is answered

	inFlight   atomic.Int64 // bytes of writes not answered
	straggling atomic.Int64 // bytes of answered writes with acknowledgements missing
	bulk       atomic.Int64 // bytes of bulk writes, answered or not, which count for neither of the above
	reads      atomic.Int64 // reads and listings not answered
	// open counts requests, writes with acknowledgements missing, and goroutines of reads. It has
	// stoppingBit in the same word, so that nothing is admitted after the last has ended.
	open    atomic.Int64
	drained chan struct{} // closed when stopping and nothing is open

	smallQueue, bulkQueue writeQueue

	mu         sync.Mutex   // guards stragglers, and changes of oldest
	stragglers openWrites   // the ring of them: newer is the oldest, older the newest
	oldest     atomic.Int64 // when the oldest was answered, since epoch; 0: there is none
}

const stoppingBit = 1 << 62

// newAdmission makes an empty admission.
func newAdmission(limits admissionLimits) *admission {
	a := &admission{limits: limits, epoch: time.Now().Add(-time.Second), drained: make(chan struct{})}
	a.stragglers.older, a.stragglers.newer = &a.stragglers, &a.stragglers
	for _, q := range []*writeQueue{&a.smallQueue, &a.bulkQueue} {
		q.head = make(chan struct{}, 1)
		q.freed = make(chan struct{}, 1)
	}
	return a
}

// writeQueue orders the writes that wait for admission. Only the one at its head tries to get in, so
// small writes cannot starve a large one. It needs no limit of its own: the frontends have
// accounted for the memory of each write in it.
type writeQueue struct {
	length atomic.Int32
	head   chan struct{} // full while a write is at the head; a channel serves blocked senders in order
	freed  chan struct{} // one token: there may be room now
}

// AwaitWrite is BeginWrite that waits for room, first come, first served. It leaves the write half
// of the time until its deadline.
func (a *admission) AwaitWrite(ctx context.Context, bytes int64, now, deadline time.Time) (queued bool, err error) {
	q := &a.smallQueue
	if bytes > bulk.Threshold {
		q = &a.bulkQueue
	}
	if q.length.Load() == 0 {
		err = a.BeginWrite(bytes, now)
		if err == nil || err == ErrStopping {
			return false, err
		}
	}
	// The length rises before the next try, and wakeQueues reads it after bytes are freed: no wake-up is lost.
	q.length.Add(1)
	defer q.length.Add(-1)
	ctx, cancel := context.WithTimeout(ctx, time.Until(deadline)/2)
	defer cancel()
	select {
	case q.head <- struct{}{}:
		defer func() { <-q.head }()
	case <-ctx.Done():
		return true, overloadedHere("too many bytes of writes in flight")
	}
	for {
		err = a.BeginWrite(bytes, time.Now())
		if err == nil || err == ErrStopping {
			return true, err
		}
		if conc.SleepOrWake(ctx, a.untilOverdue(), q.freed) != nil { // only BeginWrite gives up stragglers
			return true, err
		}
	}
}

// wakeQueues follows each change that may let a queued write in.
func (a *admission) wakeQueues() {
	for _, q := range [...]*writeQueue{&a.smallQueue, &a.bulkQueue} {
		if q.length.Load() > 0 {
			conc.Signal(q.freed)
		}
	}
}

// untilOverdue is the least time after which a straggler can be too old.
func (a *admission) untilOverdue() time.Duration {
	oldest := time.Duration(a.oldest.Load())
	if oldest == 0 {
		return a.limits.Patience
	}
	return oldest + a.limits.Patience + 1 - time.Since(a.epoch)
}

// BeginWrite admits a write of so many bytes, or says why not. A write larger
// than the limit is admitted alone. One replica that hangs must not stop all writes:
// those that have waited for it too long, or are too many, are given up before.
//
// Bulk writes have a limit of their own, so that they and small ones never refuse each other.
// It covers their stragglers too: to give one up only makes another copy of it, as a hint.
func (a *admission) BeginWrite(bytes int64, now time.Time) error {
	for a.overdue(now) {
		if late := a.takeOverdue(now); late != nil {
			late.GiveUp()
		}
	}
	if !a.enter() {
		return ErrStopping
	}
	// A delivery that was answered since the loop above can still be given up, by the next write.
	if a.straggling.Load() >= a.limits.StragglerBytes && a.oldest.Load() == 0 {
		a.close(1)
		return overloadedHere("too many acknowledged writes are waiting for slow replicas")
	}
	if !reserve(a.counter(bytes, &a.inFlight), bytes, a.limits.InFlightBytes) {
		a.close(1)
		return overloadedHere("too many bytes of writes in flight")
	}
	return nil
}

func overloadedHere(detail string) error {
	return &quorum.OverloadedError{Local: true, Detail: detail, RetryAfter: quorum.RetryAfter}
}

// reserve adds n to used, unless that exceeds the limit and something else is in use.
func reserve(used *atomic.Int64, n, limit int64) bool {
	for {
		before := used.Load()
		if before > 0 && before+n > limit {
			return false
		}
		if used.CompareAndSwap(before, before+n) {
			return true
		}
	}
}

// overdue reports whether the oldest straggler is to be given up.
func (a *admission) overdue(now time.Time) bool {
	oldest := time.Duration(a.oldest.Load())
	if oldest == 0 {
		return false
	}
	return a.straggling.Load() >= a.limits.StragglerBytes || now.Sub(a.epoch)-oldest > a.limits.Patience
}

// takeOverdue holds the oldest straggler and returns it, or nil if another write has been faster.
func (a *admission) takeOverdue(now time.Time) waiter {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !a.overdue(now) {
		return nil
	}
	first := a.stragglers.newer
	first.leave()
	a.noteOldest()
	first.waiter.Hold()
	return first.waiter
}

// noteOldest follows a change of the ring; mu is held.
func (a *admission) noteOldest() {
	var answered time.Duration
	if first := a.stragglers.newer; first != &a.stragglers {
		answered = first.answered.Sub(a.epoch)
	}
	a.oldest.Store(int64(answered))
}

// counter returns where a write of so many bytes counts: in the given counter, unless it is bulk.
func (a *admission) counter(bytes int64, small *atomic.Int64) *atomic.Int64 {
	if bytes > bulk.Threshold {
		return &a.bulk
	}
	return small
}

// CancelWrite forgets an admitted write that is not sent.
func (a *admission) CancelWrite(bytes int64) {
	a.counter(bytes, &a.inFlight).Add(-bytes)
	a.wakeQueues()
	a.close(1)
}

// ResizeWrite accounts for an admitted write that has grown a little.
func (a *admission) ResizeWrite(from, to int64) {
	a.counter(to, &a.inFlight).Add(to)
	a.counter(from, &a.inFlight).Add(-from)
	a.wakeQueues() // it may have become a bulk write
}

// AnswerWrites moves admitted writes from in flight to straggling.
func (a *admission) AnswerWrites(w *openWrites, now time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	w.answered, w.waits = now, true
	w.older, w.newer = a.stragglers.older, &a.stragglers
	w.older.newer, w.newer.older = w, w
	a.noteOldest()
	if w.bytes <= bulk.Threshold {
		a.straggling.Add(w.bytes)
		a.inFlight.Add(-w.bytes)
	}
	a.wakeQueues()
}

// EndWrites forgets answered writes: all replicas have responded.
func (a *admission) EndWrites(w *openWrites) {
	a.mu.Lock()
	a.counter(w.bytes, &a.straggling).Add(-w.bytes)
	w.leave()
	a.noteOldest()
	a.mu.Unlock()
	a.wakeQueues()
	a.close(w.writes)
}

// leave takes them out of the ring of stragglers.
func (w *openWrites) leave() {
	if w.waits {
		w.older.newer, w.newer.older = w.newer, w.older
		w.older, w.newer = nil, nil
		w.waits = false
	}
}

// BeginRead admits a read or a listing; EndRead ends it.
func (a *admission) BeginRead() error {
	if !a.enter() {
		return ErrStopping
	}
	if !reserve(&a.reads, 1, int64(a.limits.Reads)) {
		a.close(1)
		return overloadedHere("too many reads in flight")
	}
	return nil
}

// EndRead ends what BeginRead admitted.
func (a *admission) EndRead() {
	a.reads.Add(-1)
	a.close(1)
}

// BeginTask counts a goroutine that an admitted read starts; EndTask ends it.
func (a *admission) BeginTask() { a.open.Add(1) }

// EndTask ends what BeginTask counted.
func (a *admission) EndTask() { a.close(1) }

// MayRepair reports whether one more read may leave a repair behind.
func (a *admission) MayRepair() bool { return a.Open() < 2*a.limits.Reads }

// Stop refuses new work; Drained is closed when the last has ended.
func (a *admission) Stop() {
	if before := a.open.Or(stoppingBit); before == 0 {
		close(a.drained)
	}
	a.wakeQueues()
}

// Drained is closed when Stop was called and nothing is open any more.
func (a *admission) Drained() <-chan struct{} { return a.drained }

// Open returns the number of pieces of open work: admitted ones and tasks.
func (a *admission) Open() int { return int(a.open.Load() &^ stoppingBit) }

// enter opens a piece of work, unless the coordinator is stopping.
func (a *admission) enter() bool {
	for {
		before := a.open.Load()
		if before&stoppingBit != 0 {
			return false
		}
		if a.open.CompareAndSwap(before, before+1) {
			return true
		}
	}
}

// close ends pieces of open work.
func (a *admission) close(pieces int) {
	if a.open.Add(-int64(pieces)) == stoppingBit {
		close(a.drained)
	}
}

// Load returns the bytes in flight and straggling, and the reads in flight.
func (a *admission) Load() (inFlight, straggling int64, reads int) {
	return a.inFlight.Load() + a.bulk.Load(), a.straggling.Load(), int(a.reads.Load())
}
