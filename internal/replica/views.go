package replica

import (
	"context"
	"sync/atomic"

	"github.com/dunlindb/dunlin/internal/model/schema"
)

// views is the catalog version that a replica serves by. Only Adopt changes it.
type views struct {
	// adopted is the view that every committer serves by; nil before the first.
	adopted atomic.Pointer[schema.View]
	// adopting is held by Adopt, and by whoever needs the adopted view to stay.
	adopting contextMutex
	// committers has what each committer serves by, which is ahead of adopted during Adopt. An element
	// belongs to the committer's goroutine.
	committers []committerView
}

type committerView struct {
	view       *schema.View
	hasCutoffs bool // some table of the view has a retention cutoff
}

// hold calls f with the adopted view, if there is one, while no other is adopted.
func (vs *views) hold(ctx context.Context, f func(*schema.View) error) error {
	if err := vs.adopting.lock(ctx); err != nil {
		return err
	}
	defer vs.adopting.unlock()
	if v := vs.adopted.Load(); v != nil {
		return f(v)
	}
	return nil
}

// contextMutex is a mutex that may be held during I/O, since the wait for it ends with a context.
type contextMutex chan struct{}

func newContextMutex() contextMutex { return make(contextMutex, 1) }

func (m contextMutex) lock(ctx context.Context) error {
	select {
	case m <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (m contextMutex) unlock() { <-m }
