package storage

import (
	"errors"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/internal/process/diskfault"
)

// listener counts and logs what Pebble reports; it is called from Pebble's
// goroutines and never blocks.
func (e *Engine) listener() pebble.EventListener {
	warn := e.env.Logger.Warn
	return pebble.EventListener{
		WriteStallBegin: func(info pebble.WriteStallBeginInfo) {
			e.metrics.stalls.Inc()
			e.env.Logger.WarnContext(diskfault.Symptom(), "storage: writes are stalled until flushes or compactions catch up", "reason", info.Reason)
		},
		BackgroundError: func(err error) {
			// Dropping a sealed generation cancels the compactions of its files. Nothing has failed.
			if errors.Is(err, pebble.ErrCancelledCompaction) {
				return
			}
			e.metrics.background.Inc()
			warn("storage: background work failed and will be retried", "error", err)
		},
		// Left nil this would end the process: what is damaged is refused to the
		// reader instead, with ErrCorrupt.
		DataCorruption: func(info pebble.DataCorruptionInfo) {
			e.damaged.noteFile(info.Path, info.Details)
			// A compaction that fails before the runs are open is retried, and reports the file again.
			if store := e.openedRuns.Load(); store != nil {
				store.NoteDamagedFile(info.Bounds.Start)
			}
		},
		LowDiskSpace: func(info pebble.LowDiskSpaceInfo) {
			e.env.Logger.WarnContext(diskfault.Symptom(), "storage: the disk is filling up", "total_bytes", info.TotalBytes, "free_bytes", info.AvailBytes)
		},
	}
}

// diskSlow hears of operations that take seconds.
func (e *Engine) diskSlow(info vfs.DiskSlowInfo) {
	e.metrics.slow.Inc()
	e.env.Logger.Warn("storage: the disk is slow",
		"operation", info.OpType.String(), "file", info.Path, "duration", info.Duration.Round(time.Millisecond))
}
