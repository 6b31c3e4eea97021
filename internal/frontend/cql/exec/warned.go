package exec

import (
	"slices"
	"sync"
)

// warnedMax limits the memory of a connection's Warned. A client that puts values into its text sends a new
// statement each time, and has been told often enough by then.
const warnedMax = 64

// Warned remembers which statements of a connection have had their plan's warnings, which drivers
// write to the application's log. The zero value is empty. It is safe for concurrent use.
type Warned struct {
	mu  sync.Mutex // guards ids
	ids []id
}

// first notes a statement, and reports whether it is to be warned of. With a nil Warned, all are.
func (w *Warned) first(statement id) bool {
	if w == nil {
		return true
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.ids) == warnedMax || slices.Contains(w.ids, statement) {
		return false
	}
	w.ids = append(w.ids, statement)
	return true
}
