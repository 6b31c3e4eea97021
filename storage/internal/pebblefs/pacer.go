package pebblefs

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/internal/process/conc"
	"github.com/dunlindb/dunlin/internal/process/panics"
)

const (
	// FlushPauseMax is short because writes stall while a flush waits.
	FlushPauseMax = 4 * time.Second
	// flushCategory is what Pebble calls the files that a flush creates.
	flushCategory vfs.DiskWriteCategory = "pebble-memtable-flush"
	// statisticsPause is how long the collector of table statistics waits after it has failed to read a file.
	statisticsPause = time.Second
)

// Pacer is one store's file system, and pauses the store's background work after a failure. Pebble alone
// tries again at once, and spins for as long as the disk is full or a file is damaged.
//
// Pebble reports all such failures alike, and mostly under the store's mutex, where nothing may wait:
//
//	work             is known by               pauses in
//	a flush          the error of FlushEnd     the next Create, its first step without the mutex
//	a compaction     that of CompactionEnd     the scheduler
//	GetDiskUsage     a usageError              the scheduler
//	the statistics   none of these             the report itself, for which it holds no lock
type Pacer struct {
	vfs.FS
	scheduler *scheduler
	simulated bool

	mu          panics.Mutex // guards the fields below
	lastFlush   error        // how it ended
	fails       int          // of flushes, in a row
	due         time.Time    // of the next flush
	compactions []error      // of those that have ended, and are not reported yet
}

func newPacer(below vfs.FS, simulated bool) *Pacer {
	return &Pacer{FS: below, scheduler: newScheduler(!simulated), simulated: simulated}
}

// Install puts a store on the stack. The options must have their event listener, and serve one pebble.Open.
func (p *Pacer) Install(o *pebble.Options) {
	o.FS = p
	o.Experimental.CompactionScheduler = p.scheduler
	before := *o.EventListener
	before.EnsureDefaults(o.Logger)
	o.EventListener.FlushEnd = func(info pebble.FlushInfo) {
		p.flushEnded(info.Err)
		before.FlushEnd(info)
	}
	o.EventListener.CompactionEnd = func(info pebble.CompactionInfo) {
		p.compactionEnded(info.Err)
		before.CompactionEnd(info)
	}
	o.EventListener.BackgroundError = func(err error) {
		before.BackgroundError(err)
		p.failed(err)
	}
}

// Resume ends the pauses of compactions: what has made them fail may be gone.
func (p *Pacer) Resume() { p.scheduler.resumeAll() }

// failed hears of each background error.
func (p *Pacer) failed(err error) {
	switch {
	case p.flushFailed(err):
	case p.compactionFailed(err), errors.As(err, new(usageError)):
		p.scheduler.hasFailed()
	default:
		_ = conc.SleepOrWake(context.Background(), statisticsPause, p.scheduler.quit)
	}
}

// flushEnded notes the end of a flush. A flush that had nothing to write ends with an error too, so
// only flushFailed can tell a failure.
func (p *Pacer) flushEnded(err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.lastFlush = err
	if err == nil {
		p.fails = 0
	}
}

// flushFailed reports whether a background error is that of a flush, and then delays the next one.
func (p *Pacer) flushFailed(err error) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.lastFlush == nil || !errors.Is(err, p.lastFlush) {
		return false
	}
	p.lastFlush = nil
	p.due = time.Now().Add(conc.Backoff(pauseMin, FlushPauseMax, p.fails))
	p.fails++
	return true
}

// compactionEnded keeps no cancellation, since Pebble need not report those.
func (p *Pacer) compactionEnded(err error) {
	if err == nil || errors.Is(err, pebble.ErrCancelledCompaction) {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.compactions = append(p.compactions, err)
}

// compactionFailed reports whether a background error is that of a compaction.
func (p *Pacer) compactionFailed(err error) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	at := slices.IndexFunc(p.compactions, func(ended error) bool { return errors.Is(err, ended) })
	if at < 0 {
		return errors.Is(err, pebble.ErrCancelledCompaction)
	}
	p.compactions = slices.Delete(p.compactions, at, at+1)
	return true
}

// Create is vfs.FS's. In virtual time a pause would stop the clock, while writers wait on Pebble's mutexes.
func (p *Pacer) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	if category == flushCategory && !p.simulated {
		_ = conc.SleepOrWake(context.Background(), p.untilFlush(), p.scheduler.quit)
	}
	return p.FS.Create(name, category)
}

func (p *Pacer) untilFlush() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	return time.Until(p.due)
}

// usageError is an error of GetDiskUsage.
type usageError struct{ error }

func (e usageError) Unwrap() error { return e.error }

// GetDiskUsage is vfs.FS's.
func (p *Pacer) GetDiskUsage(path string) (vfs.DiskUsage, error) {
	usage, err := p.FS.GetDiskUsage(path)
	if err != nil {
		return usage, usageError{err}
	}
	return usage, nil
}

// Unwrap is vfs.FS's.
func (p *Pacer) Unwrap() vfs.FS { return p.FS }
