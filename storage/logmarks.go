package storage

import (
	"context"
	"encoding/binary"

	"github.com/cockroachdb/pebble/v2"

	"github.com/dunlindb/dunlin/storage/internal/runs"
)

// Log marks are the keys that record how far the row store's log has come: the checkpoint, the counts of
// synced batches, and the number of the flushed log. They are neighbours, and often have a file to
// themselves. Only a start reads them, so damage to that file begins no repair. But each compaction that
// needs the file fails, until level 0 is so deep that the node refuses writes.

func hasOnlyLogMarks(span runs.PhysicalSpan) bool {
	return string(span.Lower) >= keyRowCheckpoint && string(span.Upper) <= keyFlushedLog+"\x00"
}

// replaceLogMarks removes a damaged file that hasOnlyLogMarks.
func (e *Engine) replaceLogMarks(ctx context.Context, file runs.PhysicalSpan) error {
	newest := e.files.Logs.Newest() // Salvage flushes this log
	salvage := func() error { return e.runs.Salvage(ctx, file, func([]byte) bool { return true }) }
	err := e.Quiesce(ctx, func() error {
		e.facts.checkpointing <- struct{}{}
		defer func() { <-e.facts.checkpointing }()
		// The file may have the newest marks. Without them, a start would take the store for an older
		// copy. So they are written again first, and Salvage keeps them through any crash.
		if err := e.rewriteSyncedMarks(); err != nil {
			return err
		}
		return e.replace(file, salvage)
	})
	if err != nil {
		return err
	}
	return e.noteFlushedLog(newest) // without it, a rescue would replay the kept logs over newer keys
}

// rewriteSyncedMarks syncs the checkpoint and the counts from memory. Neither may change meanwhile.
func (e *Engine) rewriteSyncedMarks() error {
	marks := map[string]uint64{keyRowCheckpoint: e.facts.checkpoint}
	for _, c := range e.committers {
		marks[string(syncCountKey(c.number))] = c.syncs
	}
	batch := e.rows.NewBatch()
	defer batch.Close()
	for key, number := range marks {
		if err := batch.Set([]byte(key), binary.AppendUvarint(nil, number), nil); err != nil {
			return err
		}
	}
	return batch.Commit(pebble.Sync)
}
