package catalog

import (
	"slices"
	"sync"
)

// waiting are the changes that callers of Propose wait for, in order.
type waiting struct {
	mu  sync.Mutex // guards all
	all []*proposal
}

func (w *waiting) add(p *proposal) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.all = append(w.all, p)
}

func (w *waiting) remove(p *proposal) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.all = slices.DeleteFunc(w.all, func(o *proposal) bool { return o == p })
}

// behind lists the changes that may be decided together with one. What is right only once a
// time has passed is decided alone: voters may not think so yet.
func (w *waiting) behind(own *proposal) (others []*proposal) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, p := range w.all {
		if p != own && p.passed == 0 && own.passed == 0 && len(p.done) == 0 && len(others) < togetherMax {
			others = append(others, p)
		}
	}
	return others
}
