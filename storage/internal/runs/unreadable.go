package runs

import (
	"bytes"
	"cmp"
	"context"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/dunlindb/dunlin/internal/model/record"
)

// ReadThrough reads a file from a key on; nil is its beginning. If a read fails, ReadThrough also returns
// the physical key after the last one that it could read.
func (d Directory) ReadThrough(ctx context.Context, info *pebble.SSTableInfo, from []byte) (failedAt []byte, err error) {
	span := boundsOf(info)
	span = span.intersect(PhysicalSpan{Lower: from, Upper: span.Upper})
	if span.empty() {
		return nil, nil
	}
	file, err := d.open(info)
	if err != nil {
		return span.Lower, err
	}
	defer file.Close() // it was only read
	var ranges levelReader
	if err := ranges.readDeletions(file, span); err != nil {
		return span.Lower, err
	}
	failedAt = bytes.Clone(span.Lower)
	err = walkFile(file, span, false, func(e entry) bool {
		failedAt = append(append(failedAt[:0], e.key...), 0)
		return ctx.Err() == nil
	})
	return failedAt, cmp.Or(err, ctx.Err())
}

// NoteUnreadable hears that a file cannot be read from a physical key on. If a read of rows fails there
// too, it returns the logical key and the error of that read, so that the caller can have the rows
// repaired. A run whose derived keys lie there is copied, as by NoteDamagedFile.
func (s *Store) NoteUnreadable(key []byte) (logical []byte, err error) {
	if string(key) == barrierKey {
		return nil, s.RemoveBarrier()
	}
	s.NoteDamagedFile(key)
	// A file may begin with the node's own keys, or with the deletion of a whole source.
	rows := Span{Lower: record.AppendSpacePrefix(nil, 1, record.SpaceHeads), Upper: Ordinary().Upper}
	rows = rows.intersect(Span{Lower: Logical(key), Upper: rows.Upper})
	if rows.empty() {
		return nil, nil
	}
	span := rows.ordinary()
	if src := s.sourceOf(PhysicalSpan{Lower: key}); src != nil {
		span = src.span(rows)
	}
	_, err = firstKey(s.db, span)
	return slices.Clone(rows.Lower), err
}

// RemoveBarrier removes the files of the Barrier's key without reading them, and has the next write
// restore the key. No read of rows meets such a file, but each compaction that needs it would fail.
func (s *Store) RemoveBarrier() error {
	span := PhysicalSpan(keySpan([]byte(barrierKey)))
	levels, err := s.filesIn(span)
	if err != nil {
		return err
	}
	hasOtherKeys := func(f pebble.SSTableInfo) bool {
		return string(f.Smallest.UserKey) != barrierKey || string(f.Largest.UserKey) != barrierKey
	}
	if slices.ContainsFunc(slices.Concat(levels...), hasOtherKeys) {
		return nil
	}
	s.env.Barrier.missing.Store(true)
	return s.db.Excise(context.Background(), pebble.KeyRange{Start: span.Lower, End: span.Upper})
}
