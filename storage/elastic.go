package storage

import (
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/dunlindb/dunlin/internal/process/elastic"
)

// This file makes the engine's long work give way to requests (ADR 78).

// newWorker returns nil where the engine has no real processors to give away, as in virtual time.
func (e *Engine) newWorker(backlog func() float64) *elastic.Worker {
	if e.env.Yield == nil {
		return nil
	}
	return elastic.NewWorker(backlog)
}

// writingWorker is for seals, merges, flushes and compactions, which must keep up with writes.
func (e *Engine) writingWorker() *elastic.Worker { return e.newWorker(e.pressure.backlog) }

// readingWorker is for long reads. A caller waits for such a read, and each piece of it has to open
// all runs again. So it counts as half behind, and gets three fifths of a busy node's time.
func (e *Engine) readingWorker() *elastic.Worker {
	return e.newWorker(func() float64 { return 0.5 })
}

// withYields returns the options of the row store, in which flushes and compactions give way after
// each block that they write. Pebble has no hook for that in a flush, but calls a file's property
// collectors on the goroutine that writes the file, and without its mutex.
//
// Runs keep the plain options: a job has its own Worker, and knows when it must not wait.
func (e *Engine) withYields(plain *pebble.Options) *pebble.Options {
	o := plain.Clone()
	o.BlockPropertyCollectors = slices.Clone(plain.BlockPropertyCollectors)
	newCollector := o.BlockPropertyCollectors[0]
	o.BlockPropertyCollectors[0] = func() pebble.BlockPropertyCollector {
		return yieldingCollector{newCollector(), e.writingWorker()}
	}
	return o
}

// yieldingCollector wraps a collector, so that files get no further property.
type yieldingCollector struct {
	pebble.BlockPropertyCollector
	worker *elastic.Worker
}

// FinishDataBlock may give way first.
func (c yieldingCollector) FinishDataBlock(buf []byte) ([]byte, error) {
	c.worker.DidBlock()
	return c.BlockPropertyCollector.FinishDataBlock(buf)
}
