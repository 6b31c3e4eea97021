package storage

import (
	"context"
	"errors"

	"github.com/dunlindb/dunlin/storage/internal/runs"
)

// A damaged file may hold only deleted rows. For example, a table is dropped, and a bit flips in one
// of its files before a compaction has removed that file. Reads and the scrub seek past the range
// deletion, so no repair begins. But each compaction that needs the file fails, and erasures wait for
// those. The Repairer therefore removes such a file, which costs no row and needs no witness.

// removeHiddenDamage removes the damaged tables between whose bounds no read finds a key, and those
// that have only keys which the store can do without, or can write again.
func (r *Repairer) removeHiddenDamage(ctx context.Context) (err error) {
	names := r.damaged.list()
	defer r.damaged.forget(names) // afterwards, because the reads below report the same damage again
	for _, name := range names {
		tables, _ := tablesIn(r.rows, name) // without options, the list needs no I/O and cannot fail
		for i := range tables {
			err = errors.Join(err, r.removeIfHidden(ctx, name, runs.PhysicalSpan(fileSpan(&tables[i]))))
		}
	}
	return err
}

// removeIfHidden is removeHiddenDamage for one table of a file.
func (r *Repairer) removeIfHidden(ctx context.Context, file string, span runs.PhysicalSpan) error {
	switch {
	case hasOnlyLogMarks(span):
		r.logger.Warn("storage: a damaged file has no rows; removing it", "file", file)
		return r.replaceLogMarks(ctx)
	case span.IsBarrier():
		r.logger.Warn("storage: a damaged file has no rows; removing it, unless a file with other keys overlaps it", "file", file)
		return r.runs.RemoveBarrier()
	case string(span.Lower) <= keyRowStore || !r.runs.ShowsNothing(span):
		return nil
	}
	r.logger.Warn("storage: a damaged file has only deleted rows; removing it", "file", file)
	discard := func() error { return r.runs.Discard(ctx, span) }
	return r.quiesce(ctx, func() error { return r.replace(span, discard) })
}
