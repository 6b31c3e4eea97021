package coordinator

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/dunlindb/dunlin/coordinator/quorum"
	"github.com/dunlindb/dunlin/internal/bulk"
)

// admissionLimits bound the work in flight.
type admissionLimits struct {
	InFlightBytes, StragglerBytes int64         // of writes that are not answered, and that are but not by all replicas
	Patience                      time.Duration // how long the latter may wait
	Reads                         int           // reads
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

// admission bounds the work in flight and knows when all of it has ended. Admitting a request
// takes no lock; a delivery of writes takes one to enter the list of stragglers, and to leave it.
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

	mu         sync.Mutex   // guards stragglers, and changes of oldest
	stragglers openWrites   // the ring of them: newer is the oldest, older the newest
	oldest     atomic.Int64 // when the oldest was answered, since epoch; 0: there is none
}

const stoppingBit = 1 << 62

// newAdmission makes an empty admission.
func newAdmission(limits admissionLimits) *admission {
	a := &admission{limits: limits, epoch: time.Now().Add(-time.Second), drained: make(chan struct{})}
	a.stragglers.older, a.stragglers.newer = &a.stragglers, &a.stragglers
	return a
}

// BeginWrite admits a write of so many bytes, or says why not. A write larger
// than the bound is admitted alone. One replica that hangs must not stop all writes:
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
	if !reserve(a.counter(bytes, &a.inFlight), bytes, a.limits.InFlightBytes) {
		a.close(1)
		return overloadedHere("too many bytes of writes in flight")
	}
	// A delivery that was answered since the loop above can still be given up, by the next write.
	if a.straggling.Load() >= a.limits.StragglerBytes && a.oldest.Load() == 0 {
		a.CancelWrite(bytes)
		return overloadedHere("too many acknowledged writes are waiting for slow replicas")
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
	a.close(1)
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
}

// EndWrites forgets answered writes: all replicas have been heard.
func (a *admission) EndWrites(w *openWrites) {
	a.mu.Lock()
	a.counter(w.bytes, &a.straggling).Add(-w.bytes)
	w.leave()
	a.noteOldest()
	a.mu.Unlock()
	a.close(w.writes)
}

// leave takes them out of the ring of stragglers.
func (w *openWrites) leave() {
	if w.waits {
		w.older.newer, w.newer.older = w.newer, w.older
		w.older, w.newer, w.waits = nil, nil, false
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
