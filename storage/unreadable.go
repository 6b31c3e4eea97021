package storage

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/storage/internal/logfile"
	"github.com/dunlindb/dunlin/storage/internal/runs"
	"github.com/dunlindb/dunlin/storage/internal/sectors"
)

// ErrUnreadable is a place in a table file that the disk cannot read, although it reads others. In the
// row store the error is also ErrCorrupt. Unlike a flipped bit, it may pass.
var ErrUnreadable = sectors.ErrUnreadable

// wakeCompactionsFor is how long after a read error compactions may need a wake-up. It exceeds the five
// minutes for which Pebble avoids the key spans of a failed compaction.
const wakeCompactionsFor = 10 * time.Minute

// UnreadableFiles lists the table files, below the data directory, that have had a lasting read error
// since the start. The stores still need the unreadable parts of the first, and no longer those of the
// second. A file whose error has passed is in neither list. UnreadableFiles does no I/O.
func (r *Repairer) UnreadableFiles() (needed, replaced []string) {
	for _, f := range r.files.Sectors.Files() {
		switch f.State {
		case sectors.Unreadable:
			needed = append(needed, f.Path())
		case sectors.Replaced:
			replaced = append(replaced, f.Path())
		}
	}
	return needed, replaced
}

// RetryUnreadable reads those files again, which keeps UnreadableFiles true. It returns the places at
// which rows cannot be read. A compaction or a merge that meets such a place tells nobody, and would
// otherwise fail until the scrub comes by. RetryUnreadable also removes damaged files that hold only
// deleted rows. Only one goroutine may call it.
func (r *Repairer) RetryUnreadable(ctx context.Context) (damaged []*CorruptError, err error) {
	if !r.gate.enter() {
		return nil, ErrClosed
	}
	defer r.gate.leave()
	r.files.Sectors.Retry(func(f *sectors.File, from []byte) ([]byte, error) {
		if number := logfile.Number(f.Name); number != 0 && f.Store == rowsDir {
			key, err := r.runs.ReadLog(number)
			damaged = appendCorrupt(damaged, corruptedAt("storage: read an unreadable log again", key, err))
			return nil, err
		}
		failedAt, err := r.readThrough(ctx, f, from)
		if pebble.IsCorruptionError(err) && f.Store == rowsDir {
			key, cause := r.runs.NoteUnreadable(failedAt)
			damaged = appendCorrupt(damaged, corruptedAt("storage: read an unreadable file again", key, cause))
		}
		return failedAt, err
	})
	for _, key := range r.runs.UnreportedDamage() {
		damaged = append(damaged, &CorruptError{At: key, cause: errSealMetDamage})
	}
	return damaged, errors.Join(r.removeHiddenDamage(ctx), r.wakeCompactions())
}

var errSealMetDamage = fmt.Errorf("storage: seal: %w: an unsealed row is damaged", ErrCorrupt)

// appendCorrupt appends an error if it is a *CorruptError.
func appendCorrupt(all []*CorruptError, err error) []*CorruptError {
	if found, ok := errors.AsType[*CorruptError](err); ok {
		return append(all, found)
	}
	return all
}

// readThrough is a sectors.Search.
func (r *Repairer) readThrough(ctx context.Context, f *sectors.File, from []byte) (failedAt []byte, err error) {
	stores := r.stores
	at := slices.IndexFunc(stores, func(s store) bool { return s.name == f.Store })
	if at < 0 {
		return nil, nil
	}
	tables, err := tablesIn(stores[at].db, f.Name)
	if err != nil {
		return from, err
	}
	options := &pebble.Options{}
	if f.Store == rowsDir {
		options.Merger = r.merger
	}
	options.EnsureDefaults()
	dir := runs.Directory{FS: r.files.Tables, Path: r.dir.of(f.Store), Reader: options.MakeReaderOptions()}
	for i := range tables {
		if failedAt, err := dir.ReadThrough(ctx, &tables[i], from); err != nil {
			return failedAt, err
		}
	}
	return nil, nil
}

// tablesIn returns the tables of a store that lie in a file, in the order of their keys. An excise
// leaves several.
func tablesIn(db *pebble.DB, file string) ([]pebble.SSTableInfo, error) {
	levels, err := db.SSTables()
	tables := slices.DeleteFunc(slices.Concat(levels...), func(t pebble.SSTableInfo) bool { return t.BackingSSTNum.String()+".sst" != file })
	slices.SortFunc(tables, func(a, b pebble.SSTableInfo) int { return slices.Compare(a.Smallest.UserKey, b.Smallest.UserKey) })
	return tables, err
}

// wakeCompactions has Pebble look for compactions again while writes are refused after a read error.
// Pebble looks after each flush, but not when it stops avoiding a key span. Without writes, no flush comes.
func (r *Repairer) wakeCompactions() error {
	recent := func(f sectors.File) bool { return time.Since(f.Failed) < wakeCompactionsFor }
	if !r.writesRefused.Load() || !slices.ContainsFunc(r.files.Sectors.Files(), recent) {
		return nil
	}
	_, err := r.rows.AsyncFlush()
	return err
}

// unreadableAround returns the bounds of the row store's tables that overlap a span, and whose files
// are unreadable. The result is empty if there are none.
func (r *Repairer) unreadableAround(span runs.PhysicalSpan) (all Span) {
	for _, f := range r.files.Sectors.Files() {
		if f.Store != rowsDir || f.State != sectors.Unreadable {
			continue
		}
		tables, _ := tablesIn(r.rows, f.Name) // without options, the list needs no I/O and cannot fail
		for i := range tables {
			switch bounds := fileSpan(&tables[i]); {
			case !bounds.Meets(Span(span)):
			case all.Empty():
				all = bounds
			default:
				all = all.With(bounds)
			}
		}
	}
	return all
}

var (
	unreadableFilesDesc = prometheus.NewDesc("dunlin_storage_unreadable_files",
		"Table files with a needed part that the disk cannot read now. The node counts up to 16.", nil, nil)
	readErrorAgeDesc = prometheus.NewDesc("dunlin_storage_read_error_age_seconds",
		"Time since a read of a table file last failed twice with an I/O error, for up to 16 files. The node retries a needed file at least once a minute. Without such a file, the label is empty and the value is +Inf.", []string{"file"}, nil)
)

// readErrorCollector gives ages and not states, so that no repair is too quick for a scrape to see.
type readErrorCollector struct{ watch *sectors.Watch }

// Describe is prometheus.Collector's.
func (readErrorCollector) Describe(out chan<- *prometheus.Desc) {
	out <- unreadableFilesDesc
	out <- readErrorAgeDesc
}

// Collect is prometheus.Collector's.
func (c readErrorCollector) Collect(out chan<- prometheus.Metric) {
	unreadable := 0.0
	files := c.watch.Files()
	if len(files) == 0 { // every node exports each metric that an alert uses
		out <- prometheus.MustNewConstMetric(readErrorAgeDesc, prometheus.GaugeValue, math.Inf(1), "")
	}
	for _, f := range files {
		out <- prometheus.MustNewConstMetric(readErrorAgeDesc, prometheus.GaugeValue, time.Since(f.Failed).Seconds(), f.Path())
		if f.State == sectors.Unreadable {
			unreadable++
		}
	}
	out <- prometheus.MustNewConstMetric(unreadableFilesDesc, prometheus.GaugeValue, unreadable)
}
