package diskwatch

import (
	"sync"
	"time"

	"github.com/dunlindb/dunlin/internal/process/panics"
)

const (
	// patience is how old a measurement and a disk operation must both be before callers stop waiting.
	// A measurement that is only short of CPU is awaited, so a healthy node's figures are current.
	patience = 250 * time.Millisecond
	// patienceMax ends the wait for a measurement that is stuck on a file which no Watch sees.
	patienceMax = 5 * time.Second
)

// Figure is the last result of a measurement that the disk can hold up. It is safe for concurrent use.
type Figure[T any] struct {
	watch  *Watch
	panics *panics.Guard

	mu      sync.Mutex // guards the fields below
	running *measurement
	value   T
	err     error
}

// measurement is one call of a Figure's function.
type measurement struct {
	began time.Time
	done  chan struct{}
}

// NewFigure makes a Figure. A measurement that panics fails, if there is a guard.
func NewFigure[T any](w *Watch, guard *panics.Guard) *Figure[T] {
	return &Figure[T]{watch: w, panics: guard}
}

// Get calls measure on another goroutine, unless an earlier call is still running, and returns the
// result. If the disk holds up that call, Get returns the previous result, which is the zero T at
// first, and current is false. Callers share the value, and must not change it.
func (f *Figure[T]) Get(measure func() (T, error)) (value T, current bool, err error) {
	current = f.await(f.start(measure))
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.value, current, f.err
}

// start returns the running measurement, which is a new one if there was none.
func (f *Figure[T]) start(measure func() (T, error)) *measurement {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.running == nil {
		f.running = &measurement{began: time.Now(), done: make(chan struct{})}
		go f.run(measure)
	}
	return f.running
}

func (f *Figure[T]) run(measure func() (T, error)) {
	var value T
	err := f.panics.Do(panics.Admin, func() (err error) {
		value, err = measure()
		return err
	})
	f.mu.Lock()
	defer f.mu.Unlock()
	f.value, f.err = value, err
	close(f.running.done)
	f.running = nil
}

// await reports whether m has ended. Its age counts from its start, so in a long hang only the first
// caller waits at all.
func (f *Figure[T]) await(m *measurement) bool {
	for {
		age := time.Since(m.began)
		if age >= patienceMax || (age >= patience && f.watch.Oldest().Took >= patience) {
			return false
		}
		select {
		case <-m.done:
			return true
		case <-time.After(patience):
		}
	}
}
