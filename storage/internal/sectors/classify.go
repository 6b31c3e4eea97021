package sectors

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// ErrUnreadable is a place in a table file that the disk cannot read now, although it reads others.
var ErrUnreadable = errors.New("storage: unreadable sector")

const (
	// otherFilesMax is how many files are tried before the whole disk counts as failing.
	otherFilesMax = 8
	// failingFor is how long that verdict holds, so that not every failed read lists the directory.
	// The opposite verdict never holds beyond its read, since it permits a repair to skip a block.
	failingFor = time.Second
)

// unreadableError is ErrUnreadable with its place.
type unreadableError struct {
	file   string
	offset int64
	damage bool // it is also a corruption error
}

func (e *unreadableError) Error() string {
	return fmt.Sprintf("the disk cannot read %s at byte %d: %v", e.file, e.offset, syscall.EIO)
}

// Is matches ErrUnreadable.
func (e *unreadableError) Is(target error) bool { return target == ErrUnreadable }

// Unwrap returns what Pebble takes the error for.
func (e *unreadableError) Unwrap() error {
	if e.damage {
		return pebble.ErrCorruption
	}
	return syscall.EIO
}

func isTable(path string) bool { return filepath.Ext(path) == ".sst" }

// Classify records a read that has failed twice with EIO, and returns the error for its caller.
func (w *Watch) Classify(path string, offset int64, length int, cause error) error {
	dir := filepath.Dir(path)
	store := filepath.Base(dir)
	w.note(File{Store: store, Name: filepath.Base(path), offset: offset, length: length})
	if !w.readsOthers(dir) {
		return cause
	}
	return &unreadableError{file: path, offset: offset, damage: store == w.env.Repaired}
}

// readsOthers reports whether the disk can read the first byte of some table file in a directory.
func (w *Watch) readsOthers(dir string) bool {
	if until := w.failingUntil.Load(); until != nil && time.Now().Before(*until) {
		return false
	}
	names, _ := w.env.FS.List(dir) // after an error, no file is readable
	names = slices.DeleteFunc(names, func(name string) bool { return !isTable(name) })
	slices.Sort(names) // the oldest first: the kernel may not have written the newest yet
	for _, name := range names[:min(len(names), otherFilesMax)] {
		if w.readFromDisk(filepath.Join(dir, name), 0, 1) == nil {
			return true
		}
	}
	w.failingUntil.Store(new(time.Now().Add(failingFor)))
	return false
}

// readFromDisk reads part of a file, past the kernel's cache where the system allows that.
func (w *Watch) readFromDisk(path string, offset int64, length int) error {
	file, err := w.env.FS.Open(path)
	if err != nil {
		return err
	}
	defer file.Close() // it was only read
	if fd := file.Fd(); fd != vfs.InvalidFd {
		uncache(fd, offset, length)
	}
	_, err = file.ReadAt(make([]byte, length), offset)
	return err
}
