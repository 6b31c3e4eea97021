// Package watchdog guards calls that run inline: on the goroutine of their request, without a timer.
//
// Go cannot interrupt a goroutine that waits for a disk. So an inline call names a Standby, which
// can serve the whole request again on another goroutine. One timer watches all calls:
//
//	a call has run for         then
//	over its hedge delay       Begin admits no further call, so other requests are hedged
//	Patience                   its Standby takes the request over
//
// Invariants:
//   - Either a call's own goroutine or its Standby finishes the request, never both.
//   - End returns after TakeOver, so the Standby may use all that belongs to the request.
//   - At most limit calls are in progress, including those that were taken over.
package watchdog

import (
	"errors"
	"runtime"
	"sync"
	"time"
)

// Patience is how long a call may run before its Standby takes over. That repeats the request,
// so Patience is longer than a busy scheduler usually delays a goroutine.
const Patience = 250 * time.Millisecond

// A call that ends after its hedge delay was late, and was not hedged. A busy scheduler makes a few
// calls late, and a slow disk many. So late calls have a token bucket: each Begin earns a token, a late
// call spends lateCost, and Begin admits no call while the bucket is in debt. Beyond a first burst,
// under 1 % of the requests then wait for a slow disk.
const (
	lateCost  = 128
	lateBurst = 8 * lateCost
)

// ErrTakenOver tells a request's own goroutine that the Standby has sent the response, and has
// released what the request held. The goroutine must only return.
var ErrTakenOver = errors.New("another goroutine has taken over the request, whose local read was stuck")

// Standby can finish a request whose goroutine is stuck.
type Standby interface {
	// TakeOver serves the request again by the deadline, and makes no inline call. It runs on a
	// goroutine of its own, and must recover its panics.
	TakeOver(deadline time.Time)
}

// Call is one inline call. It must not be copied or changed after Begin.
type Call struct {
	Standby    Standby
	Start      time.Time
	Deadline   time.Time
	HedgeDelay time.Duration

	// Watchdog.mu guards the fields below.
	older, newer *Call
	takenOver    chan struct{} // nil until the Standby starts; closed when it has returned
}

// Watchdog watches the inline calls of one node. It is safe for concurrent use. It needs no stop: its
// timer runs at most Patience beyond the last call, and End waits for the goroutines that it starts.
type Watchdog struct {
	limit int

	mu    sync.Mutex // guards the fields below
	calls Call       // a ring: newer is the oldest call, older the newest
	count int
	spent int  // tokens that late calls have taken from the bucket
	armed bool // a timer will call check
}

// New returns a Watchdog that admits up to limit calls at once.
func New(limit int) *Watchdog {
	w := &Watchdog{limit: limit}
	w.calls.older, w.calls.newer = &w.calls, &w.calls
	return w
}

// Begin reports whether a call may run inline. If so, End must follow.
func (w *Watchdog) Begin(c *Call) bool {
	if c.HedgeDelay > Patience || c.Deadline.Sub(c.Start) < 2*Patience {
		return false // the Standby would start before a hedge is due, or too late to be of use
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.spent = max(w.spent-1, 0)
	overdue := w.count > 0 && c.Start.Sub(w.calls.newer.Start) > c.HedgeDelay
	if overdue || w.count >= w.limit || w.spent > lateBurst {
		return false
	}
	c.older, c.newer = w.calls.older, &w.calls
	c.older.newer, c.newer.older = c, c
	w.count++
	if !w.armed {
		w.armed = true
		time.AfterFunc(Patience, w.check)
	}
	return true
}

// End ends a call that has taken so long. The error is ErrTakenOver.
func (w *Watchdog) End(c *Call, took time.Duration) error {
	w.mu.Lock()
	c.older.newer, c.newer.older = c.newer, c.older
	c.older, c.newer = nil, nil
	w.count--
	if took > c.HedgeDelay {
		w.spent += lateCost
	}
	takenOver := c.takenOver
	w.mu.Unlock()
	if takenOver == nil {
		return nil
	}
	<-takenOver
	return ErrTakenOver
}

// yields is how often check goes to the back of the scheduler's queue. On an overloaded node a preempted
// call may wait there for longer than Patience. That call then ends first, and is not taken for stuck.
const yields = 4

// check starts the Standby of each call that has used up Patience, and sets a timer for the next call.
func (w *Watchdog) check() {
	now := time.Now()
	for range yields {
		runtime.Gosched()
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.armed = false
	for c := w.calls.newer; c != &w.calls; c = c.newer {
		if c.takenOver != nil {
			continue
		}
		if due := c.Start.Add(Patience); now.Before(due) {
			w.armed = true
			time.AfterFunc(time.Until(due), w.check)
			return
		}
		c.takenOver = make(chan struct{})
		go func() {
			defer close(c.takenOver)
			c.Standby.TakeOver(c.Deadline)
		}()
	}
}
