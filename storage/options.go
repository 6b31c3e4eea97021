package storage

import (
	"fmt"
	"runtime"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
)

// formatMajorVersion is Pebble's format of our stores. It is named and not
// "newest", because raising it is one-way: a library upgrade must not do that.
const formatMajorVersion = pebble.FormatValueSeparation

// memory is how Config.Memory is split.
type memory struct {
	// total is the size of the one block cache of all stores. Pebble takes the
	// memtables that exist out of it, so that it is memtables and blocks together.
	total    int64
	memtable uint64 // of the row store; memtableStop of them at most
	small    uint64 // of the other stores; two of them at most in each
}

// memtableStop is how many memtables the row store may have before it stops writes.
const memtableStop = 4

// splitMemory lets the row store's memtables have two thirds, up to 16 MiB each
// (more cost memory and recovery time and save no CPU); blocks have what memtables
// leave. Without cgo both live on the Go heap, which needs as much again:
// everything is halved.
func splitMemory(total int64, cgo bool) memory {
	if !cgo {
		total /= 2
	}
	m := memory{total: total, memtable: 16 << 20, small: 1 << 20}
	if most := uint64(total) * 2 / 3 / memtableStop; m.memtable > most {
		m.memtable = max(most, 64<<10)
		m.small = max(m.memtable/16, 16<<10)
	}
	return m
}

// l0CompactionThreshold is the number of sublevels from which level 0 is behind.
const l0CompactionThreshold = 8

// A compaction keeps its inputs until its output is whole, so the reserve must hold the output.
// Pebble lets a file overlap ten times its size in the next level, and widens a compaction to
// at most compactionFiles files. For level 0, see backlogExceeds.
const (
	compactionFiles    = 25
	fileBytesMax       = 64 << 20
	compactionBytesMax = compactionFiles * fileBytesMax
)

// targetFileSizes are the sizes of files in level 0, the base level, and the levels below. Each
// level comes into use at ten times the store of the one before: the fifth entry at about 7 GB.
// Files grow more slowly than Pebble's, which double with each level, and so stay within what
// the reserve of such a store holds. A reserve that does not grow limits them itself.
func (c Config) targetFileSizes() [7]int64 {
	sizes := [7]int64{4 << 20, 8 << 20, 8 << 20, 8 << 20, 12 << 20, 32 << 20, fileBytesMax}
	if c.DiskReserve > 0 && !c.DiskReserveGrows {
		for i := range sizes {
			sizes[i] = min(sizes[i], max(c.DiskReserve/compactionFiles, 2<<20))
		}
	}
	return sizes
}

// rowOptions are Pebble's options for the row store; docs/performance.md and the
// decisions beside it say where the numbers come from.
func (e *Engine) rowOptions(cache *pebble.Cache, openFiles int) *pebble.Options {
	o := e.baseOptions(cache, openFiles)
	e.pace = o.Experimental.CompactionScheduler.(*scheduler)
	o.Merger = e.merger()
	o.Experimental.SpanPolicyFunc = e.bulkKeys.spanPolicy
	o.BlockPropertyCollectors = []func() pebble.BlockPropertyCollector{
		func() pebble.BlockPropertyCollector { return newestCollector{&e.newest} },
	}
	o.EventListener.FlushBegin = func(pebble.FlushInfo) { e.flushing.Store(e.written.Load()) }
	ended := o.EventListener.FlushEnd
	o.EventListener.FlushEnd = func(info pebble.FlushInfo) {
		ended(info)
		e.flushed.Store(e.flushing.Load())
		e.bulkKeys.flushEnded()
	}
	o.EventListener.CompactionBegin = e.bulkKeys.compactionBegan
	o.EventListener.CompactionEnd = e.bulkKeys.compactionEnded
	o.MemTableSize = e.memory.memtable
	o.MemTableStopWritesThreshold = memtableStop
	o.L0CompactionThreshold = l0CompactionThreshold
	o.L0StopWritesThreshold = 40
	o.L0CompactionFileThreshold = 500 // many disjoint files are normal with windows
	o.LBaseMaxBytes = 64 << 20
	o.CompactionConcurrencyRange = func() (int, int) { return 1, e.disk.compactions(max(1, runtime.GOMAXPROCS(0)/2)) }
	o.WALBytesPerSync = 512 << 10
	for i := range o.Levels {
		o.Levels[i].BlockSize = 16 << 10
		// One for a whole table: an index of indexes costs each read.
		o.Levels[i].IndexBlockSize = 256 << 10
		if i < len(o.Levels)-1 { // the last level's filters cost memory and spare nothing here
			o.Levels[i].FilterPolicy = bloom.FilterPolicy(10)
		} else {
			o.Levels[i].FilterPolicy = pebble.NoFilterPolicy
		}
	}
	if e.env.Simulated {
		o.MemTableSize = 256 << 10
		o.L0CompactionThreshold = 2
	}
	return o
}

// smallOptions are for the meta and hint stores.
func (e *Engine) smallOptions(cache *pebble.Cache, openFiles int) *pebble.Options {
	o := e.baseOptions(cache, openFiles)
	o.MemTableSize = e.memory.small
	if e.env.Simulated {
		o.MemTableSize = 64 << 10
	}
	return o
}

func (e *Engine) baseOptions(cache *pebble.Cache, openFiles int) *pebble.Options {
	listener := e.listener()
	pace, warn := newScheduler(!e.env.Simulated), listener.BackgroundError
	flushes := &flushBackoff{FS: e.freshLogs, quit: pace.quit}
	listener.FlushEnd = func(info pebble.FlushInfo) { flushes.ended(info.Err) }
	listener.BackgroundError = func(err error) {
		if !flushes.failed(err) {
			pace.hasFailed()
		}
		warn(err)
	}
	o := &pebble.Options{
		FS: flushes, Cache: cache, EventListener: &listener,
		FormatMajorVersion: formatMajorVersion,
		Logger:             &pebbleLogger{engine: e},
		MaxOpenFiles:       openFiles,
		TargetFileSizes:    e.cfg.targetFileSizes(),
	}
	if e.env.Simulated {
		o.FS = e.freshLogs // a pause there would stop virtual time, while writers wait on Pebble's mutexes
	}
	o.ApplyCompressionSettings(func() pebble.DBCompressionSettings { return pebble.DBCompressionFastest })
	o.Experimental.CompactionScheduler = pace
	if disk, ok := e.env.FS.(interface{ SyncInterval() time.Duration }); ok && e.env.Simulated {
		o.WALMinSyncInterval = disk.SyncInterval // a sleep below Pebble would stop virtual time
	}
	return o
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
	l.engine.fatal(fmt.Errorf("storage: "+format, args...))
	runtime.Goexit()
}
