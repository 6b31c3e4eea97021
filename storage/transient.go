package storage

import (
	"context"
	"errors"
	"io/fs"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2"

	"github.com/dunlindb/dunlin/internal/process/machine"
	"github.com/dunlindb/dunlin/storage/internal/runs"
)

// TransientBytes estimates how much of the stores' disk space comes back by itself: hints, logs, running
// compactions and merges, files that only a reader keeps, the excised parts of files, and what range
// deletions cover. So the bytes of a dropped window count at once, whenever its files go.
//
// Unsealed rows count too. Nobody knows their final size, which may be a tenth of the present one.
//
// Whole files count by their allocated blocks, as in the volume's free space.
//
// A range deletion counts only a moment after it has reached a file. flush has that done first.
func (e *Estimator) TransientBytes(ctx context.Context, flush bool) (uint64, error) {
	if !e.gate.enter() {
		return 0, ErrClosed
	}
	defer e.gate.leave()
	if flush {
		if err := e.flushForEstimate(ctx); err != nil {
			return 0, corrupted("storage: flush for an estimate", err)
		}
	}
	// Bytes are first garbage in a live file, then in a file that is not live, and then free. They are
	// measured in that order, so bytes that move on meanwhile count twice, and are never missed.
	_, spans := e.runs.Footprint(runs.Span{})
	total, err := e.bytesInFiles(spans)
	if err != nil {
		return 0, corrupted("storage: size of unsealed rows", err)
	}
	rows := e.rows.Metrics()
	total += rows.Table.Local.LiveSize - min(rows.Table.Local.LiveSize, readableBytes(rows))
	for _, s := range e.stores {
		size, err := e.transientFileBytes(s)
		if err != nil {
			return 0, corrupted("storage: size of logs and temporary files", err)
		}
		total += size
	}
	return total, nil
}

// transientFileBytes adds up the allocated blocks of all files of a store but those with lasting data. So
// no kind of log or temporary file can be forgotten.
func (e *Estimator) transientFileBytes(s store) (total uint64, err error) {
	dir := e.dir.of(s.name)
	names, err := e.dir.fs.List(dir)
	if err != nil {
		return 0, err
	}
	var lasting map[uint64]bool
	if s.name != hintsDir {
		if lasting, err = liveTableNumbers(s.db); err != nil {
			return 0, err
		}
	}
	for _, name := range names {
		if number, ok := tableNumber(name); ok && lasting[number] {
			continue
		}
		info, err := e.dir.fs.Stat(filepath.Join(dir, name))
		if errors.Is(err, fs.ErrNotExist) {
			continue // deleted or installed meanwhile
		}
		if err != nil {
			return 0, err
		}
		total += uint64(machine.Allocated(info))
	}
	return total, nil
}

// readableBytes estimates the readable part of a store's table files.
func readableBytes(m *pebble.Metrics) (live uint64) {
	for i := range m.Levels {
		live += uint64(m.Levels[i].TablesSize) // of a file that was cut, only the part that is left
	}
	return live - min(live, m.Table.Garbage.RangeDeletionsBytesEstimate)
}

// bytesInFiles estimates what table files have of some spans.
func (e *Estimator) bytesInFiles(spans []runs.PhysicalSpan) (total uint64, err error) {
	for _, span := range spans {
		size, err := e.rows.EstimateDiskUsage(span.Lower, span.Upper)
		if err != nil {
			return 0, err
		}
		total += size
	}
	return total, nil
}
