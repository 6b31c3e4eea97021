package storage

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/storage/internal/logfile"
	"github.com/dunlindb/dunlin/storage/internal/stopmark"
)

// A syncedFile tells a log that has lost synced writes from one that a crash has torn.
//
// After a crash, recovery ends without an error at the first invalid record of the newest log, unless
// later records prove that it was synced. Nothing in the log proves that of the last records.
//
// So a committer counts its commits that have asked for a sync. The count is stored in the commit, and
// written to a file after the log's sync and before any item is answered. The file is never ahead of
// what was durable, so no crash makes an intact log look damaged. Nobody waits for the file's own
// sync: only a power loss takes back its last second.

const (
	// syncedName is that of the file, which has a slot for each committer: count u64 | checksum u32 | padding.
	syncedName     = "SYNCED"
	syncedSlotSize = 16
	// syncedInterval is how long after a Write the owner calls Sync.
	syncedInterval = time.Second
)

// storedCount returns the count that the row store has of a committer.
type storedCount func(committer int) (uint64, error)

// syncedFile is the counts of a running node. Each committer writes only its own slot, so there is no lock.
type syncedFile struct {
	fs    vfs.FS
	dir   string
	fatal func(error)
	file  vfs.File // nil before Open
}

// newSyncedFile does no I/O. The file system must lack Pebble's watch over slow operations, which allows one at a
// time on a file. fatal ends the node after a failed write or sync, as after that of a log.
func newSyncedFile(fs vfs.FS, dir string, fatal func(error)) *syncedFile {
	return &syncedFile{fs: fs, dir: dir, fatal: fatal}
}

// Open compares the file with the row store. If that is behind, Open calls recordLoss, and then empties the file.
func (f *syncedFile) Open(stored storedCount, recordLoss func() error) (err error) {
	if f.file, err = f.fs.OpenReadWrite(filepath.Join(f.dir, syncedName), vfs.WriteCategoryUnspecified); err != nil {
		return err
	}
	slots, err := io.ReadAll(f.file)
	if err != nil {
		return err
	}
	behind, err := isBehindSlots(slots, stored)
	if err != nil {
		return err
	}
	if behind {
		if err := recordLoss(); err != nil {
			return err
		}
		if _, err := f.file.WriteAt(make([]byte, len(slots)), 0); err != nil {
			return err
		}
	}
	return errors.Join(f.file.SyncData(), stopmark.SyncDir(f.fs, f.dir))
}

// isLogBehind is the comparison of Open for the directory of a stopped node. It changes nothing.
func isLogBehind(dir string, stored storedCount) (bool, error) {
	slots, err := os.ReadFile(filepath.Join(dir, syncedName))
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return false, err
	}
	return isBehindSlots(slots, stored)
}

// isBehindSlots reports whether the row store lacks a commit that the file has counted. A slot that is
// unused, torn or damaged says nothing.
func isBehindSlots(slots []byte, stored storedCount) (bool, error) {
	for committer := range len(slots) / syncedSlotSize {
		slot := slots[committer*syncedSlotSize:]
		if binary.BigEndian.Uint32(slot[8:]) != logfile.Checksum(slot[:8]) {
			continue
		}
		count, err := stored(committer)
		if err != nil {
			return false, err
		}
		if count < binary.BigEndian.Uint64(slot) {
			return true, nil
		}
	}
	return false, nil
}

// Write writes down a committer's count, whose commit is on disk. Counts begin at 1.
func (f *syncedFile) Write(committer int, count uint64) {
	var slot [syncedSlotSize]byte
	binary.BigEndian.PutUint64(slot[:], count)
	binary.BigEndian.PutUint32(slot[8:], logfile.Checksum(slot[:8]))
	if _, err := f.file.WriteAt(slot[:], int64(committer)*syncedSlotSize); err != nil {
		f.fatal(fmt.Errorf("storage: write %s: %w", syncedName, err))
	}
}

// Sync makes the counts durable.
func (f *syncedFile) Sync() error {
	err := f.file.SyncData()
	if err != nil {
		f.fatal(fmt.Errorf("storage: sync %s: %w", syncedName, err))
	}
	return err
}

// Close syncs and closes the file, if it is open. f may be nil.
func (f *syncedFile) Close() error {
	if f == nil || f.file == nil {
		return nil
	}
	return errors.Join(f.file.SyncData(), f.file.Close())
}
