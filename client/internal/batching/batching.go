// Package batching decides how many events a worker gives its handler next, and when a failure is
// the fault of one event. The package is pure.
//
// Three things make a batch smaller:
//
//   - A timeout halves the limit. The limit grows again when a batch was quick enough.
//   - A batch that has used up its attempts is split, as in a binary search. If the 6th of 8 events
//     is bad, the handler gets events 1-8 (fails), 1-4, 5-6 (fails), 5, and 6 (fails).
//   - The events of a batch during which a worker has died come one by one.
//
// A handler can overrule the attempts: see Wish.
//
// Only an event that has failed alone, in all its attempts, is called bad. The sizes are no more than
// a guess at where that event is, so the events may come in another order after a reconnect.
package batching

import "time"

// Policy is what the user has chosen.
type Policy struct {
	Size     int           // the most events of a batch; at least 1
	Timeout  time.Duration // of one call of the handler; 0: none
	Attempts int           // of a batch before it is split, and of a single event; 0: never split
}

// Sizer follows the batches of one part.
type Sizer struct {
	policy Policy
	limit  int // Policy.Size, or less after a timeout
	// suspects counts the next events, among which the handler has last failed or timed out. The limit
	// does not grow before they are handled: an event that hangs would cost a timeout after each growth.
	suspects  int
	splitting bool   // a bad event is sought among the suspects
	failures  int    // of the current batch
	alone     string // the event of the last failed batch, if it had only one
	postponed int    // calls with the current batch that have ended with Later
	singles   int    // the next events that come alone, after a crash
}

// NewSizer begins with the policy's size.
func NewSizer(p Policy) *Sizer { return &Sizer{policy: p, limit: p.Size} }

// Size is the most events of the next batch.
func (s *Sizer) Size() int {
	if s.singles > 0 {
		return 1
	}
	if s.splitting {
		return min(s.limit, max(s.suspects/2, 1))
	}
	return s.limit
}

// Failures counts the attempts in a row that have failed with the current batch.
func (s *Sizer) Failures() int { return s.failures }

// Retries counts the pauses that the current batch has had. The next pause grows with that number.
func (s *Sizer) Retries() int { return max(s.failures+s.postponed-1, 0) }

// Succeeded notes that the handler has taken a batch.
func (s *Sizer) Succeeded(events int, took time.Duration) {
	s.failures = 0
	s.postponed = 0
	s.singles = max(s.singles-events, 0)
	s.suspects = max(s.suspects-events, 0)
	if s.suspects > 0 {
		return
	}
	s.splitting = false
	if s.limit < s.policy.Size {
		s.grow(events, took)
	}
}

// grow raises the limit to the events that fit into two thirds of the timeout, and at most doubles it.
// Doubling blindly would run into the timeout again and again, and each time repeat a batch.
func (s *Sizer) grow(events int, took time.Duration) {
	fit := float64(events) * s.policy.Timeout.Seconds() * 2 / 3 / max(took, time.Microsecond).Seconds()
	fit = min(fit, float64(2*s.limit), float64(s.policy.Size))
	s.limit = max(s.limit, int(fit))
}

// Verdict says what follows a failure.
type Verdict int

// The verdicts.
const (
	Retry    Verdict = iota // the same batch comes again
	Halve                   // the limit was lowered after a timeout
	Split                   // the first half of the batch comes alone
	BadEvent                // the batch's only event has used up its attempts
)

// Wish is what a failed handler asks for.
type Wish int

// The wishes.
const (
	NoWish Wish = iota
	// Later blames no event. The attempts begin again, since the earlier failures probably had the same cause.
	Later
	// Park uses up the batch's attempts. It is ignored after a timeout, which may have caused the failure.
	Park
)

// Failed notes that the handler has failed on a batch, or has run into the timeout. first identifies
// the batch's first event.
func (s *Sizer) Failed(events int, first string, timedOut bool, wish Wish) Verdict {
	alone := ""
	if events == 1 {
		alone = first
	}
	// A batch that is read again may have other events. None is blamed for the failures of another.
	if alone != "" && alone != s.alone {
		s.failures = 0
	}
	s.alone = alone
	s.failures++
	if wish == Later {
		s.failures = 0
		s.postponed++
	}
	exhausted := (s.policy.Attempts > 0 && s.failures >= s.policy.Attempts) || (wish == Park && !timedOut)
	switch {
	case events == 1 && exhausted:
		return BadEvent
	case events == 1:
		return Retry
	case timedOut:
		s.limit = events / 2
		s.suspect(events)
		return Halve
	case exhausted, s.splitting && wish != Later:
		// A half gets one attempt, since each attempt repeats the good events before the bad one.
		s.splitting = true
		s.suspect(events)
		return Split
	}
	return Retry
}

func (s *Sizer) suspect(events int) {
	s.suspects = events
	s.failures = 0
	s.postponed = 0
}

// EndSearch notes that the bad event was dead-lettered.
func (s *Sizer) EndSearch() {
	s.failures = 0
	s.postponed = 0
	s.singles = max(s.singles-1, 0)
	s.suspects = 0
	s.splitting = false
}
