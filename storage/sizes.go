package storage

import (
	"math"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/internal/process/machine"
)

// This file derives the sizes of the stores from memory, cores and disk space.
//
// The constants describe a store with memtables of baseMemtable. With larger memtables, the base
// level, the files and the disk reserve grow in proportion. So the tree keeps its shape, and
// whatever fits in the reserve of the small store fits in that of the large one.
const (
	baseMemtable   = 16 << 20
	baseLevelBytes = 64 << 20

	// memtableMax limits the log that a start has to replay after a crash.
	memtableMax = 256 << 20
	// memtableStop is how many memtables the row store may have before it stops writes.
	memtableStop = 4
	// sublevelStop is how many sublevels level 0 may have before the row store stops writes.
	sublevelStop = 40

	// leanMemtable is the size on a nearly full disk. It is that of a budget of 160 MiB.
	leanMemtable = 8 << 20
	// roomPerMemtable is nearly three times what logs and unsealed rows take on disk, in memtables.
	// Wide seals need more, and have their own rule: see fitRuns.
	roomPerMemtable = 64
)

// memory is how Config.Memory is split.
type memory struct {
	// total is the size of the one block cache of all stores. Pebble takes the
	// memtables that exist out of it, so that it is memtables and blocks together.
	total    int64
	memtable uint64 // of the row store; memtableStop of them at most
	small    uint64 // of the other stores; two of them at most in each
}

// splitMemory lets the row store's memtables have half, or two thirds where that is needed to
// reach baseMemtable; blocks have what memtables leave. Without cgo both live on the Go heap,
// which needs as much again: everything is halved.
func splitMemory(total int64, cgo bool) memory {
	if !cgo {
		total /= 2
	}
	half := uint64(total) / 2 / memtableStop
	twoThirds := uint64(total) * 2 / 3 / memtableStop
	memtable := max(min(half, memtableMax), min(twoThirds, baseMemtable), 64<<10)
	small := max(min(memtable, baseMemtable)/16, 16<<10)
	return memory{total: total, memtable: memtable, small: small}
}

// fitDisk shrinks the memtables, though not below baseMemtable, until the reserve that they need
// is affordable: no more than a fixed reserve, or a small share of the free bytes. So a node with
// much memory and little disk neither refuses writes early nor fills its disk with logs.
func (m memory) fitDisk(c Config, free uint64) memory {
	reserve := free / reserveVolumeShare
	if c.reserveIsFixed() {
		reserve = min(reserve, uint64(c.DiskReserve))
	}
	affordable := reserve / (defaultReserve / baseMemtable)
	m.memtable = min(m.memtable, max(affordable, baseMemtable))
	return m
}

// fitRoom shrinks the memtables, though not below leanMemtable, until their logs and unsealed
// rows take a small part of the room: the bytes that are free beyond the reserve.
//
// fitDisk does not cover that, because the reserve of a large store does not come from the
// memtables. With 50.5 GiB free and 50 GiB reserved, it allows memtables of 128 MiB, whose logs
// alone would fill the room. A node that took writes with less memory would then refuse them.
func (m memory) fitRoom(room uint64) memory {
	m.memtable = min(m.memtable, max(room/roomPerMemtable, leanMemtable))
	return m
}

// memoryOn splits the memory so that it suits the free space of the directory's volume.
func (c Config) memoryOn(fs FS) memory {
	volume := volumeOf(fs, c.Dir)
	m := splitMemory(c.Memory, offHeap).fitDisk(c, volume.AvailBytes)
	if m.memtable <= leanMemtable {
		return m
	}
	c.DiskReserve = c.leastReserve(m)
	return m.fitRoom(c.roomOn(fs))
}

// roomOn returns how many bytes are free beyond the reserve, before the stores are open.
func (c Config) roomOn(fs FS) uint64 {
	volume := volumeOf(fs, c.Dir)
	reserve := c.reserveFor(storedBytes(fs, c.Dir), volume.TotalBytes)
	return volume.AvailBytes - min(volume.AvailBytes, reserve)
}

// volumeOf measures the volume on which a directory is, or will be made. A file system that
// cannot tell has no limit.
func volumeOf(fs FS, dir string) vfs.DiskUsage {
	for {
		if usage, err := fs.GetDiskUsage(dir); err == nil {
			return usage
		}
		parent := filepath.Dir(dir)
		if parent == dir {
			return vfs.DiskUsage{AvailBytes: math.MaxUint64, TotalBytes: math.MaxUint64}
		}
		dir = parent
	}
}

// storedBytes is the size of the stores that the reserve follows, before they are open. It leaves
// out the files that cannot be read: opening the stores reports those.
func storedBytes(fs FS, dir string) (total uint64) {
	for _, store := range []string{rowsDir, hintsDir} {
		names, _ := fs.List(filepath.Join(dir, store))
		for _, name := range names {
			if info, err := fs.Stat(filepath.Join(dir, store, name)); err == nil {
				total += uint64(machine.Allocated(info))
			}
		}
	}
	return total
}

// scaled grows a size that suits baseMemtable in proportion to the memtables.
func (m memory) scaled(size int64) int64 {
	return max(size, size*int64(m.memtable)/baseMemtable)
}

func (c Config) reserveIsFixed() bool { return c.DiskReserve > 0 && !c.DiskReserveGrows }

// leastReserve is the reserve of an empty store.
func (c Config) leastReserve(m memory) int64 {
	if c.DiskReserve == 0 || c.reserveIsFixed() || m.memtable <= baseMemtable {
		return c.DiskReserve
	}
	return max(c.DiskReserve, m.scaled(defaultReserve))
}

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
func (c Config) targetFileSizes(m memory) [7]int64 {
	most := int64(fileBytesMax)
	if c.reserveIsFixed() {
		most = min(most, max(c.DiskReserve/compactionFiles, 2<<20))
	}
	sizes := [7]int64{4 << 20, 8 << 20, 8 << 20, 8 << 20, 12 << 20, 32 << 20, fileBytesMax}
	for i, size := range sizes {
		sizes[i] = min(m.scaled(size), most)
	}
	return sizes
}

// memoryPerCompaction is how much of Config.Memory justifies the buffers of one more compaction.
const memoryPerCompaction = 16 << 20

// compactions is how many may run at once. Pebble starts more than one only while it is behind,
// and then even two cores need a second: a long compaction must not hold up level 0.
func (m memory) compactions(cores int) int {
	wanted := min(cores, max(2, cores/2))
	return int(max(1, min(int64(wanted), m.total/memoryPerCompaction)))
}

// OpenFiles is how many files the stores may have open together: half of what the process may, at
// most 16384. With over 2 GiB of Config.Memory they may use more of that half.
func OpenFiles() int { return memory{}.openFiles(fileLimit()) }

// openFiles grows with memory, because a store of 1 TB has over 16,000 files, and opening one
// again costs several reads.
func (m memory) openFiles(processLimit int) int {
	const memoryPerFile = 128 << 10
	return int(min(int64(processLimit/2), max(16384, m.total/memoryPerFile)))
}

// indexBlockSize is the size of the index blocks in a level. Pebble reads such a block whole. The
// upper levels stay cached, so one block for a file saves them an index of indexes. The last two
// hold nearly all data, and in a large store most of their indexes are not cached.
func indexBlockSize(level int) int {
	if level >= 5 {
		return 16 << 10
	}
	return 256 << 10
}
