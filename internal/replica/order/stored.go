package order

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/dunlindb/dunlin/storage"
)

// Each committer keeps a bound of its timestamps in the row store, as eight bytes. It is written in the batch
// of the rows that need it, and so costs no sync of its own.
const (
	storedPrefix    = "\x00\x00\x00\x00newest/"
	storedPrefixEnd = "\x00\x00\x00\x00newest0" // '0' follows '/'

	// storedAhead is how far the stored bound runs ahead. It is written once in that time, and after an
	// immediate restart every write is a suspect for as long.
	storedAhead = int64(time.Second / time.Microsecond)
)

func storedKey(committer int) []byte {
	return binary.BigEndian.AppendUint16([]byte(storedPrefix), uint16(committer))
}

// Store adds the bound to a batch, if the rows that were noted have passed the stored one.
func (b *Bounds) Store(batch *storage.Batch) {
	if b.lost.Load() {
		b.lost.Store(false)
		b.stored = 0
	}
	if b.newest <= b.stored {
		return
	}
	b.stored = min(b.newest, math.MaxInt64-storedAhead) + storedAhead
	batch.Set(b.key, binary.BigEndian.AppendUint64(nil, uint64(b.stored)))
}

// Lose says that a batch has failed. The next Store writes the bound again.
func (b *Bounds) Lose() { b.lost.Store(true) }

// Load returns a bound of all timestamps in a store. The number of committers may have changed, so it is the
// greatest of all that are stored. A store that has none, or a damaged one, gets the estimate instead.
func Load(engine *storage.Engine, estimate int64) (int64, error) {
	bound, found, err := greatestStored(engine)
	switch {
	case err != nil && !errors.Is(err, storage.ErrCorrupt):
		return 0, fmt.Errorf("load the bound of stored timestamps: %w", err)
	case err != nil || !found:
		return max(bound, estimate), nil
	}
	return bound, nil
}

func greatestStored(engine *storage.Engine) (bound int64, found bool, err error) {
	cursor, err := engine.Cursor([]byte(storedPrefix), []byte(storedPrefixEnd))
	if err != nil {
		return 0, false, err
	}
	defer func() { err = errors.Join(err, cursor.Close()) }()
	for ok := cursor.Seek([]byte(storedPrefix)); ok; ok = cursor.Next() {
		value, err := cursor.Value()
		if err != nil {
			return bound, found, err
		}
		if len(value) == 8 {
			bound, found = max(bound, int64(binary.BigEndian.Uint64(value))), true
		}
	}
	return bound, found, cursor.Err()
}
