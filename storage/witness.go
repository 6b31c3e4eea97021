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

const (
	// witnessFile, beside the meta store's files, has a slot for each committer: count u64 | checksum u32 | padding.
	witnessFile = "SYNCED"
	witnessSlot = 16
	// witnessInterval is how long after a write the file is synced.
	witnessInterval = time.Second

	// syncCountPrefix, with a committer's number, is the row store's key of that committer's count.
	// It sorts before keyRowStore, where no Cut reaches.
	syncCountPrefix = "\x00\x00\x00\x00storage/counted/"
	// keyLostWrites is in the meta store from the start that finds a loss until HandleLostWrites.
	keyLostWrites = "storage/lost-writes"
)

// witness tells a log that has lost synced writes from one that a crash has torn.
//
// After a crash, recovery ends without an error at the first invalid record of the newest log, unless
// later records prove that it was synced: see damagedLogs. Nothing in the log proves that of the last records.
//
// So a committer counts its batches that ask for Batch.Sync. The count is stored in the batch, and
// written to a file after the log's sync and before any item is answered. The file is never ahead of
// what was durable, so no crash makes an intact log look damaged. Nobody waits for the file's own
// sync: only a power loss takes back its last second.
type witness struct {
	fs     FS // without Pebble's watch over slow operations, which allows one at a time on a file
	file   vfs.File
	syncer *syncer
}

func syncCountKey(committer int) []byte {
	return binary.BigEndian.AppendUint16([]byte(syncCountPrefix), uint16(committer))
}

// syncCount is how many batches with Batch.Sync the row store has of a committer. It is 0 with an error.
func (e *Engine) syncCount(committer int) (uint64, error) {
	value, _, err := get(e.rows, syncCountKey(committer))
	count, _ := binary.Uvarint(value)
	return count, err
}

// openWitness compares the file with the row store. It records a loss, and then empties the file.
func (e *Engine) openWitness() (err error) {
	w, dir := &e.witness, filepath.Join(e.cfg.Dir, metaDir)
	path := filepath.Join(dir, witnessFile)
	if w.file, err = w.fs.OpenReadWrite(path, vfs.WriteCategoryUnspecified); err != nil {
		return err
	}
	slots, err := io.ReadAll(w.file)
	if err != nil {
		return err
	}
	behind, err := e.isBehind(slots)
	unreadable := errors.Is(err, ErrCorrupt) // such a count cannot vouch for the log
	if err != nil && !unreadable {
		return err
	}
	if behind || unreadable {
		e.metrics.corruption.Inc()
		e.env.Logger.Error("storage: the log of the row store has lost synced writes; anti-entropy restores those that another replica has. Check the disk")
		if err := e.facts.Set(keyLostWrites, []byte{1}); err != nil {
			return err
		}
		if _, err := w.file.WriteAt(make([]byte, len(slots)), 0); err != nil {
			return err
		}
	}
	return errors.Join(w.file.SyncData(), stopmark.SyncDir(w.fs, dir))
}

// lacksSyncedBatch is the checks of loadCheckpoint and openWitness for an engine of a Workspace. It changes nothing, and
// takes a count in a damaged block for no proof.
func (e *Engine) lacksSyncedBatch() (bool, error) {
	switch err := e.facts.loadCheckpoint(); {
	case errors.Is(err, errOlderRows):
		return true, nil
	case err != nil:
		return false, err
	}
	slots, err := os.ReadFile(filepath.Join(e.cfg.Dir, metaDir, witnessFile))
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return false, err
	}
	behind, err := e.isBehind(slots)
	if errors.Is(err, ErrCorrupt) {
		return false, nil
	}
	return behind, err
}

// isBehind reports whether the row store lacks a batch that the file has counted. A slot that is
// unused, torn or damaged says nothing.
func (e *Engine) isBehind(slots []byte) (bool, error) {
	for committer := range len(slots) / witnessSlot {
		slot := slots[committer*witnessSlot:]
		if binary.BigEndian.Uint32(slot[8:]) != logfile.Checksum(slot[:8]) {
			continue
		}
		stored, err := e.syncCount(committer)
		if err != nil {
			return false, err
		}
		if stored < binary.BigEndian.Uint64(slot) {
			return true, nil
		}
	}
	return false, nil
}

// witnessSync writes down a committer's count, whose batch is on disk. A failure ends the node, as
// that of a log does.
func (e *Engine) witnessSync(committer int, count uint64) {
	var slot [witnessSlot]byte
	binary.BigEndian.PutUint64(slot[:], count)
	binary.BigEndian.PutUint32(slot[8:], logfile.Checksum(slot[:8]))
	if _, err := e.witness.file.WriteAt(slot[:], int64(committer)*witnessSlot); err != nil {
		e.fatal(fmt.Errorf("storage: write %s: %w", witnessFile, err))
	}
	e.witness.syncer.dirty()
}

func (e *Engine) syncWitness() error {
	err := e.witness.file.SyncData()
	if err != nil {
		e.fatal(fmt.Errorf("storage: sync %s: %w", witnessFile, err))
	}
	return err
}

func (w *witness) close() error {
	if w.file == nil {
		return nil
	}
	return errors.Join(w.file.SyncData(), w.file.Close())
}

// HandleLostWrites calls handle if the row store has lost a batch that asked for Batch.Sync, and with
// it all later writes, as when its log was damaged. Every start does so until handle has succeeded.
func (e *Engine) HandleLostWrites(handle func() error) error {
	_, lost, err := e.facts.Get(keyLostWrites)
	if err != nil || !lost {
		return err
	}
	if err := handle(); err != nil {
		return err
	}
	return e.facts.Set(keyLostWrites, nil)
}
