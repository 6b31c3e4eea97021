package storage

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/cockroachdb/pebble/v2"
	"github.com/google/uuid"

	"github.com/dunlindb/dunlin/storage/internal/stopmark"
)

// dataDir is the data directory as a whole: whether it is complete, who has it open, and whose it is.
// Only a start and a stop change it.
type dataDir struct {
	fs   FS
	path string

	lock     *pebble.Lock // nil before lockStores
	identity Identity
}

// Identity tells this directory from all others, and this start from the last.
type Identity struct {
	Store uuid.UUID // made with the directory
	Boot  uint64    // number of this start, from 1
	New   bool      // the directory was made by this start
}

// of returns the directory of a store.
func (d *dataDir) of(store string) string { return filepath.Join(d.path, store) }

// lockStores takes the meta store's lock, which guards the whole directory. The engine holds it
// for longer than the store is open, so that no other process starts while marks are checked or written.
func (d *dataDir) lockStores() (err error) {
	dir := d.of(metaDir)
	if err := makeDir(d.fs, dir); err != nil {
		return d.openError(metaDir, err)
	}
	if d.lock, err = pebble.LockDirectory(dir, d.fs); err != nil {
		return d.openError(metaDir, err)
	}
	return nil
}

// complete is a file that exists once all three stores were made, so that a
// first start that was cut short is not taken for a damaged directory.
const complete = "COMPLETE"

// existing reports whether the directory was made whole by an earlier start.
func (d *dataDir) existing() (bool, error) {
	names, err := d.fs.List(d.path)
	if err != nil {
		return false, fmt.Errorf("storage: list the data directory: %w", err)
	}
	found := map[string]bool{}
	for _, n := range names {
		found[strings.TrimSuffix(n, "/")] = true
	}
	if !found[complete] {
		return false, nil
	}
	for _, dir := range []string{metaDir, rowsDir, hintsDir} {
		if !found[dir] {
			return false, &PartialError{Dir: d.path, Reason: "the store " + dir + " is missing"}
		}
	}
	return true, nil
}

func (d *dataDir) openError(dir string, err error) error {
	switch {
	case errors.Is(err, pebble.ErrDBDoesNotExist):
		return &PartialError{Dir: d.path, Reason: "the store " + dir + " is empty"}
	case errors.Is(err, fs.ErrNotExist):
		line, _, _ := strings.Cut(err.Error(), "\n")
		return &PartialError{Dir: d.path, Reason: "a file of the store " + dir + " is missing: " + line}
	case isLocked(err):
		return fmt.Errorf("%w (%s)", ErrInUse, d.path)
	}
	if _, version, ok := strings.Cut(err.Error(), "unknown format major version "); ok {
		found, _ := strconv.ParseUint(version, 10, 64)
		return &FormatError{Dir: d.of(dir), Found: found, Known: uint64(formatMajorVersion)}
	}
	return corrupted("storage: open "+d.of(dir), err)
}

// isLocked recognises the lock of another process, or of this one, for which
// Pebble has no type.
func isLocked(err error) bool {
	return isLock(err) || strings.Contains(err.Error(), "lock held by current process")
}

// identify reads the store id and the next boot number. In an unused directory it makes and syncs both.
func (d *dataDir) identify(stores []store, meta *Meta) error {
	var ids []uuid.UUID
	for _, s := range stores {
		value, ok, err := get(s.db, []byte(s.key))
		if err != nil {
			return err
		}
		if !ok {
			continue
		}
		id, err := uuid.FromBytes(value)
		if err != nil {
			return &PartialError{Dir: d.path, Reason: "the store id of " + s.name + " is not readable"}
		}
		ids = append(ids, id)
	}
	fresh, err := d.unused(stores)
	switch {
	case err != nil:
		return err
	case fresh:
		return d.create(stores, meta)
	case len(ids) < 3:
		return &PartialError{Dir: d.path, Reason: "one of its stores was recreated or has lost its store id"}
	case ids[0] != ids[1] || ids[0] != ids[2]:
		return &PartialError{Dir: d.path, Reason: "its stores come from different nodes"}
	}
	value, _, err := meta.Get(keyBoot)
	if err != nil {
		return err
	}
	boot, n := binary.Uvarint(value)
	if n <= 0 {
		return &PartialError{Dir: d.path, Reason: "its boot number is missing"}
	}
	d.identity = Identity{Store: ids[0], Boot: boot + 1}
	return nil
}

// unused reports that nothing but the first steps of a first start was ever
// written: such a directory may be made from the beginning.
func (d *dataDir) unused(stores []store) (bool, error) {
	if Exists(d.fs, d.path) {
		return false, nil
	}
	for _, s := range stores {
		iter, err := s.db.NewIter(nil)
		if err != nil {
			return false, corrupted("storage: look for data", err)
		}
		for ok := iter.First(); ok; ok = iter.Next() {
			if key := string(iter.Key()); key != s.key && key != keyFormat && key != keyBoot {
				return false, iter.Close()
			}
		}
		if err := iter.Close(); err != nil {
			return false, corrupted("storage: look for data", err)
		}
	}
	return true, nil
}

func (d *dataDir) create(stores []store, meta *Meta) error {
	d.identity = Identity{Store: uuid.New(), Boot: 1, New: true}
	for _, s := range stores {
		// Only the chunks of a store's first log do not say how far the log is synced. A flush ends that log.
		if err := s.db.Flush(); err != nil {
			return fmt.Errorf("storage: begin the log of %s: %w", s.name, err)
		}
		if err := s.db.Set([]byte(s.key), d.identity.Store[:], pebble.Sync); err != nil {
			return fmt.Errorf("storage: write the store id: %w", err)
		}
	}
	if err := meta.Set(keyFormat, binary.AppendUvarint(nil, formatUnsealed)); err != nil {
		return err
	}
	if err := meta.Set(keyBoot, binary.AppendUvarint(nil, 1)); err != nil {
		return err
	}
	return d.markComplete()
}

func (d *dataDir) markComplete() error {
	f, err := d.fs.Create(filepath.Join(d.path, complete), "")
	if err != nil {
		return fmt.Errorf("storage: mark the directory complete: %w", err)
	}
	if err := errors.Join(f.Sync(), f.Close()); err != nil {
		return fmt.Errorf("storage: mark the directory complete: %w", err)
	}
	if err := stopmark.SyncDir(d.fs, d.path); err != nil {
		return fmt.Errorf("storage: sync the data directory: %w", err)
	}
	return nil
}

// checkStoreIDs refuses stores of different nodes. A damaged block hides an id, but proves nothing.
func (d *dataDir) checkStoreIDs(stores []store, required bool) error {
	var first []byte
	for _, s := range stores {
		id, ok, err := get(s.db, []byte(s.key))
		switch {
		case errors.Is(err, ErrCorrupt), err == nil && !ok && !required:
		case err != nil:
			return err
		case !ok:
			return &PartialError{Dir: d.path, Reason: fmt.Sprintf("the store %s has no store id", s.name)}
		case first == nil:
			first = id
		case !bytes.Equal(id, first):
			return &PartialError{Dir: d.path, Reason: "its stores come from different nodes"}
		}
	}
	return nil
}

// makeDir makes a directory that survives a crash: its parent is synced.
func makeDir(fs FS, dir string) error {
	if err := fs.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	return stopmark.SyncDir(fs, filepath.Dir(filepath.Clean(dir)))
}

// keepPrivate closes the stores to other accounts, and the data directory too unless it
// holds something else: then it may be anything, such as /tmp.
func (d *dataDir) keepPrivate() error {
	names, err := d.fs.List(d.path)
	if err != nil {
		return fmt.Errorf("storage: list the data directory: %w", err)
	}
	dirs := []string{metaDir, rowsDir, hintsDir}
	ours := append(slices.Clone(dirs), complete, "lost+found")
	if !slices.ContainsFunc(names, func(n string) bool { return !slices.Contains(ours, strings.TrimSuffix(n, "/")) }) {
		dirs = append(dirs, "")
	}
	for _, dir := range dirs {
		if err := makePrivate(filepath.Join(d.path, dir)); err != nil {
			return fmt.Errorf("storage: restrict the permissions of the data directory: %w", err)
		}
	}
	return nil
}

// explainPermission adds the remedy to an error of access. A container's volume often belongs to root.
func explainPermission(err error, dir string) error {
	uid, gid := os.Getuid(), os.Getgid()
	if !errors.Is(err, os.ErrPermission) || uid < 0 {
		return err
	}
	return fmt.Errorf("%w. This process runs as uid %d: give it the data directory, as root with \"mkdir -p %[3]s && chown -R %[2]d:%[4]d %[3]s\", "+
		"or in Kubernetes with \"fsGroup: %[4]d\"", err, uid, dir, gid)
}
