package storage

import (
	"context"
	"errors"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/internal/conc"
	"github.com/dunlindb/dunlin/internal/panics"
)

const (
	// flushPauseMax is short because writes stall while a flush waits.
	flushPauseMax = 4 * time.Second
	// flushCategory is what Pebble calls the files that a flush creates.
	flushCategory vfs.DiskWriteCategory = "pebble-memtable-flush"
)

// flushBackoff is one store's file system. It pauses a flush that follows a failed one, longer
// after each failure in a row: Pebble alone tries again at once, and spins while the disk is full.
//
// The pause is in Create because that is the first thing a flush does without the store's
// mutex. Pebble holds it while it calls the event listener.
type flushBackoff struct {
	vfs.FS
	quit <-chan struct{} // closed when the store closes

	mu    panics.Mutex // guards the fields below
	last  error        // how the last flush ended
	fails int          // in a row
	due   time.Time    // of the next attempt
}

// ended notes the end of a flush. A flush that had nothing to write ends with an error too, so
// only failed can tell a failure.
func (b *flushBackoff) ended(err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.last = err
	if err == nil {
		b.fails = 0
	}
}

// failed notes a background error, and reports whether it is that of a flush.
func (b *flushBackoff) failed(err error) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.last == nil || !errors.Is(err, b.last) {
		return false
	}
	b.last = nil
	b.due = time.Now().Add(conc.Backoff(pauseMin, flushPauseMax, b.fails))
	b.fails++
	return true
}

// Create is vfs.FS's.
func (b *flushBackoff) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	b.mu.Lock()
	pause := time.Until(b.due)
	b.mu.Unlock()
	if category == flushCategory {
		_ = conc.SleepOrWake(context.Background(), pause, b.quit)
	}
	return b.FS.Create(name, category)
}

// Unwrap is vfs.FS's.
func (b *flushBackoff) Unwrap() vfs.FS { return b.FS }
