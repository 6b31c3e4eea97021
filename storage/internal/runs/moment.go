package runs

import (
	"slices"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"

	"github.com/dunlindb/dunlin/internal/process/conc"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/storage/internal/runs/rowlog"
)

// An iterator of Pebble shows one moment, and keeps the files of that moment. This file does the same
// for what lies outside Pebble: the buffers and the logs of logged generations.

// moment is the buffered rows at some time. It never changes.
type moment struct {
	buffers []buffered
	epoch   *epoch
	removal *pendingRemoval // nil: Pebble and the buffers agree about all removals
}

// pendingRemoval is a batch that removes buffered rows. It is applied to Pebble first, which may take long.
type pendingRemoval struct {
	key  []byte        // that the batch sets
	done chan struct{} // closed once the buffers have followed
}

// agreesWith reports whether the buffers show the same removals as an iterator that was made while the
// moment was the present one. If they do not, it waits until they have followed, which needs no I/O.
func (m *moment) agreesWith(root *pebble.Iterator) bool {
	if m.removal == nil {
		return true
	}
	only := keySpan(m.removal.key)
	iter, err := root.Clone(pebble.CloneOptions{IterOptions: &pebble.IterOptions{LowerBound: only.Lower, UpperBound: only.Upper}})
	if err == nil {
		applied := iter.First()
		if iter.Close() == nil && !applied {
			return true
		}
	}
	<-m.removal.done // after an error too, which the removal's writer reports if it matters
	return false
}

// buffered is a logged generation that is not evicted.
type buffered struct {
	source *source
	buffer *rowlog.Buffer
	view   *rowlog.View
}

// find returns nil unless a source is buffered.
func (m *moment) find(src *source) *buffered {
	for i := range m.buffers {
		if m.buffers[i].source == src {
			return &m.buffers[i]
		}
	}
	return nil
}

// epoch counts the readers of all moments between two calls of retire.
type epoch struct {
	number  uint64
	readers atomic.Int32
	over    atomic.Bool
}

// retired is a buffer, or the logs of a generation, that only readers of some epochs may still use.
type retired struct {
	first, last uint64
	free        func()
}

// moments has the present moment, and frees what only the readers of earlier ones have used.
type moments struct {
	present atomic.Pointer[moment] // replaced under sourceList.mu
	wake    wakeups

	mu      panics.Mutex // guards the fields below; it is taken after sourceList.mu
	epochs  []*epoch     // that are over, and may have readers
	retired []retired
}

// reset makes a moment without buffers the present one. Nobody else may be using the store.
func (ms *moments) reset() { ms.present.Store(&moment{epoch: new(epoch)}) }

// enter returns the present moment. leave must follow. The moment may be used only if it is still the
// present one after this call.
func (ms *moments) enter() *moment {
	m := ms.present.Load()
	m.epoch.readers.Add(1)
	return m
}

func (ms *moments) leave(m *moment) {
	if m.epoch.readers.Add(-1) == 0 && m.epoch.over.Load() {
		conc.Signal(ms.wake.evictor)
	}
}

// advance replaces the moment by a changed copy, with the newest view of each buffer. sourceList.mu is held.
func (ms *moments) advance(change func(*moment)) {
	next := *ms.present.Load()
	next.buffers = slices.Clone(next.buffers)
	if change != nil {
		change(&next)
	}
	for i := range next.buffers {
		next.buffers[i].view = next.buffers[i].buffer.View()
	}
	ms.present.Store(&next)
}

// retire has free called once no reader is left that may use a part of a logged generation. Readers
// that begin after the call must not need that part. change may be nil. sourceList.mu is held.
func (ms *moments) retire(g *source, free func(), change func(*moment)) {
	ended := ms.present.Load().epoch
	ms.advance(func(m *moment) {
		m.epoch = &epoch{number: ended.number + 1}
		if change != nil {
			change(m)
		}
	})
	ended.over.Store(true)
	ms.mu.Lock()
	defer ms.mu.Unlock()
	ms.epochs = append(ms.epochs, ended)
	ms.retired = append(ms.retired, retired{first: g.logged.firstEpoch, last: ended.number, free: free})
	conc.Signal(ms.wake.evictor)
}

// freeRetired frees what no reader uses any more.
func (ms *moments) freeRetired() {
	var due []retired
	ms.mu.Lock()
	ms.epochs = slices.DeleteFunc(ms.epochs, func(e *epoch) bool { return e.readers.Load() == 0 })
	ms.retired = slices.DeleteFunc(ms.retired, func(r retired) bool {
		used := slices.ContainsFunc(ms.epochs, func(e *epoch) bool { return r.first <= e.number && e.number <= r.last })
		if !used {
			due = append(due, r)
		}
		return !used
	})
	ms.mu.Unlock()
	for _, r := range due {
		r.free()
	}
}
