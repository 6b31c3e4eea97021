package storage

import (
	"errors"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/internal/process/panics"
)

// damagedFilesMax limits the names that wait. A file that is left out is reported again.
const damagedFilesMax = 64

// damageReports counts and logs the damage that reads and compactions meet, also while the stores open.
// It is safe for concurrent use.
type damageReports struct {
	logger       *slog.Logger
	corruption   prometheus.Counter
	corruptReads atomic.Int64

	mu    panics.Mutex    // guards names
	names map[string]bool // the row store's files in which Pebble has met damage
}

// noteLoggedRow hears that a read of a logged row has met damage.
func (d *damageReports) noteLoggedRow(err error) { d.count("a log of "+rowsDir, err) }

// noteFile hears that Pebble has met damage in a file.
func (d *damageReports) noteFile(path string, err error) {
	d.count(path, err)
	d.mu.Lock()
	defer d.mu.Unlock()
	if filepath.Base(filepath.Dir(path)) != rowsDir || len(d.names) == damagedFilesMax {
		return
	}
	if d.names == nil {
		d.names = map[string]bool{}
	}
	d.names[filepath.Base(path)] = true
}

func (d *damageReports) count(file string, err error) {
	d.corruption.Inc()
	if !errors.Is(err, ErrUnreadable) { // UnreadableFiles has those, until the error passes
		d.corruptReads.Add(1)
	}
	d.logger.Warn("storage: damaged data on disk", "file", file, "error", err)
}

func (d *damageReports) list() []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Sorted(maps.Keys(d.names))
}

func (d *damageReports) forget(names []string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, name := range names {
		delete(d.names, name)
	}
}
