package panics

import "sync"

// Mutex is a sync.Mutex whose deferred Unlock ends the process if a panic unwinds it, since the state that it
// guards may be half changed. It is for code in which a Guard would otherwise recover the panic.
//
// A critical section that calls anything must end with "defer mu.Unlock()".
type Mutex struct {
	mu sync.Mutex // guards what the owner of the Mutex says
}

// Lock locks the mutex.
func (m *Mutex) Lock() { m.mu.Lock() }

// Unlock unlocks the mutex.
func (m *Mutex) Unlock() {
	// This is nil unless the panic itself runs this call. So the cleanup after a panic may use the mutex.
	if value := recover(); value != nil {
		crash(value, "a critical section")
	}
	m.mu.Unlock()
}
