package storage

import (
	"context"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/process/conc"
	"github.com/dunlindb/dunlin/storage/internal/runs"
)

// estimateFlushWait limits the wait for a flush before an estimate.
const estimateFlushWait = 2 * time.Second

// WindowSizes estimates the bytes on disk of each window of a table that Excise would remove.
func (e *Estimator) WindowSizes(ctx context.Context, table, below uint32) (map[uint32]uint64, error) {
	if !e.gate.enter() {
		return nil, ErrClosed
	}
	defer e.gate.leave()
	sizes := map[uint32]uint64{}
	expired := e.windows.between(table, 0, below-1, 0)
	if below == 0 || len(expired) == 0 {
		return sizes, nil
	}
	if err := e.flushForEstimate(ctx); err != nil {
		return nil, corrupted("storage: size of windows", err)
	}
	for _, w := range expired {
		prefix := record.AppendWindowPrefix(nil, table, w)
		size, err := diskUsage(e.rows, e.runs, Span{Lower: prefix, Upper: afterWindow(table, w)})
		if err != nil {
			return nil, corrupted("storage: size of windows", err)
		}
		sizes[w] = size + e.runs.BufferedBytes(prefix)
	}
	return sizes, nil
}

// flushForEstimate has the memtable written to files, which are all that estimates see. It does
// not add to the work of a store that is behind or full.
func (e *Estimator) flushForEstimate(ctx context.Context) error {
	if e.fault.err() != nil || e.disk.check() != nil || e.rows.Metrics().MemTable.Count > 1 {
		return nil
	}
	flushed, err := e.rows.AsyncFlush()
	if err == nil {
		_ = conc.SleepOrWake(ctx, estimateFlushWait, flushed)
	}
	return err
}

// lastingBytes is diskUsage without unsealed rows, and without the copies that merges have made.
func (e *Estimator) lastingBytes(s Span) (uint64, error) {
	spans, _ := e.runs.Footprint(runs.Span(s))
	return e.bytesInFiles(spans)
}

// WindowBytes estimates the bytes of each window of a table that are not among the TransientBytes.
func (e *Estimator) WindowBytes(table uint32) (map[uint32]uint64, error) {
	if !e.gate.enter() {
		return nil, ErrClosed
	}
	defer e.gate.leave()
	sizes := map[uint32]uint64{}
	for _, w := range e.windows.of(table) {
		size, err := e.lastingBytes(Span{Lower: record.AppendWindowPrefix(nil, table, w), Upper: afterWindow(table, w)})
		if err != nil {
			return nil, corrupted("storage: size of windows", err)
		}
		sizes[w] = size
	}
	return sizes, nil
}

// BytesBelow estimates what files still have of a table's windows below a cutoff. An excise that
// meets the memtable takes effect only with the next flush, and damage turns it into a range deletion.
func (e *Estimator) BytesBelow(table, cutoff uint32) (uint64, error) {
	if !e.gate.enter() {
		return 0, ErrClosed
	}
	defer e.gate.leave()
	size, err := e.lastingBytes(Span{Lower: record.AppendSpacePrefix(nil, table, record.SpaceWindows), Upper: record.AppendWindowPrefix(nil, table, cutoff)})
	return size, corrupted("storage: size of dropped windows", err)
}
