package disk

import (
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
)

// plenty is the size of a disk that no test fills.
const plenty = 1 << 40

// Fill makes the disk say that it is full, or has room again. Writes still succeed:
// it is for its users to stop in time.
func (d *Disk) Fill(full bool) {
	if full {
		d.FillUpTo(1 << 20)
	} else {
		d.FillUpTo(0)
	}
}

// FillUpTo is Fill with so many bytes left free; 0 leaves plenty.
func (d *Disk) FillUpTo(room uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.room = room
}

// Limit gives the disk a capacity, so that writes use up its free space; 0 leaves plenty. As with
// Fill, writes beyond the capacity still succeed.
func (d *Disk) Limit(capacity uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.capacity = capacity
}

// Occupy has another program take so many bytes of the capacity.
func (d *Disk) Occupy(bytes uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.foreign = bytes
}

// Used is the sum of the sizes of all files.
func (d *Disk) Used() (bytes uint64) {
	visitFiles(d.current(), "/", func(_ string, size int64) { bytes += uint64(size) })
	return bytes
}

// Free is how many bytes are free now.
func (d *Disk) Free() uint64 { return d.usage().AvailBytes }

func (d *Disk) usage() vfs.DiskUsage {
	d.mu.Lock()
	room, capacity, foreign := d.room, d.capacity, d.foreign
	d.mu.Unlock()
	total, free := uint64(plenty), uint64(plenty)
	switch {
	case room > 0:
		free = room
	case capacity > 0:
		total = capacity
		free = capacity - min(capacity, d.Used()+foreign)
	}
	return vfs.DiskUsage{AvailBytes: free, TotalBytes: total, UsedBytes: total - free}
}

// TakeLeastFree returns the least free space that a node was told of since the last call. A
// compaction can fill a disk for a moment, which no poll of Free would see.
func (d *Disk) TakeLeastFree() uint64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	least := d.least
	d.least = plenty
	return least
}

// GetDiskUsage implements vfs.FS.
func (f fileSystem) GetDiskUsage(path string) (vfs.DiskUsage, error) {
	if err := f.check.MaybeError(Op{Kind: errorfs.OpGetDiskUsage, Path: path}); err != nil {
		return vfs.DiskUsage{}, err
	}
	usage := f.disk.usage()
	f.disk.mu.Lock()
	defer f.disk.mu.Unlock()
	f.disk.least = min(f.disk.least, usage.AvailBytes)
	return usage, nil
}
