package disk

import (
	"bytes"
	"io/fs"
	"strings"
	"syscall"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// sectorSize is the unit in which a disk loses the ability to read.
const sectorSize = 512

type sector struct {
	path   string
	number int64
}

// MakeUnreadable has every read of the sector that holds a byte of a table file fail with EIO, also
// after a crash, until MakeReadable. The bytes stay as they are. Caches above do not notice.
func (d *Disk) MakeUnreadable(path string, offset int) error {
	if _, err := d.current().Stat(path); err != nil {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.badSectors = append(d.badSectors, sector{path, int64(offset / sectorSize)})
	return nil
}

// MakeTextUnreadable is MakeUnreadable for a text in every table file below a directory. It returns
// the paths of those files.
func (d *Disk) MakeTextUnreadable(dir string, text []byte) (paths []string) {
	for _, f := range d.Files(dir) {
		at := bytes.LastIndex(f.Content, text)
		if at >= 0 && strings.HasSuffix(f.Path, ".sst") && d.MakeUnreadable(f.Path, at) == nil {
			paths = append(paths, f.Path)
		}
	}
	return paths
}

// MakeAllUnreadable is MakeUnreadable for all sectors of all table files, also of future ones.
func (d *Disk) MakeAllUnreadable() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.allSectorsBad = true
}

// MakeReadable ends all read errors, as when shared storage recovers.
func (d *Disk) MakeReadable() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.badSectors, d.allSectorsBad = nil, false
}

// FailedReads counts the reads that have met a sector of MakeUnreadable.
func (d *Disk) FailedReads() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.failedReads
}

func (d *Disk) canRead(path string, offset int64, length int) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, s := range d.badSectors {
		if s.path == path && offset < (s.number+1)*sectorSize && s.number*sectorSize < offset+int64(length) {
			d.failedReads++
			return false
		}
	}
	return !d.allSectorsBad
}

// hasRows reports the files that a running node reads: tables, and the logs of unsealed rows.
func hasRows(path string) bool {
	return strings.HasSuffix(path, ".sst") || strings.HasSuffix(path, ".log")
}

// Open opens a file for reading. An injector cannot stand in for it, since an Op has no length.
func (f fileSystem) Open(path string, options ...vfs.OpenOption) (vfs.File, error) {
	file, err := f.FS.Open(path, options...)
	if err != nil || !hasRows(path) {
		return file, err
	}
	return &tableFile{File: file, path: path, disk: f.disk}, nil
}

type tableFile struct {
	vfs.File
	path string
	disk *Disk
}

// ReadAt fails if it touches a bad sector.
func (t *tableFile) ReadAt(p []byte, offset int64) (int, error) {
	if !t.disk.canRead(t.path, offset, len(p)) {
		return 0, &fs.PathError{Op: "read", Path: t.path, Err: syscall.EIO}
	}
	return t.File.ReadAt(p, offset)
}
