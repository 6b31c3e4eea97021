package runs

import (
	"bytes"
	"cmp"
	"slices"
	"sync/atomic"
	"time"

	"github.com/dunlindb/dunlin/internal/process/panics"
)

// sourceList is the sources of a store. It does no I/O.
//
// The parts that choose among sources embed it, and so share its mutex. They must: a generation takes
// a writer, or is closed and given to a job, in one step.
type sourceList struct {
	features *Features
	sources  atomic.Pointer[[]*source] // replaced under mu; older ones first

	mu     panics.Mutex // guards lastID, some of each source, and some of generations and scheduler
	lastID uint32
}

func (l *sourceList) list() []*source { return *l.sources.Load() }

// create lists a new, empty source. mu is held.
func (l *sourceList) create(k kind) *source {
	l.lastID++
	src := newSource(k, l.lastID)
	src.created = time.Now()
	src.described = l.features.SynopsisVersion()
	all := append(slices.Clone(l.list()), src)
	l.sources.Store(&all)
	return src
}

// restartReaders makes each NewIter that is under way begin again.
//
// Pebble gives a new iterator its files first, and its sequence number afterwards. One that is
// held up in between can lack an ingested file, and yet see a deletion that was written later.
func (l *sourceList) restartReaders() {
	l.mu.Lock()
	defer l.mu.Unlock()
	same := l.list()
	l.sources.Store(&same)
}

// sourceOf returns the source that a span lies in; nil for ordinary keys, or if the source is gone.
func (l *sourceList) sourceOf(span PhysicalSpan) *source {
	for _, src := range l.list() {
		if bytes.HasPrefix(span.Lower, src.prefix) {
			return src
		}
	}
	return nil
}

func (l *sourceList) runWithID(id uint32) *source {
	all := l.list()
	at, found := slices.BinarySearchFunc(all, id, func(src *source, id uint32) int { return cmp.Compare(src.id, id) })
	if !found || all[at].kind != run {
		return nil
	}
	return all[at]
}
