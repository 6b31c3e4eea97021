package diskwatch

import (
	"io"
	"os"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// Wrap returns a file system whose operations the Watch tracks.
func (w *Watch) Wrap(fs vfs.FS) vfs.FS { return watchedFS{FS: fs, watch: w} }

type watchedFS struct {
	vfs.FS
	watch *Watch
}

func (f watchedFS) begin(kind, path string) Pending {
	return f.watch.Begin(&Operation{Kind: kind, Path: path})
}

func (f watchedFS) wrap(path string, file vfs.File, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	return &watchedFile{
		File: file, watch: f.watch,
		read: Operation{"read", path}, write: Operation{"write", path}, sync: Operation{"sync", path},
	}, nil
}

// Unwrap is vfs.FS's.
func (f watchedFS) Unwrap() vfs.FS { return f.FS }

// Create is vfs.FS's.
func (f watchedFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	defer f.begin("creation", name).End()
	file, err := f.FS.Create(name, category)
	return f.wrap(name, file, err)
}

// Open is vfs.FS's.
func (f watchedFS) Open(name string, options ...vfs.OpenOption) (vfs.File, error) {
	defer f.begin("opening", name).End()
	file, err := f.FS.Open(name, options...)
	return f.wrap(name, file, err)
}

// OpenReadWrite is vfs.FS's.
func (f watchedFS) OpenReadWrite(name string, category vfs.DiskWriteCategory, options ...vfs.OpenOption) (vfs.File, error) {
	defer f.begin("opening", name).End()
	file, err := f.FS.OpenReadWrite(name, category, options...)
	return f.wrap(name, file, err)
}

// OpenDir is vfs.FS's.
func (f watchedFS) OpenDir(name string) (vfs.File, error) {
	defer f.begin("opening", name).End()
	file, err := f.FS.OpenDir(name)
	return f.wrap(name, file, err)
}

// ReuseForWrite is vfs.FS's.
func (f watchedFS) ReuseForWrite(oldname, newname string, category vfs.DiskWriteCategory) (vfs.File, error) {
	defer f.begin("opening", newname).End()
	file, err := f.FS.ReuseForWrite(oldname, newname, category)
	return f.wrap(newname, file, err)
}

// Link is vfs.FS's.
func (f watchedFS) Link(oldname, newname string) error {
	defer f.begin("creation", newname).End()
	return f.FS.Link(oldname, newname)
}

// MkdirAll is vfs.FS's.
func (f watchedFS) MkdirAll(dir string, perm os.FileMode) error {
	defer f.begin("creation", dir).End()
	return f.FS.MkdirAll(dir, perm)
}

// Rename is vfs.FS's.
func (f watchedFS) Rename(oldname, newname string) error {
	defer f.begin("renaming", oldname).End()
	return f.FS.Rename(oldname, newname)
}

// Remove is vfs.FS's.
func (f watchedFS) Remove(name string) error {
	defer f.begin("removal", name).End()
	return f.FS.Remove(name)
}

// RemoveAll is vfs.FS's.
func (f watchedFS) RemoveAll(name string) error {
	defer f.begin("removal", name).End()
	return f.FS.RemoveAll(name)
}

// Lock is vfs.FS's.
func (f watchedFS) Lock(name string) (io.Closer, error) {
	defer f.begin("locking", name).End()
	return f.FS.Lock(name)
}

// List is vfs.FS's.
func (f watchedFS) List(dir string) ([]string, error) {
	defer f.begin("listing", dir).End()
	return f.FS.List(dir)
}

// Stat is vfs.FS's.
func (f watchedFS) Stat(name string) (vfs.FileInfo, error) {
	defer f.begin("stat", name).End()
	return f.FS.Stat(name)
}

// GetDiskUsage is vfs.FS's.
func (f watchedFS) GetDiskUsage(path string) (vfs.DiskUsage, error) {
	defer f.begin("statfs", path).End()
	return f.FS.GetDiskUsage(path)
}
