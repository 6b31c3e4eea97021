package logfile

import "github.com/cockroachdb/pebble/v2/vfs"

// growthShare is the step by which a log grows beyond its first preallocation, as a divisor of that.
const growthShare = 8

// growingLog is a log that preallocates in small steps once it has outgrown Pebble's first one.
//
// Pebble's step is 110 % of a memtable. A log has the rows of a buffer as well as the keys of a memtable,
// so it often ends just beyond that, and would take twice its length for as long as it is kept.
type growingLog struct {
	vfs.File
	written, reserved int64
	step              int64 // 0: Pebble has preallocated nothing
}

// growing wraps a log that was opened for writing, if err is nil.
func growing(file vfs.File, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	return &growingLog{File: file}, nil
}

// Preallocate passes only the first call on.
func (l *growingLog) Preallocate(offset, length int64) error {
	if l.step > 0 {
		return nil
	}
	l.reserved = offset + length
	l.step = length / growthShare
	return l.File.Preallocate(offset, length)
}

// Write is vfs.File's.
func (l *growingLog) Write(p []byte) (int, error) {
	l.written += int64(len(p))
	if l.step > 0 && l.written > l.reserved {
		length := l.written - l.reserved + l.step
		_ = l.File.Preallocate(l.reserved, length) // as in Pebble: the write reports a lack of space
		l.reserved += length
	}
	return l.File.Write(p)
}

// unreserved is a log that takes no more of the disk than was written to it.
type unreserved struct{ vfs.File }

// Preallocate does nothing.
func (unreserved) Preallocate(_, _ int64) error { return nil }
