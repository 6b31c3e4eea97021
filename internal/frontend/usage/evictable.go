package usage

import "github.com/dunlindb/dunlin/internal/process/bounds"

// Evictable is the Permits of an HTTP request. While the request waits, it counts as idle, and so is
// evicted if others need what it holds.
type Evictable struct{ Holder *bounds.Holder }

// Suspend implements Permits.
func (e Evictable) Suspend() bool {
	e.Holder.Wait()
	return true
}

// Resume implements Permits.
func (e Evictable) Resume() error { return e.Holder.Work() }
