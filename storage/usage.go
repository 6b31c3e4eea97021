package storage

import "fmt"

// DiskUsage is the state of the data directory's volume, in bytes.
type DiskUsage struct {
	Free, Total uint64
	Reserve     uint64 // that must stay free
	Full        bool   // writes are refused

	DeleteReserve uint64 // deletes are refused too while less is free
}

// Usage measures the volume. It fails on a file system that cannot tell.
func (d *Disk) Usage() (DiskUsage, error) {
	if !d.gate.enter() {
		return DiskUsage{}, ErrClosed
	}
	defer d.gate.leave()
	usage, err := d.fs.GetDiskUsage(d.cfg.Dir)
	if err != nil {
		return DiskUsage{}, fmt.Errorf("storage: measure the disk: %w", err)
	}
	reserve := d.reserve(usage.TotalBytes)
	return DiskUsage{
		Free: usage.AvailBytes, Total: usage.TotalBytes,
		Reserve: reserve, DeleteReserve: d.deleteReserve(reserve), Full: d.check() != nil,
	}, nil
}

// Shortfall is how many bytes have to be freed for writes to resume at once. It is 0 unless
// the disk is full.
func (d *Disk) Shortfall() uint64 {
	if !d.gate.enter() {
		return 0
	}
	defer d.gate.leave()
	s := d.current()
	if s == nil || !s.full {
		return 0
	}
	return max(1, s.reserve+s.reserve/4-s.free) // see diskSettle
}
