package usage

import (
	"fmt"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dunlindb/dunlin/internal/input/units"
	"github.com/dunlindb/dunlin/internal/process/conc"
)

const (
	// MaxWait is the longest that Admit waits. The most impatient driver gives up after two seconds.
	MaxWait = 2 * horizon
	// horizon is the largest debt at which a request still gets a turn.
	horizon = 500 * time.Millisecond
	// burst is how much idle time a user can save up. Retry-After is rounded up to whole seconds, and a
	// client that obeys it would otherwise never reach its rate.
	burst = time.Second
	// maxJitter is the most seconds that are added to Retry-After.
	maxJitter = 4
)

// LimitError refuses a request of a user who is over the write rate limit.
type LimitError struct {
	User       string
	WriteRate  int64 // bytes per second
	RetryAfter int   // seconds
}

func (e *LimitError) Error() string {
	return fmt.Sprintf(`user %[1]s is over its write rate limit of %[2]s/s on this node: retry in %[3]d s, or raise the limit with "dunlin user limit %[1]s --write-rate RATE"`,
		e.User, units.FormatSize(e.WriteRate), e.RetryAfter)
}

// limiter is a user's debt under one value of the limit.
type limiter struct {
	perSecond int64
	debt      conc.Rate
	retries   atomic.Uint32 // rotates the jitter of RetryAfter

	mu sync.Mutex // makes reserve's check and charge one step
}

// currentLimiter returns nil if the user has no limit. A changed limit starts without debt, so that
// raising a limit helps at once.
func (a *Account) currentLimiter() *limiter {
	for {
		seen := a.limiter.Load()
		perSecond, _ := a.lookup(a.user)
		if seen == nil && perSecond == 0 || seen != nil && seen.perSecond == perSecond {
			return seen
		}
		var next *limiter
		if perSecond != 0 {
			next = &limiter{perSecond: perSecond, debt: conc.Rate{Burst: burst}}
		}
		a.limiter.CompareAndSwap(seen, next)
	}
}

// reserve charges bytes and returns the time until their turn, unless that is beyond the horizon.
func (l *limiter) reserve(bytes int) (wait time.Duration, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	wait = l.debt.Owed()
	if wait > horizon {
		return 0, false
	}
	l.spend(bytes)
	return wait, true
}

func (l *limiter) spend(bytes int) { l.debt.Spend(bytes, float64(l.perSecond)) }

// RetryAfter returns the seconds until the user's debt is paid, and at least 1. Jitter keeps requests
// that wait together from returning together. A lone client gets none, and so reaches its rate.
func (a *Account) RetryAfter() int {
	l := a.currentLimiter()
	if l == nil {
		return 1
	}
	others := max(0, int(a.waiting.Load())-1)
	jitter := int(l.retries.Add(1) % uint32(1+min(others, maxJitter)))
	return max(1, int(math.Ceil(l.debt.Owed().Seconds()))) + jitter
}

func (a *Account) refuse(l *limiter) error {
	a.counters[refusals].Inc()
	return &LimitError{User: a.user, WriteRate: l.perSecond, RetryAfter: a.RetryAfter()}
}
