package pebblefs

import (
	"io/fs"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// Links never opens an existing file for writing, since that could be a link into a data
// directory. Create is safe as it is: it replaces the link. Nothing here outlives the process, so
// nothing is synced.
type Links struct{ vfs.FS }

type unsyncedFile struct{ vfs.File }

func (unsyncedFile) Sync() error     { return nil }
func (unsyncedFile) SyncData() error { return nil }

// Unsynced makes a file skip its syncs, if err is nil.
func Unsynced(f vfs.File, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	return unsyncedFile{f}, nil
}

// Create is vfs.FS's.
func (l Links) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	return Unsynced(l.FS.Create(name, category))
}

// OpenDir is vfs.FS's.
func (l Links) OpenDir(name string) (vfs.File, error) { return Unsynced(l.FS.OpenDir(name)) }

// ReuseForWrite is vfs.FS's.
func (l Links) ReuseForWrite(oldname, newname string, category vfs.DiskWriteCategory) (vfs.File, error) {
	if err := l.Remove(oldname); err != nil {
		return nil, err
	}
	return l.Create(newname, category)
}

// OpenReadWrite always fails.
func (Links) OpenReadWrite(name string, _ vfs.DiskWriteCategory, _ ...vfs.OpenOption) (vfs.File, error) {
	return nil, &fs.PathError{Op: "open for writing", Path: name, Err: fs.ErrPermission}
}
