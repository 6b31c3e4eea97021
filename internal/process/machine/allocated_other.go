//go:build !unix

package machine

import "io/fs"

// Allocated returns the disk space of a file. Pebble preallocates no log here.
func Allocated(info fs.FileInfo) int64 { return info.Size() }
