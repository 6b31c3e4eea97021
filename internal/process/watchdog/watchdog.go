// Package watchdog guards calls that run inline: on the goroutine of their request, without a timer.
//
// Go cannot interrupt a goroutine that waits for a disk. So an inline call names a Standby, which
// can serve the whole request again on another goroutine. A few timers watch all calls:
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
	"sync/atomic"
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

	shard *shard
	// shard.mu guards the fields below.
	older, newer *Call
	takenOver    chan struct{} // nil until the Standby starts; closed when it has returned
}

// Watchdog watches the inline calls of one node. It is safe for concurrent use. It needs no stop: its
// timers run at most Patience beyond the last call, and End waits for the goroutines that they start.
type Watchdog struct {
	shards []shard      // so that no lock is shared by all cores
	epoch  time.Time    // before all calls
	spent  atomic.Int64 // tokens that late calls have taken from the bucket
}

// callsPerShard is enough that a shard is rarely full while others have room.
const callsPerShard = 32

// shard is a part of the calls, with a timer of its own.
type shard struct {
	limit  int
	oldest atomic.Int64 // from Watchdog.epoch to the start of the oldest call; 0: there is none

	mu    sync.Mutex // guards the fields below
	calls Call       // a ring: newer is the oldest call, older the newest
	count int
	armed bool // a timer will call check
}

// New returns a Watchdog that admits up to limit calls at once.
func New(limit int) *Watchdog {
	w := &Watchdog{shards: make([]shard, max(1, limit/callsPerShard)), epoch: time.Now().Add(-time.Hour)}
	for i := range w.shards {
		s := &w.shards[i]
		s.limit = (limit + i) / len(w.shards) // which adds up to limit
		s.calls.older, s.calls.newer = &s.calls, &s.calls
	}
	return w
}

// Begin reports whether a call may run inline. If so, End must follow.
func (w *Watchdog) Begin(c *Call) bool {
	if c.HedgeDelay > Patience || c.Deadline.Sub(c.Start) < 2*Patience {
		return false // the Standby would start before a hedge is due, or too late to be of use
	}
	if inDebt := w.earnToken(); inDebt || w.hasCallBefore(c.Start.Add(-c.HedgeDelay)) {
		return false
	}
	s := w.shardAt(c.Start)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.count >= s.limit {
		return false
	}
	c.shard = s
	c.older, c.newer = s.calls.older, &s.calls
	c.older.newer, c.newer.older = c, c
	s.count++
	s.publishOldest(w.epoch)
	if !s.armed {
		s.armed = true
		time.AfterFunc(Patience, s.check)
	}
	return true
}

// shardAt spreads calls by their start, since a shared counter would be written by all cores.
func (w *Watchdog) shardAt(start time.Time) *shard {
	const golden = 0x9e3779b97f4a7c15 // mixes the bits of a clock that ticks in round steps
	return &w.shards[(uint64(start.Nanosecond())*golden>>32)%uint64(len(w.shards))]
}

// earnToken reports whether the bucket is still in debt. It writes nothing while the bucket is full.
// Concurrent calls may overfill the bucket by a few tokens.
func (w *Watchdog) earnToken() (inDebt bool) {
	return w.spent.Load() > 0 && w.spent.Add(-1) > lateBurst
}

// hasCallBefore reports whether a call is in progress that has started before a time.
func (w *Watchdog) hasCallBefore(t time.Time) bool {
	before := int64(t.Sub(w.epoch))
	for i := range w.shards {
		if oldest := w.shards[i].oldest.Load(); oldest != 0 && oldest < before {
			return true
		}
	}
	return false
}

// publishOldest follows each change of the ring. The caller holds mu.
func (s *shard) publishOldest(epoch time.Time) {
	if s.count == 0 {
		s.oldest.Store(0)
		return
	}
	s.oldest.Store(int64(s.calls.newer.Start.Sub(epoch)))
}

// End ends a call that has taken so long. The error is ErrTakenOver.
func (w *Watchdog) End(c *Call, took time.Duration) error {
	if took > c.HedgeDelay {
		w.spent.Add(lateCost)
	}
	takenOver := c.shard.remove(c, w.epoch)
	if takenOver == nil {
		return nil
	}
	<-takenOver
	return ErrTakenOver
}

// remove takes a call out of the ring, and returns its takenOver.
func (s *shard) remove(c *Call, epoch time.Time) chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	c.older.newer, c.newer.older = c.newer, c.older
	c.older, c.newer = nil, nil
	s.count--
	s.publishOldest(epoch)
	return c.takenOver
}

// yields is how often check goes to the back of the scheduler's queue. On an overloaded node a preempted
// call may wait there for longer than Patience. That call then ends first, and is not taken for stuck.
const yields = 4

// check starts the Standby of each call that has used up Patience, and sets a timer for the next call.
func (s *shard) check() {
	now := time.Now()
	for range yields {
		runtime.Gosched()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.armed = false
	for c := s.calls.newer; c != &s.calls; c = c.newer {
		if c.takenOver != nil {
			continue
		}
		if due := c.Start.Add(Patience); now.Before(due) {
			s.armed = true
			time.AfterFunc(time.Until(due), s.check)
			return
		}
		c.takenOver = make(chan struct{})
		go func() {
			defer close(c.takenOver)
			c.Standby.TakeOver(c.Deadline)
		}()
	}
}
