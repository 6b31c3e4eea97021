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
			e.countDamage(info.Details)
			warn("storage: damaged data on disk", "file", info.Path, "error", info.Details)
			e.damaged.note(info.Path)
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

// countDamage counts a read that has met damage.
func (e *Engine) countDamage(err error) {
	e.metrics.corruption.Inc()
	if !errors.Is(err, ErrUnreadable) { // UnreadableFiles has those, until the error passes
		e.metrics.corruptReads.Add(1)
	}
}

// CorruptReads counts the reads that have met wrong bytes since the start.
func (e *Engine) CorruptReads() int { return int(e.metrics.corruptReads.Load()) }

// diskSlow hears of operations that take seconds.
func (e *Engine) diskSlow(info vfs.DiskSlowInfo) {
	e.metrics.slow.Inc()
	e.env.Logger.Warn("storage: the disk is slow",
		"operation", info.OpType.String(), "file", info.Path, "duration", info.Duration.Round(time.Millisecond))
}
