package storage

import (
	"bytes"
	"context"
	"errors"

	"github.com/cockroachdb/pebble/v2"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage/internal/runs"
)

// NewestRequest asks for the greatest timestamp of the values in some partitions of a table, if that
// is after a time. Values count while they are stored, even if a partition's tombstone hides them.
type NewestRequest struct {
	Shape     *record.Shape
	Partition []byte // the only one that is wanted; empty: all
	Prefix    []byte // what names of partitions begin with
	After     int64
}

// NewestWrite is a timestamp, and the partition that has it. The zero value says that there is none.
type NewestWrite struct {
	Timestamp int64  `json:"timestamp,omitempty"`
	Partition []byte `json:"partition,omitempty"`
}

// Run skips the files and buffers that have nothing after the time. So it reads little if that time
// is the present. The errors are those of Engine.Changes.
func (q NewestRequest) Run(ctx context.Context, e *Engine) (newest NewestWrite, err error) {
	if !e.gate.enter() {
		return newest, ErrClosed
	}
	defer e.gate.leave()
	if e.newest.at.Load() <= q.After {
		return newest, nil
	}
	options := runs.IterOptions{Lower: record.AppendSpacePrefix(nil, q.Shape.Table, q.Shape.Space()), WrittenAfter: q.After}
	options.Upper = record.After(bytes.Clone(options.Lower))
	options.Filters = append(make([]pebble.BlockPropertyFilter, 0, 2), writtenAfter(q.After))
	iter, err := e.runs.NewIter(options)
	if err != nil {
		return newest, corrupted("storage: find the newest write", err)
	}
	newest, err = q.walk(ctx, iter)
	return newest, errors.Join(err, corrupted("storage: find the newest write", iter.Close()))
}

func (q NewestRequest) walk(ctx context.Context, iter *runs.Iter) (newest NewestWrite, err error) {
	wanted := ChangesRequest{Ranges: token.AllRanges(), Partition: q.Partition}
	var row record.Row
	var keys int
	for ok := iter.First(); ok; {
		if err := looked(ctx, &keys); err != nil {
			return newest, err
		}
		at := iter.Key()
		key, err := record.ParseKey(at)
		if err != nil {
			return newest, errors.Join(ErrCorrupt, err)
		}
		beyond := wanted.leap(at, &key)
		if beyond == nil && !bytes.HasPrefix(key.Partition, q.Prefix) {
			beyond = record.After(bytes.Clone(at[:len(at)-len(key.Suffix)]))
		}
		if beyond != nil {
			ok = iter.SeekGE(beyond)
			continue
		}
		fragment, err := iter.ValueAndErr()
		if err == nil {
			err = record.DecodeRow(fragment, &row)
		}
		if err != nil {
			return newest, corruptedAt("storage: find the newest write", at, err)
		}
		if written := newestValue(&row); written > max(q.After, newest.Timestamp) {
			newest = NewestWrite{Timestamp: written, Partition: bytes.Clone(key.Partition)}
		}
		ok = iter.NextPrefix() // as in Cursor.Next
	}
	return newest, corrupted("storage: find the newest write", iter.Error())
}

// newestValue leaves out a row's tombstone and its ingest times, which hold no data.
func newestValue(row *record.Row) int64 {
	newest := row.Liveness.Timestamp
	for _, c := range row.Cells {
		if c.Column != record.PlaceColumn {
			newest = max(newest, c.Timestamp)
		}
	}
	return newest
}
