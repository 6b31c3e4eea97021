package storage

import (
	"context"
	"fmt"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/process/conc"
)

// estimateFlushWait limits the wait for a flush before an estimate.
const estimateFlushWait = 2 * time.Second

// WindowSizes estimates the bytes on disk of each window of a table that Excise would remove.
func (e *Engine) WindowSizes(ctx context.Context, table, below uint32) (map[uint32]uint64, error) {
	if !e.gate.enter() {
		return nil, ErrClosed
	}
	defer e.gate.leave()
	sizes := map[uint32]uint64{}
	doomed := e.windows.between(table, 0, below-1, 0)
	if below == 0 || len(doomed) == 0 {
		return sizes, nil
	}
	if err := e.flushForEstimate(ctx); err != nil {
		return nil, corrupted("storage: size of windows", err)
	}
	for _, w := range doomed {
		prefix := record.AppendWindowPrefix(nil, table, w)
		size, err := e.diskUsage(Span{Lower: prefix, Upper: afterWindow(table, w)})
		if err != nil {
			return nil, corrupted("storage: size of windows", err)
		}
		sizes[w] = size + e.runs.BufferedBytes(prefix)
	}
	return sizes, nil
}

// Sync makes everything durable that was applied to the row store, or removed from it.
func (e *Engine) Sync() error {
	if !e.gate.enter() {
		return ErrClosed
	}
	defer e.gate.leave()
	if err := e.fault.err(); err != nil {
		return err
	}
	if err := e.rows.LogData(nil, pebble.Sync); err != nil {
		return fmt.Errorf("storage: sync the log: %w", err)
	}
	return nil
}

// flushForEstimate has the memtable written to files, which are all that estimates see. It does
// not add to the work of a store that is behind or full.
func (e *Engine) flushForEstimate(ctx context.Context) error {
	if e.fault.err() != nil || e.Disk.check() != nil || e.Pressure().Memtables > 1 {
		return nil
	}
	flushed, err := e.rows.AsyncFlush()
	if err == nil {
		_ = conc.SleepOrWake(ctx, estimateFlushWait, flushed)
	}
	return err
}
