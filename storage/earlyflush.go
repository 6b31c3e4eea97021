package storage

import (
	"time"

	"github.com/dunlindb/dunlin/internal/process/conc"
)

// A key costs three to four times as much to find in a large memtable as in a cached SSTable. Pebble's
// skiplist has each key beside its value, so nearly each of a search's 30 steps misses the processor's caches.
// An SSTable has its index, and the keys of a block, in a few cache lines.
//
// A memtable of a large budget takes hours to fill under light writes. So one that is read more than it
// is written is flushed early. That changes no row. Its price is more compactions, which the limits
// below keep under what the reads save.
const (
	earlyFlushReadsMin = 25_000
	earlyFlushBytesMin = 2 << 20 // of the table that is read; fewer stay in the processor's caches
	earlyFlushInterval = time.Minute

	// readsPerReport keeps the cores from sharing a counter for each read.
	readsPerReport = 256
)

// earlyFlush decides when reads have earned a flush.
type earlyFlush struct {
	engine *Engine
	due    chan struct{} // one slot
	last   time.Time     // only flush uses it
}

func newEarlyFlush(e *Engine) *earlyFlush {
	return &earlyFlush{engine: e, due: make(chan struct{}, 1)}
}

// countRead counts the slice that has just been read. Rows in windows bypass the memtable.
func (s *slicer) countRead(e *Engine) {
	if s.q.Shape.Window != 0 || e.earlyFlush == nil {
		return
	}
	if s.unreported++; s.unreported == readsPerReport {
		s.unreported = 0
		e.earlyFlush.report(s.q.Shape.Table)
	}
}

// report takes readsPerReport reads, of which the last was of a table. It does not wait for the disk.
func (f *earlyFlush) report(table uint32) {
	u := &f.engine.unflushed
	reads := u.reads.Add(readsPerReport)
	flushing := u.flushing.Load() // first, since it never exceeds written
	if reads >= max(earlyFlushReadsMin, u.written.Load()-flushing) && u.of(table) >= earlyFlushBytesMin {
		conc.Signal(f.due)
	}
}

// flush runs on the goroutine of hotKeys. A flush that fails is retried and reported like any other.
func (f *earlyFlush) flush() {
	e := f.engine
	if time.Since(f.last) < earlyFlushInterval || e.Disk.Shortfall() > 0 || !e.gate.enter() {
		return
	}
	defer e.gate.leave()
	f.last = time.Now()
	_, _ = e.rows.AsyncFlush()
}
