package diskwatch

import "github.com/cockroachdb/pebble/v2/vfs"

// watchedFile has its frequent operations ready, so that they allocate nothing.
type watchedFile struct {
	vfs.File
	watch             *Watch
	read, write, sync Operation
}

// Read is vfs.File's.
func (f *watchedFile) Read(p []byte) (int, error) {
	defer f.watch.Begin(&f.read).End()
	return f.File.Read(p)
}

// ReadAt is vfs.File's.
func (f *watchedFile) ReadAt(p []byte, offset int64) (int, error) {
	defer f.watch.Begin(&f.read).End()
	return f.File.ReadAt(p, offset)
}

// Prefetch is vfs.File's.
func (f *watchedFile) Prefetch(offset, length int64) error {
	defer f.watch.Begin(&f.read).End()
	return f.File.Prefetch(offset, length)
}

// Write is vfs.File's.
func (f *watchedFile) Write(p []byte) (int, error) {
	defer f.watch.Begin(&f.write).End()
	return f.File.Write(p)
}

// WriteAt is vfs.File's.
func (f *watchedFile) WriteAt(p []byte, offset int64) (int, error) {
	defer f.watch.Begin(&f.write).End()
	return f.File.WriteAt(p, offset)
}

// Preallocate is vfs.File's.
func (f *watchedFile) Preallocate(offset, length int64) error {
	defer f.watch.Begin(&f.write).End()
	return f.File.Preallocate(offset, length)
}

// Sync is vfs.File's.
func (f *watchedFile) Sync() error {
	defer f.watch.Begin(&f.sync).End()
	return f.File.Sync()
}

// SyncData is vfs.File's.
func (f *watchedFile) SyncData() error {
	defer f.watch.Begin(&f.sync).End()
	return f.File.SyncData()
}

// SyncTo is vfs.File's.
func (f *watchedFile) SyncTo(length int64) (fullSync bool, err error) {
	defer f.watch.Begin(&f.sync).End()
	return f.File.SyncTo(length)
}

// Stat is vfs.File's.
func (f *watchedFile) Stat() (vfs.FileInfo, error) {
	defer f.watch.Begin(&Operation{"stat", f.read.Path}).End()
	return f.File.Stat()
}

// Close is vfs.File's.
func (f *watchedFile) Close() error {
	defer f.watch.Begin(&Operation{"closing", f.read.Path}).End()
	return f.File.Close()
}
