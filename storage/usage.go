package storage

import "fmt"

// DiskUsage is the state of the data directory's volume, in bytes.
type DiskUsage struct {
	Free, Total uint64
	Reserve     uint64 // that must stay free
	Full        bool   // writes are refused

	DeleteReserve uint64 // deletes are refused too while less is free
}

// DiskUsage measures the volume. It fails on a file system that cannot tell.
func (e *Engine) DiskUsage() (DiskUsage, error) {
	if !e.gate.enter() {
		return DiskUsage{}, ErrClosed
	}
	defer e.gate.leave()
	usage, err := e.env.FS.GetDiskUsage(e.cfg.Dir)
	if err != nil {
		return DiskUsage{}, fmt.Errorf("storage: measure the disk: %w", err)
	}
	reserve := e.reserve(usage.TotalBytes)
	return DiskUsage{
		Free: usage.AvailBytes, Total: usage.TotalBytes,
		Reserve: reserve, DeleteReserve: e.deleteReserve(reserve), Full: e.disk.check() != nil,
	}, nil
}
