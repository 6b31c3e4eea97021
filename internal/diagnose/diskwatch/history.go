package diskwatch

import (
	"sync"
	"time"
)

const (
	// SlowAfter is how long an operation must take to count as slow.
	SlowAfter = 500 * time.Millisecond
	// HangsAfter is how long an operation must be pending for the disk to count as hung.
	HangsAfter = 5 * time.Second
	// Window is how far back a State looks.
	Window = 10 * time.Second
)

// step is the resolution of a history.
const (
	step  = 100 * time.Millisecond
	steps = int64(Window / step)
)

// history remembers when slow operations were pending. It counts time and not operations, so that a
// hundred reads that met the same pause of a second weigh no more than one.
type history struct {
	mu   sync.Mutex  // guards ring
	ring [steps]mark // step number n is at n % steps
}

// mark is one step of a history.
type mark struct {
	number  int64
	slowest Timed // of the slow operations that were pending in the step, and have ended
}

// add records a slow operation.
func (h *history) add(op Operation, began, ended time.Duration) {
	timed := Timed{Operation: op, Took: ended - began}
	end := int64(ended / step)
	h.mu.Lock()
	defer h.mu.Unlock()
	for n := max(int64(began/step), end-steps); n < end; n++ {
		m := &h.ring[n%steps]
		if m.number < n || (m.number == n && m.slowest.Took < timed.Took) {
			*m = mark{number: n, slowest: timed}
		}
	}
}

// summary returns State.SlowShare and State.Slowest, given the age of the oldest pending operation.
func (h *history) summary(now, pending time.Duration) (share float64, slowest Timed) {
	end := int64(now / step)
	pendingFrom := end
	if pending >= SlowAfter {
		pendingFrom = int64((now - pending) / step)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	slow := 0
	for n := max(0, end-steps); n < end; n++ {
		m := h.ring[n%steps]
		if m.number != n {
			m = mark{}
		}
		if m.slowest.Took > 0 || n >= pendingFrom {
			slow++
		}
		if m.slowest.Took > slowest.Took {
			slowest = m.slowest
		}
	}
	return float64(slow) / float64(steps), slowest
}
