//go:build unix

package machine

import (
	"io/fs"
	"syscall"
)

// statBlock is the unit of st_blocks, whatever the file system's block size.
const statBlock = 512

// Allocated returns the disk space of a file, as du does. That of a write-ahead log can be several times
// its length, because Pebble preallocates logs. A file system in memory has only lengths.
func Allocated(info fs.FileInfo) int64 {
	if stat, ok := info.Sys().(*syscall.Stat_t); ok {
		return stat.Blocks * statBlock
	}
	return info.Size()
}
