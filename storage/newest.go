package storage

import (
	"encoding/binary"
	"errors"
	"math"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"

	"github.com/dunlindb/dunlin/internal/model/record"
)

// newest is a time at or after every place of the rows that the store has ever taken. Each
// table file has as a property what it was when the file was made. So who looks for later
// places skips the file, and reads no more than was written since.
//
// Where rows are deleted from the store, or replaced, a file with an old row may be read
// without the one that replaces it. But then the old row came before that one's file was made,
// and its places are before those that are looked for.
type newest struct{ at atomic.Int64 }

const (
	newestProperty = "dunlin.newest"

	// In the meta store each committer keeps a time that its rows have not reached yet. A start
	// needs it before it opens the row store, which makes files at once of what is in its log.
	newestPrefix    = "storage/newest/"
	newestPrefixEnd = "storage/newest0" // '0' follows '/'
	newestAhead     = int64(time.Minute / time.Microsecond)
)

// load finds out, at the start, how far newest can have been.
func (n *newest) load(meta *pebble.DB) error {
	iter, err := meta.NewIter(&pebble.IterOptions{LowerBound: []byte(newestPrefix), UpperBound: []byte(newestPrefixEnd)})
	if err != nil {
		return corrupted("storage: find the newest ingest time", err)
	}
	found := time.Now().UnixMicro() // for stores that were written without
	for ok := iter.First(); ok; ok = iter.Next() {
		if value, err := iter.ValueAndErr(); err == nil && len(value) == 8 {
			found = max(found, int64(binary.BigEndian.Uint64(value)))
		}
	}
	n.at.Store(found)
	return corrupted("storage: find the newest ingest time", iter.Close())
}

// raise is called before rows are committed.
func (n *newest) raise(to int64) {
	for {
		if was := n.at.Load(); to <= was || n.at.CompareAndSwap(was, to) {
			return
		}
	}
}

// noteNewest keeps the stored bound ahead of a batch's rows, before they are committed. About once a
// minute that takes a sync of the meta store.
func (c *committer) noteNewest(b *Batch) {
	if b.newest <= c.bound || b.failed != nil {
		return
	}
	key, now := newestPrefix+strconv.Itoa(c.number), time.Now()
	var stored int64
	if stored, b.failed = storedBound(c.engine.metadata, key); b.failed != nil {
		return
	}
	// The first rows of a run may be old ones, as from a repair. The bound must still cover those of
	// earlier runs, because the next start may have a clock that is behind.
	bound := max(c.stride.nextBound(b.newest, now), min(stored, now.UnixMicro()+newestAhead))
	if b.failed = c.engine.metadata.Set(key, binary.BigEndian.AppendUint64(nil, uint64(bound))); b.failed == nil {
		c.bound = bound
	}
}

// storedBound returns 0 if the key has none.
func storedBound(meta *Meta, key string) (int64, error) {
	value, _, err := meta.Get(key)
	if err != nil || len(value) != 8 {
		return 0, err
	}
	return int64(binary.BigEndian.Uint64(value)), nil
}

// boundStride chooses a committer's stored bounds. They follow the rows, and not the machine's clock: a
// bound from a wrong year would keep every file from being skipped until that year.
//
// An import of history, with its own timestamps, would then pass the bound in every batch. So the distance
// doubles while bounds are passed quickly, and the clock only limits it.
type boundStride struct {
	length   int64 // microseconds
	storedAt time.Time
}

// strideMax keeps a stride from overflowing. It is over a century.
const strideMax = 1 << 52

func (s *boundStride) nextBound(newest int64, now time.Time) int64 {
	if now.Sub(s.storedAt).Microseconds() < newestAhead/2 {
		s.length = min(max(2*s.length, newestAhead), strideMax)
	} else {
		s.length = 0
	}
	s.storedAt = now
	if present := now.UnixMicro(); newest < present {
		newest = min(newest+s.length, present)
	}
	return min(newest, math.MaxInt64-newestAhead) + newestAhead
}

// newestCollector writes the property of one file.
type newestCollector struct{ newest *newest }

// Name is the property's.
func (newestCollector) Name() string { return newestProperty }

// AddPointKey needs to know nothing of the file's keys.
func (newestCollector) AddPointKey(sstable.InternalKey, []byte) error { return nil }

// AddRangeKeys hears of none.
func (newestCollector) AddRangeKeys(sstable.Span) error { return nil }

// AddCollectedWithSuffixReplacement is for files that are never made here.
func (newestCollector) AddCollectedWithSuffixReplacement(_, _, _ []byte) error {
	return errors.New("storage: suffixes of keys are not replaced")
}

// SupportsSuffixReplacement says so.
func (newestCollector) SupportsSuffixReplacement() bool { return false }

// FinishDataBlock leaves blocks without the property.
func (newestCollector) FinishDataBlock(buf []byte) ([]byte, error) { return buf, nil }

// AddPrevDataBlockToIndexBlock has nothing to add.
func (newestCollector) AddPrevDataBlockToIndexBlock() {}

// FinishIndexBlock leaves indexes without it too.
func (newestCollector) FinishIndexBlock(buf []byte) ([]byte, error) { return buf, nil }

// FinishTable is called when all keys of the file are known.
func (c newestCollector) FinishTable(buf []byte) ([]byte, error) {
	return binary.BigEndian.AppendUint64(buf, uint64(c.newest.at.Load())), nil
}

// writtenAfter skips files all of whose places are at or before a time.
type writtenAfter int64

// Name is the property's.
func (writtenAfter) Name() string { return newestProperty }

// Intersects reports whether a file, or a part of it that has no property, must be read.
func (after writtenAfter) Intersects(property []byte) (bool, error) {
	return len(property) != 8 || int64(binary.BigEndian.Uint64(property)) > int64(after), nil
}

// SyntheticSuffixIntersects is not asked here.
func (writtenAfter) SyntheticSuffixIntersects([]byte, []byte) (bool, error) { return true, nil }

// latest is a row's part in newest.
func latest(key, fragment []byte) int64 {
	if space, _ := record.KeySpace(key); space == record.SpaceHeads || space == record.SpacePaxos {
		return 0
	}
	return record.Latest(fragment)
}
