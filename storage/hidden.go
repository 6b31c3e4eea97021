package storage

import (
	"context"
	"errors"
	"maps"
	"path/filepath"
	"slices"

	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/storage/internal/runs"
)

// A damaged file may hold only deleted rows. For example, a table is dropped, and a bit flips in one
// of its files before a compaction has removed that file. Reads and the scrub seek past the range
// deletion, so no repair begins. But each compaction that needs the file fails, and erasures wait for
// those. The engine therefore removes such a file, which costs no row and needs no witness.

// damagedFilesMax limits the names that wait. A file that is left out is reported again.
const damagedFilesMax = 64

// damagedFiles are the files of the row store in which Pebble has met damage.
type damagedFiles struct {
	mu    panics.Mutex // guards names
	names map[string]bool
}

func (d *damagedFiles) note(path string) {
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

func (d *damagedFiles) list() []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Sorted(maps.Keys(d.names))
}

func (d *damagedFiles) forget(names []string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, name := range names {
		delete(d.names, name)
	}
}

// removeHiddenDamage removes the damaged tables between whose bounds no read finds a key, and those
// that have only keys which the store can do without, or can write again.
func (e *Engine) removeHiddenDamage(ctx context.Context) (err error) {
	names := e.damaged.list()
	defer e.damaged.forget(names) // afterwards, because the reads below report the same damage again
	for _, name := range names {
		tables, _ := tablesIn(e.rows, name) // without options, the list needs no I/O and cannot fail
		for i := range tables {
			err = errors.Join(err, e.removeIfHidden(ctx, name, runs.PhysicalSpan(fileSpan(&tables[i]))))
		}
	}
	return err
}

// removeIfHidden is removeHiddenDamage for one table of a file.
func (e *Engine) removeIfHidden(ctx context.Context, file string, span runs.PhysicalSpan) error {
	switch {
	case hasOnlyLogMarks(span):
		e.env.Logger.Warn("storage: a damaged file has no rows; removing it", "file", file)
		return e.replaceLogMarks(ctx)
	case span.IsBarrier():
		e.env.Logger.Warn("storage: a damaged file has no rows; removing it, unless a file with other keys overlaps it", "file", file)
		return e.runs.RemoveBarrier()
	case string(span.Lower) <= keyRowStore || !e.runs.ShowsNothing(span):
		return nil
	}
	e.env.Logger.Warn("storage: a damaged file has only deleted rows; removing it", "file", file)
	discard := func() error { return e.runs.Discard(ctx, span) }
	return e.Quiesce(ctx, func() error { return e.replace(span, discard) })
}
