package conc

import (
	"sync"
	"time"
)

// Rate spreads bytes over time. Callers sleep for the durations that it returns. The zero value is
// ready, and safe for concurrent use.
//
// A Rate keeps a debt, not a bucket of tokens as golang.org/x/time/rate does. That limiter refuses a
// piece that is larger than its burst, and callers here have pieces of any size and almost no burst.
type Rate struct {
	// Burst is how much idle time counts toward later bytes. It makes up for timers that fire late.
	Burst time.Duration

	mu   sync.Mutex // guards paid
	paid time.Time  // when all bytes so far are paid for
}

// Spend charges bytes, and returns the time until the bytes before them are paid for. A negative
// number refunds an estimate that was too high. If perSecond is 0, there is no limit.
func (r *Rate) Spend(bytes int, perSecond float64) time.Duration {
	before, _ := r.charge(bytes, perSecond, Forever)
	return before
}

// SpendWithin charges bytes, and returns the time until they are paid for. The part of their cost
// that would be owed for longer than limit is forgiven.
func (r *Rate) SpendWithin(bytes int, perSecond float64, limit time.Duration) time.Duration {
	_, after := r.charge(bytes, perSecond, limit)
	return after
}

// Owed returns the time until all bytes so far are paid for.
func (r *Rate) Owed() time.Duration { return r.Spend(0, 0) }

func (r *Rate) charge(bytes int, perSecond float64, limit time.Duration) (before, after time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	before = max(r.paid.Sub(now), -r.Burst)
	after = before
	if perSecond > 0 {
		after += time.Duration(float64(bytes) / perSecond * float64(time.Second))
	}
	// The limit forgives only these bytes. Otherwise one hurried caller would cancel the debt of all.
	r.paid = now.Add(min(after, max(before, limit)))
	return max(before, 0), max(min(after, limit), 0)
}
