// Package nospace handles a volume that has no free space at all, not even its reserve. Only other
// files on the volume bring a node there (ADR 48).
//
// Everything that writes then fails again and again, and a write to a new log ends the process. So a
// Watch says so in one line, drops the lines that only repeat it, and tells who asks to wait.
//
// A Watch is safe for concurrent use, and has no goroutine.
package nospace

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/dunlindb/dunlin/internal/process/conc"
	"github.com/dunlindb/dunlin/storage"
)

const (
	// Every is how often Step is to be called.
	Every = time.Second
	// least is the free space below which a volume counts as having none. A few blocks come and go with
	// the node's own small files, and are too few for a flush.
	least = 512 << 10
	// calm is how long a volume must have had space before the shortage is over. A failed flush deletes
	// its file, which frees space until the next attempt, at most four seconds later.
	calm = 5 * time.Second
)

// ErrNoSpace is in the errors of all that must wait for space. Clients should try another node.
var ErrNoSpace = errors.New("the disk is full")

// Watch follows the free space under a data directory.
type Watch struct {
	volume storage.FS
	dir    string
	log    *slog.Logger

	mu     sync.Mutex // guards lacked
	lacked time.Time  // when space was last lacking; zero: there is no shortage
}

// New makes a Watch that writes its own lines to a log.
func New(volume storage.FS, dir string, log *slog.Logger) *Watch {
	return &Watch{volume: volume, dir: dir, log: log}
}

// Check measures the volume, and returns an error if it has no space. A volume that cannot be
// measured has some.
func (w *Watch) Check() error {
	usage, err := w.volume.GetDiskUsage(w.dir)
	if err != nil || usage.TotalBytes == 0 || usage.AvailBytes >= least {
		return nil
	}
	w.noteLack()
	return fmt.Errorf("%w: no space at all is free under %s; grow the volume, or remove other files from it", ErrNoSpace, w.dir)
}

// noteLack begins or prolongs a shortage.
func (w *Watch) noteLack() {
	now := time.Now()
	w.mu.Lock()
	before := w.lacked
	w.lacked = now
	w.mu.Unlock()
	if before.IsZero() {
		w.log.Error("the disk has no free space at all, and whatever needs some waits: grow the volume, or remove other files from it", "dir", w.dir)
	}
}

func (w *Watch) inShortage() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return !w.lacked.IsZero()
}

// Step notices the beginning and the end of a shortage; it is a job.
func (w *Watch) Step(context.Context) (idle bool, err error) {
	if w.Check() == nil {
		w.endAfter(calm)
	}
	return true, nil
}

func (w *Watch) endAfter(quiet time.Duration) {
	if w.clearIfOlder(quiet) {
		w.log.Info("the disk has free space again", "dir", w.dir)
	}
}

// clearIfOlder ends a shortage that was last seen some time ago, and reports whether there was one.
func (w *Watch) clearIfOlder(quiet time.Duration) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.lacked.IsZero() || time.Since(w.lacked) < quiet {
		return false
	}
	w.lacked = time.Time{}
	return true
}

// Await returns once the volume has space, or ctx has ended. It precedes opening the stores, which
// flush their logs, and cannot be interrupted while they wait for room.
func (w *Watch) Await(ctx context.Context) error {
	for w.Check() != nil {
		if err := conc.Sleep(ctx, Every); err != nil {
			return err
		}
	}
	w.endAfter(0)
	return nil
}
