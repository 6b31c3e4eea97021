package storage

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"

	"github.com/cockroachdb/pebble/v2"

	"github.com/dunlindb/dunlin/storage/internal/runs"
)

// Log marks are the keys that record how far the row store's log has come: the checkpoint, the counts of
// synced batches, and the number of the flushed log. They are neighbours, and often have a file to
// themselves. No request reads them, so damage to that file begins no repair. But each compaction that
// needs the file fails, until level 0 is so deep that the node refuses writes.
var logMarks = runs.PhysicalSpan{Lower: []byte(keyRowCheckpoint), Upper: []byte(keyFlushedLog + "\x00")}

func hasOnlyLogMarks(span runs.PhysicalSpan) bool {
	return bytes.Compare(span.Lower, logMarks.Lower) >= 0 && bytes.Compare(span.Upper, logMarks.Upper) <= 0
}

// replaceLogMarks removes each damaged file that hasOnlyLogMarks. It salvages the span of all marks,
// because the bounds of one such file may lie in the damage of another, which Salvage refuses.
func (e *Engine) replaceLogMarks(ctx context.Context) error {
	if e.rows.Metrics().Levels[0].Sublevels >= sublevelStop {
		// Pebble would hold up the flush with no limit, while the committers wait.
		return errors.New("storage: level 0 is too deep to write the marks of the log again; empty the node and let it rejoin")
	}
	newest := e.files.Logs.Newest() // Salvage flushes this log
	salvage := func() error { return e.runs.Salvage(ctx, logMarks, func([]byte) bool { return true }) }
	err := e.Quiesce(ctx, func() error {
		e.metadata.checkpointing <- struct{}{}
		defer func() { <-e.metadata.checkpointing }()
		// The file may have the newest marks. Without them, a start would take the store for an older
		// copy. So they are written again first, and Salvage keeps them through any crash.
		if err := writeSyncedMarks(e.rows, e.metadata.checkpoint, e.committers); err != nil {
			return err
		}
		return e.replace(logMarks, salvage)
	})
	if err != nil {
		return err
	}
	return e.noteFlushedLog(newest) // without it, a rescue would replay the kept logs over newer keys
}

// writeSyncedMarks syncs the checkpoint and the committers' counts. Neither may change meanwhile.
func writeSyncedMarks(db *pebble.DB, checkpoint uint64, committers []*committer) error {
	marks := map[string]uint64{keyRowCheckpoint: checkpoint}
	for _, c := range committers {
		marks[string(syncCountKey(c.number))] = c.syncs
	}
	batch := db.NewBatch()
	defer batch.Close()
	for key, number := range marks {
		if err := batch.Set([]byte(key), binary.AppendUvarint(nil, number), nil); err != nil {
			return err
		}
	}
	return batch.Commit(pebble.Sync)
}
