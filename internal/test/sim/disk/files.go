package disk

import (
	"errors"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/internal/test/crashfs"
)

// File is a copy of a file's content.
type File struct {
	Path    string
	Content []byte
}

// Files returns the files below a directory that are not empty, sorted by path. A file that the
// node removes meanwhile is left out.
func (d *Disk) Files(dir string) []File { return filesBelow(d.current(), dir) }

func (d *Disk) current() *crashfs.FS {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.mem
}

func filesBelow(fs vfs.FS, dir string) (files []File) {
	visitFiles(fs, dir, func(path string, _ int64) {
		if data := content(fs, path); len(data) > 0 {
			files = append(files, File{path, data})
		}
	})
	return files
}

// visitFiles visits the files below a directory that are not empty, in the order of their paths.
func visitFiles(fs vfs.FS, dir string, visit func(path string, size int64)) {
	names, _ := fs.List(dir) // a missing directory has no files
	slices.Sort(names)
	for _, name := range names {
		path := fs.PathJoin(dir, name)
		info, err := fs.Stat(path)
		switch {
		case err != nil:
		case info.IsDir():
			visitFiles(fs, path, visit)
		case info.Size() > 0:
			visit(path, info.Size())
		}
	}
}

// FlipBit inverts one bit of a file, so that a crash does not undo it. Caches above do not notice.
func (d *Disk) FlipBit(path string, bit int) (err error) {
	fs := d.current()
	if _, err := fs.Stat(path); err != nil {
		return err // opening would create the file
	}
	f, err := fs.OpenReadWrite(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	var b [1]byte
	if _, err := f.ReadAt(b[:], int64(bit/8)); err != nil {
		return err
	}
	b[0] ^= 1 << (bit % 8)
	if _, err := f.WriteAt(b[:], int64(bit/8)); err != nil {
		return err
	}
	return f.Sync()
}

// Exists reports whether the disk has a file.
func (d *Disk) Exists(path string) bool {
	_, err := d.current().Stat(path)
	return err == nil
}
