package storage

import (
	"encoding/binary"
	"errors"

	"github.com/cockroachdb/pebble/v2"
)

const (
	// syncCountPrefix, with a committer's number, is the row store's key of how many batches with
	// Batch.Sync that committer has written: see synccount. It sorts before keyRowStore, where no Cut reaches.
	syncCountPrefix = "\x00\x00\x00\x00storage/counted/"
	// keyLostWrites is in the meta store from the start that finds a loss until HandleLostWrites.
	keyLostWrites = "storage/lost-writes"
)

func syncCountKey(committer int) []byte {
	return binary.BigEndian.AppendUint16([]byte(syncCountPrefix), uint16(committer))
}

// syncCounts reads those keys.
type syncCounts struct{ rows *pebble.DB }

// of is 0 with an error.
func (s syncCounts) of(committer int) (uint64, error) {
	value, _, err := get(s.rows, syncCountKey(committer))
	count, _ := binary.Uvarint(value)
	return count, err
}

// atStart is 0 for a count in a damaged block. That cannot vouch for the log, and so passes for a loss.
func (s syncCounts) atStart(committer int) (uint64, error) {
	count, err := s.of(committer)
	if errors.Is(err, ErrCorrupt) {
		return 0, nil
	}
	return count, err
}

// lacksSyncedBatch makes a start's checks of the checkpoint and the counts. It changes nothing, and
// takes a count in a damaged block for no proof.
func (s *Stopped) lacksSyncedBatch() (bool, error) {
	e := s.engine
	switch err := e.metadata.loadCheckpoint(); {
	case errors.Is(err, errOlderRows):
		return true, nil
	case err != nil:
		return false, err
	}
	behind, err := isLogBehind(e.dir.of(metaDir), syncCounts{e.rows}.of)
	if errors.Is(err, ErrCorrupt) {
		return false, nil
	}
	return behind, err
}

func (r *recovery) recordLostWrites() error {
	r.corruption.Inc()
	r.logger.Error("storage: the log of the row store has lost synced writes; anti-entropy restores those that another replica has. Check the disk")
	return r.meta.Set(keyLostWrites, []byte{1})
}

// HandleLostWrites calls handle if the row store has lost a batch that asked for Batch.Sync, and with
// it all later writes, as when its log was damaged. Every start does so until handle has succeeded.
func (e *Engine) HandleLostWrites(handle func() error) error {
	_, lost, err := e.metadata.Get(keyLostWrites)
	if err != nil || !lost {
		return err
	}
	if err := handle(); err != nil {
		return err
	}
	return e.metadata.Set(keyLostWrites, nil)
}
