package nodehttp

import (
	"slices"
	"sync"
	"time"
)

// The age at which a name's addresses are looked up again.
const (
	lookupEvery        = 30 * time.Second
	lookupAfterFailure = time.Second
)

// addressQueue orders the addresses of one name. Requests stay with the first until it fails,
// because a write should go to the node whose clock has stamped it.
type addressQueue struct {
	mu       sync.Mutex // guards the fields below
	order    []string   // replaced, and never changed in place
	lookedUp time.Time
	failed   bool // since the last update
}

// get returns the addresses, and whether the caller must look the name up. Other callers use the
// old addresses meanwhile.
func (q *addressQueue) get(now time.Time) (order []string, stale bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	age := now.Sub(q.lookedUp)
	stale = len(q.order) == 0 || age >= lookupEvery || (q.failed && age >= lookupAfterFailure)
	if stale {
		q.lookedUp = now
	}
	return q.order, stale
}

// update takes the result of a lookup. Known addresses keep their order, whichever the resolver has
// given. After a failed lookup, found is empty and the old addresses stay.
func (q *addressQueue) update(found []string) (order []string) {
	q.mu.Lock()
	defer q.mu.Unlock()
	added := without(found, q.order...)
	gone := without(q.order, found...)
	kept := without(q.order, gone...)
	switch {
	case len(found) == 0:
	case q.failed:
		q.order = append(added, kept...)
	default:
		q.order = append(kept, added...)
	}
	q.failed = false
	return q.order
}

// fail moves an address to the end.
func (q *addressQueue) fail(address string) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if slices.Contains(q.order, address) {
		q.order = append(without(q.order, address), address)
		q.failed = true
	}
}

func without(all []string, unwanted ...string) []string {
	return slices.DeleteFunc(slices.Clone(all), func(a string) bool { return slices.Contains(unwanted, a) })
}
