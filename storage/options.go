package storage

import (
	"fmt"
	"runtime"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"

	"github.com/dunlindb/dunlin/storage/internal/pebblefs"
	"github.com/dunlindb/dunlin/storage/internal/runs"
)

// formatMajorVersion is Pebble's format of our stores. It is named and not
// "newest", because raising it is one-way: a library upgrade must not do that.
const formatMajorVersion = pebble.FormatValueSeparation

// l0CompactionThreshold is the number of sublevels from which level 0 is behind.
const l0CompactionThreshold = 8

// manifestBytes is from when Pebble rewrites its list of files. A start holds all files that the
// list names in memory, removed ones too: hundreds of MB with Pebble's own limit of 128 MiB. Pebble
// also waits for as many changes as there are files, so the rewrites cost a constant for each change.
const manifestBytes = 1 << 20

// rowOptions are Pebble's options for the row store. The decisions in docs/adr say where the
// numbers come from.
func (e *Engine) rowOptions(cache *pebble.Cache, openFiles int) *pebble.Options {
	o := e.baseOptions(cache, openFiles)
	o.Merger = e.merger()
	o.Experimental.SpanPolicyFunc = runs.SpanPolicy(e.bulkKeys.spanPolicy)
	o.BlockPropertyCollectors = []func() pebble.BlockPropertyCollector{
		func() pebble.BlockPropertyCollector { return newestCollector{&e.newest} },
		func() pebble.BlockPropertyCollector { return arrivalCollector{arrivals: &e.arrivals} },
	}
	o.EventListener.FlushBegin = func(pebble.FlushInfo) {
		e.unflushed.flushing.Store(e.unflushed.written.Load())
		e.unflushed.reads.Store(0)
	}
	o.EventListener.FlushEnd = func(pebble.FlushInfo) {
		e.unflushed.flushed.Store(e.unflushed.flushing.Load())
		e.bulkKeys.flushEnded()
		if store := e.openedRuns.Load(); store != nil {
			store.NoteFlush()
		}
	}
	o.EventListener.CompactionBegin = e.bulkKeys.compactionBegan
	o.EventListener.CompactionEnd = func(info pebble.CompactionInfo) {
		e.bulkKeys.compactionEnded(info)
		e.barrier.CompactionEnded(info)
	}
	o.MemTableSize = e.memory.memtable
	o.MemTableStopWritesThreshold = memtableStop
	o.L0CompactionThreshold = l0CompactionThreshold
	o.L0StopWritesThreshold = sublevelStop
	o.L0CompactionFileThreshold = 500 // many disjoint files are normal with windows
	o.LBaseMaxBytes = e.memory.scaled(baseLevelBytes)
	o.CompactionConcurrencyRange = func() (int, int) {
		return 1, e.Disk.compactions(e.memory.compactions(runtime.GOMAXPROCS(0)))
	}
	o.WALBytesPerSync = 512 << 10
	for i := range o.Levels {
		o.Levels[i].BlockSize = 16 << 10
		o.Levels[i].IndexBlockSize = indexBlockSize(i)
		if i < len(o.Levels)-1 { // the last level's filters cost memory and spare nothing here
			o.Levels[i].FilterPolicy = bloom.FilterPolicy(10)
		} else {
			o.Levels[i].FilterPolicy = pebble.NoFilterPolicy
		}
	}
	if e.env.Simulated {
		o.MemTableSize = 256 << 10
		// At this threshold each flush is compacted at once, which also erases what was deleted.
		if disk, ok := unwrapFS[interface{ DefersCompactions() bool }](e.env.FS); !ok || !disk.DefersCompactions() {
			o.L0CompactionThreshold = 2
		}
	}
	e.files.Rows.Install(o)
	return o
}

// smallOptions are for the meta and hint stores.
func (e *Engine) smallOptions(pacer *pebblefs.Pacer, cache *pebble.Cache, openFiles int) *pebble.Options {
	o := e.baseOptions(cache, openFiles)
	o.MemTableSize = e.memory.small
	if e.env.Simulated {
		o.MemTableSize = 64 << 10
	}
	pacer.Install(o)
	return o
}

func (e *Engine) baseOptions(cache *pebble.Cache, openFiles int) *pebble.Options {
	listener := e.listener()
	o := &pebble.Options{
		Cache:               cache,
		EventListener:       &listener,
		FormatMajorVersion:  formatMajorVersion,
		Logger:              &pebbleLogger{engine: e},
		MaxOpenFiles:        openFiles,
		MaxManifestFileSize: manifestBytes,
		TargetFileSizes:     e.cfg.targetFileSizes(e.memory),
	}
	o.ApplyCompressionSettings(func() pebble.DBCompressionSettings { return pebble.DBCompressionFastest })
	if disk, ok := unwrapFS[interface{ SyncInterval() time.Duration }](e.env.FS); ok && e.env.Simulated {
		o.WALMinSyncInterval = disk.SyncInterval // a sleep below Pebble would stop virtual time
	}
	return o
}

// unwrapFS finds a simulated disk below the file systems that wrap it.
func unwrapFS[T any](fs FS) (disk T, found bool) {
	for ; fs != nil && !found; fs = fs.Unwrap() {
		disk, found = fs.(T)
	}
	return disk, found
}

// pebbleLogger passes Pebble's warnings on; what it says of its routine work is
// in metrics.
type pebbleLogger struct{ engine *Engine }

// Infof drops routine messages.
func (l *pebbleLogger) Infof(string, ...any) {}

// Errorf logs a background error.
func (l *pebbleLogger) Errorf(format string, args ...any) {
	l.engine.env.Logger.Error("storage: Pebble reported an error", "error", fmt.Errorf(format, args...))
}

// Fatalf ends the node. It does not return: Pebble must not go on.
func (l *pebbleLogger) Fatalf(format string, args ...any) {
	l.engine.fault.raise(fmt.Errorf("storage: "+format, args...))
	runtime.Goexit()
}
