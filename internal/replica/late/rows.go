package late

import (
	"bytes"
	"context"
	"errors"
	"slices"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/storage"
)

// eachRow visits the events that some notes of one table name, with the note's index, until visit
// returns false. A row is without what a deletion hides. Streams may share a token, so a note can
// name several events.
func eachRow(ctx context.Context, e *storage.Engine, notes []note, visit func(i int, key []byte, row *record.Row) (more bool)) error {
	keys, owners, err := rowKeys(e, notes)
	if err != nil {
		return err
	}
	at := -1
	return e.Lookup(ctx, keys, 0, func(fragment []byte, shadow int64) bool {
		at++
		var row record.Row
		if len(fragment) == 0 || record.DecodeRow(fragment, &row) != nil || !keepSurvivor(&row, shadow) {
			return true
		}
		return visit(owners[at], keys[at], &row)
	})
}

// keepSurvivor is Row.Visible without a clock. An event that has expired keeps its expiry when it is
// written again, but yields to a restricted version that was appended after its expiry.
func keepSurvivor(row *record.Row, shadow int64) (exists bool) {
	if row.HasVersions() && row.LiveAt(shadow, record.Never) {
		return row.Visible(shadow, record.Never)
	}
	return row.Visible(shadow, 0)
}

func lastIngested(row *record.Row) hlc.Timestamp { return hlc.Timestamp(row.LastPlace(record.Never)) }

// winnerIngested is lastIngested for the write in the row's ordinary cells. At the ingest time of a write
// that has lost to it, tails may have got that other write.
func winnerIngested(row *record.Row) hlc.Timestamp {
	ofLoser := func(c record.Cell) bool { return c.Timestamp != row.Liveness.Timestamp }
	if !slices.ContainsFunc(row.Cells, ofLoser) {
		return lastIngested(row)
	}
	return lastIngested(&record.Row{Liveness: row.Liveness, Cells: slices.DeleteFunc(slices.Clone(row.Cells), ofLoser)})
}

// hasReceived reports whether a row shows the write with some timestamp, or one that replaces it, at an
// ingest time or a later one. A restricted version replaces no other write.
func hasReceived(row *record.Row, written int64, ingested hlc.Timestamp) bool {
	if shown := row.Liveness.Timestamp; shown < written || (shown > written && row.HasVersions()) {
		return false
	}
	return row.LastPlace(int64(ingested)) == int64(ingested) || winnerIngested(row) > ingested
}

// uncoveredBy returns the ingest time of the stored version that a row's deletion makes visible. At that
// time, tails may have got the deleted write.
func uncoveredBy(b *storage.Batch, key []byte, deletion record.Deletion) (ingested hlc.Timestamp, ok bool) {
	if deletion.IsZero() {
		return 0, false
	}
	// A damaged row comes back by a repair, which makes its own note.
	var before record.Row
	if stored, err := b.Get(key); err != nil || record.DecodeRow(stored, &before) != nil || !before.HasOtherContent() {
		return 0, false
	}
	after := before.Without(deletion.Timestamp)
	if !keepSurvivor(&before, record.NoShadow) || !keepSurvivor(&after, record.NoShadow) {
		return 0, false
	}
	return winnerIngested(&after), after.RestrictedAt() != before.RestrictedAt()
}

// rowKeys lists the keys that the notes may stand for, and the index of each one's note.
func rowKeys(e *storage.Engine, notes []note) (keys [][]byte, owners []int, err error) {
	cursor, err := e.Cursor(nil, []byte{0})
	if err != nil {
		return nil, nil, err
	}
	defer func() { err = errors.Join(err, cursor.Close()) }()
	var last []byte
	var streams [][]byte
	for i, n := range notes {
		prefix := record.AppendTokenPrefix(record.AppendWindowPrefix(nil, n.table, n.window), n.token)
		if !bytes.Equal(prefix, last) {
			last = prefix
			if streams, err = streamPrefixes(cursor, prefix); err != nil {
				return nil, nil, err
			}
		}
		for _, stream := range streams {
			keys, owners = append(keys, slices.Concat(stream, n.suffix)), append(owners, i)
		}
	}
	return keys, owners, nil
}

// streamPrefixes lists how the keys of each stream with a token's prefix begin.
func streamPrefixes(cursor *storage.Cursor, prefix []byte) (all [][]byte, err error) {
	cursor.SetBounds(prefix, record.After(bytes.Clone(prefix)))
	for from := prefix; cursor.Seek(from); {
		key := cursor.Key()
		k, err := record.ParseKey(key)
		if err != nil {
			return nil, err
		}
		stream := bytes.Clone(key[:len(key)-len(k.Suffix)])
		all = append(all, stream)
		from = record.After(bytes.Clone(stream))
	}
	return all, cursor.Err()
}
