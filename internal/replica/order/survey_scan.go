package order

import (
	"bytes"
	"context"
	"errors"
	"math"
	"slices"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/process/elastic"
	"github.com/dunlindb/dunlin/storage"
)

// The keys of all tables lie between these.
var (
	firstRowKey = record.AppendSpacePrefix(nil, 1, record.SpaceHeads)
	rowKeysEnd  = record.AppendSpacePrefix(nil, math.MaxUint32, record.SpaceHeads)
)

// keysPerScan keeps a call of Scan short, and the cursor that it holds.
const keysPerScan = 50_000

// Scan is a part of the second stage, within one space of one table. It gives way to requests. After an error it
// may be called again.
func (s *Survey) Scan(ctx context.Context, engine *storage.Engine, isAppendOnly func(table uint32) bool) (done bool, err error) {
	first, err := firstKeyFrom(engine, s.next)
	if err != nil || first == nil {
		return err == nil, err
	}
	k, err := record.ParseKey(first)
	if err != nil {
		return false, err
	}
	end := record.After(record.AppendSpacePrefix(nil, k.Table, k.Space))
	if k.Space == record.SpacePaxos { // Note ignores it too
		s.next = end
		return false, nil
	}
	var after int64
	if k.Space != record.SpaceHeads && isAppendOnly(k.Table) {
		after = s.after
	}
	cursor, err := engine.AppendsAfter(first, end, after)
	if err != nil {
		return false, err
	}
	defer func() { err = errors.Join(err, cursor.Close()) }()
	return false, s.scanSpace(ctx, cursor, first, end)
}

// firstKeyFrom returns the first key of a table that is not before one, or nil.
func firstKeyFrom(engine *storage.Engine, from []byte) (first []byte, err error) {
	cursor, err := engine.Cursor(from, rowKeysEnd)
	if err != nil {
		return nil, err
	}
	if cursor.Seek(from) {
		first = bytes.Clone(cursor.Key())
	}
	return first, errors.Join(cursor.Err(), cursor.Close())
}

// scanSpace walks some keys of one space, and sets where the scan goes on.
func (s *Survey) scanSpace(ctx context.Context, cursor *storage.Cursor, first, end []byte) error {
	worker := elastic.NewWorker(nil)
	ok := cursor.Seek(first)
	for keys := 0; ok; keys++ {
		key := cursor.Key()
		if keys == keysPerScan || (keys%rowsPerLook == 0 && ctx.Err() != nil) {
			s.next = bytes.Clone(key)
			return nil
		}
		worker.Did(1)
		k, err := record.ParseKey(key)
		if err != nil {
			return err
		}
		if beyond := s.skip(&k); beyond != nil {
			ok = bytes.Compare(beyond, end) < 0 && cursor.Seek(beyond)
			continue
		}
		fragment, err := cursor.Value()
		if err != nil {
			return err
		}
		s.note(partition{k.Table, k.Token}, k.Partition, newestIn(k.Space, fragment))
		ok = cursor.Next()
	}
	if err := cursor.Err(); err != nil {
		return err
	}
	s.next = end
	return nil
}

// skip returns where the next wanted partition may begin, or nil if a key's own partition is wanted.
func (s *Survey) skip(k *record.Key) (beyond []byte) {
	if s.whole {
		return nil
	}
	i, isWanted := slices.BinarySearchFunc(s.wanted, partition{k.Table, k.Token}, comparePartitions)
	if isWanted {
		return nil
	}
	prefix := record.AppendSpacePrefix(nil, k.Table, k.Space)
	if k.Space == record.SpaceWindows {
		prefix = record.AppendWindowPrefix(nil, k.Table, k.Window)
	}
	if i < len(s.wanted) && s.wanted[i].table == k.Table {
		return record.AppendTokenPrefix(prefix, s.wanted[i].token)
	}
	return record.After(prefix)
}

// newestIn returns the timestamp that Note takes from a fragment.
func newestIn(space record.Space, fragment []byte) int64 {
	if space != record.SpaceHeads {
		return record.NewestIn(fragment)
	}
	var head record.Head
	if record.DecodeHead(fragment, &head) != nil {
		return 0
	}
	return head.Newest()
}
