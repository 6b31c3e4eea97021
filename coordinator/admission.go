package coordinator

import (
	"sync"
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

// admission bounds the work in flight and knows when all of it has ended.
type admission struct {
	limits admissionLimits

	mu         sync.Mutex // guards the fields below
	inFlight   int64      // bytes of writes not answered
	straggling int64      // bytes of answered writes with acknowledgements missing
	bulk       int64      // bytes of bulk writes, answered or not, which count for neither of the above
	stragglers openWrites // the ring of them: newer is the oldest, older the newest
	reads      int        // reads and listings not answered
	open       int        // writes with acknowledgements missing, and goroutines of reads
	stopping   bool
	drained    chan struct{} // closed when stopping and nothing is open
}

// newAdmission makes an empty admission.
func newAdmission(limits admissionLimits) *admission {
	a := &admission{limits: limits, drained: make(chan struct{})}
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
	for {
		late, err := a.beginWrite(bytes, now)
		if late == nil {
			return err
		}
		late.GiveUp()
	}
}

// beginWrite returns a straggler instead if one is to be given up first.
func (a *admission) beginWrite(bytes int64, now time.Time) (late waiter, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if first := a.stragglers.newer; first != &a.stragglers &&
		(a.straggling >= a.limits.StragglerBytes || now.Sub(first.answered) > a.limits.Patience) {
		first.leave()
		first.waiter.Hold()
		return first.waiter, nil
	}
	if err := a.refusal(bytes); err != nil {
		return nil, err
	}
	*a.counter(bytes, &a.inFlight) += bytes
	a.open++
	return nil, nil
}

// counter returns where a write of so many bytes counts: in the given counter, unless it is bulk.
func (a *admission) counter(bytes int64, small *int64) *int64 {
	if bytes > bulk.Threshold {
		return &a.bulk
	}
	return small
}

// refusal says why a write is not admitted; mu is held.
func (a *admission) refusal(bytes int64) error {
	switch used := *a.counter(bytes, &a.inFlight); {
	case a.stopping:
		return ErrStopping
	case used > 0 && used+bytes > a.limits.InFlightBytes:
		return &quorum.OverloadedError{Local: true, Detail: "too many bytes of writes in flight", RetryAfter: quorum.RetryAfter}
	case a.straggling >= a.limits.StragglerBytes:
		return &quorum.OverloadedError{Local: true, Detail: "too many acknowledged writes are waiting for slow replicas", RetryAfter: quorum.RetryAfter}
	}
	return nil
}

// CancelWrite forgets an admitted write that is not sent.
func (a *admission) CancelWrite(bytes int64) {
	a.mu.Lock()
	*a.counter(bytes, &a.inFlight) -= bytes
	a.close(1)
	a.mu.Unlock()
}

// AnswerWrites moves admitted writes from in flight to straggling.
func (a *admission) AnswerWrites(w *openWrites, now time.Time) {
	a.mu.Lock()
	*a.counter(w.bytes, &a.inFlight) -= w.bytes
	*a.counter(w.bytes, &a.straggling) += w.bytes
	w.answered, w.waits = now, true
	w.older, w.newer = a.stragglers.older, &a.stragglers
	w.older.newer, w.newer.older = w, w
	a.mu.Unlock()
}

// EndWrites forgets answered writes: all replicas have been heard.
func (a *admission) EndWrites(w *openWrites) {
	a.mu.Lock()
	*a.counter(w.bytes, &a.straggling) -= w.bytes
	w.leave()
	a.close(w.writes)
	a.mu.Unlock()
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
	a.mu.Lock()
	defer a.mu.Unlock()
	switch {
	case a.stopping:
		return ErrStopping
	case a.reads >= a.limits.Reads:
		return &quorum.OverloadedError{Local: true, Detail: "too many reads in flight", RetryAfter: quorum.RetryAfter}
	}
	a.reads++
	a.open++
	return nil
}

// EndRead ends what BeginRead admitted.
func (a *admission) EndRead() {
	a.mu.Lock()
	a.reads--
	a.close(1)
	a.mu.Unlock()
}

// BeginTask counts a goroutine that an admitted read starts; EndTask ends it.
func (a *admission) BeginTask() {
	a.mu.Lock()
	a.open++
	a.mu.Unlock()
}

// EndTask ends what BeginTask counted.
func (a *admission) EndTask() {
	a.mu.Lock()
	a.close(1)
	a.mu.Unlock()
}

// MayRepair reports whether one more read may leave a repair behind.
func (a *admission) MayRepair() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.open < 2*a.limits.Reads
}

// Stop refuses new work; Drained is closed when the last has ended.
func (a *admission) Stop() {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !a.stopping {
		a.stopping = true
		a.open++
		a.close(1)
	}
}

// Drained is closed when Stop was called and nothing is open any more.
func (a *admission) Drained() <-chan struct{} { return a.drained }

// Open returns the number of pieces of open work: admitted ones and tasks.
func (a *admission) Open() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.open
}

// close ends pieces of open work; mu is held.
func (a *admission) close(pieces int) {
	a.open -= pieces
	if a.stopping && a.open == 0 {
		close(a.drained)
	}
}

// Load returns the bytes in flight and straggling, and the reads in flight.
func (a *admission) Load() (inFlight, straggling int64, reads int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.inFlight + a.bulk, a.straggling, a.reads
}
