package order

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// The row store has a bound of each committer's shared bounds, and that of each partition with a timestamp in
// the future, as eight bytes. They are written in the batch of the rows that need them, and so cost no sync.
const (
	sharedPrefix = "\x00\x00\x00\x00newest/" // and the committer's number
	futurePrefix = "\x00\x00\x00\x00future/" // and the table and the token

	// storedAhead is how far a committer's stored bound runs ahead. It is written once in that time, and after an
	// immediate restart every write is a suspect for as long.
	storedAhead = int64(time.Second / time.Microsecond)
)

func sharedKey(committer int) []byte {
	return binary.BigEndian.AppendUint16([]byte(sharedPrefix), uint16(committer))
}

func futureKey(p partition) []byte {
	return record.AppendTokenPrefix(binary.BigEndian.AppendUint32([]byte(futurePrefix), p.table), p.token)
}

func parseFutureKey(key []byte) (p partition, ok bool) {
	rest := key[len(futurePrefix):]
	if len(rest) != 4+8 {
		return p, false
	}
	return partition{table: binary.BigEndian.Uint32(rest), token: token.FromOrdinal(binary.BigEndian.Uint64(rest[4:]))}, true
}

func encodeBound(bound int64) []byte { return binary.BigEndian.AppendUint64(nil, uint64(bound)) }

// Store adds the bounds that have changed to a batch. mayRollBack says that a release may open the store which
// knows only the committers' bounds. Those then cover the timestamps in the future too.
func (b *Bounds) Store(batch *storage.Batch, mayRollBack bool) {
	if b.lost.Load() {
		b.lost.Store(false)
		b.stored = 0
		for p := range b.future.partitions {
			b.future.unstored[p] = true
		}
	}
	newest := b.newest
	if mayRollBack {
		newest = max(newest, b.future.newest(b.stored == 0))
	}
	if len(b.future.unstored) > 0 {
		b.storeFuture(batch)
	}
	if newest > b.stored {
		b.stored = min(newest, math.MaxInt64-storedAhead) + storedAhead
		batch.Set(b.key, encodeBound(b.stored))
	}
	b.publish()
}

func (b *Bounds) storeFuture(batch *storage.Batch) {
	for p := range b.future.unstored {
		if bound, ok := b.future.partitions[p]; ok {
			batch.Set(futureKey(p), encodeBound(bound.newest))
		} else {
			batch.Delete(futureKey(p))
		}
	}
	b.future.unstored = map[partition]bool{}
}

// Lose says that a batch has failed. The next Store writes all bounds again.
func (b *Bounds) Lose() { b.lost.Store(true) }

// Load returns the bounds of each of a store's committers. The number of committers may have changed, so each
// begins with the greatest stored bound. A store that has none, or a damaged one, gets the estimate instead.
func Load(engine *storage.Engine, clock *hlc.Clock, estimate int64) ([]*Bounds, error) {
	all := make([]*Bounds, engine.Committers())
	for i := range all {
		all[i] = &Bounds{
			slots: make(slots, max(1, Slots/len(all))), key: sharedKey(i),
			future: future{clock: clock, partitions: map[partition]futureBound{}, unstored: map[partition]bool{}},
		}
	}
	base, found := int64(0), false
	sharedErr := eachStored(engine, sharedPrefix, func(key []byte, bound int64) {
		base, found = max(base, bound), true
		if bytes.Compare(key, sharedKey(len(all))) >= 0 {
			all[0].obsolete = append(all[0].obsolete, bytes.Clone(key))
		}
	})
	futureErr := eachStored(engine, futurePrefix, func(key []byte, bound int64) {
		if p, ok := parseFutureKey(key); ok {
			all[engine.CommitterOf(p.token.Range())].future.partitions[p] = futureBound{newest: bound}
		}
	})
	for _, err := range [...]error{sharedErr, futureErr} {
		if err != nil && !errors.Is(err, storage.ErrCorrupt) {
			return nil, fmt.Errorf("load the bounds of stored timestamps: %w", err)
		}
		found = found && err == nil
	}
	if !found {
		base = max(base, estimate)
	}
	for _, b := range all {
		b.base, b.newest = base, base
		b.publish()
	}
	return all, nil
}

// eachStored visits the stored bounds whose keys have a prefix.
func eachStored(engine *storage.Engine, prefix string, visit func(key []byte, bound int64)) (err error) {
	cursor, err := engine.Cursor([]byte(prefix), record.After([]byte(prefix)))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, cursor.Close()) }()
	for ok := cursor.Seek([]byte(prefix)); ok; ok = cursor.Next() {
		value, err := cursor.Value()
		if err != nil {
			return err
		}
		if len(value) == 8 {
			visit(cursor.Key(), int64(binary.BigEndian.Uint64(value)))
		}
	}
	return cursor.Err()
}
