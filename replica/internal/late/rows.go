package late

import (
	"bytes"
	"context"
	"errors"
	"slices"

	"github.com/dunlindb/dunlin/hlc"
	"github.com/dunlindb/dunlin/record"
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
		// No clock decides here: an event that has expired keeps its expiry when it is written again.
		if len(fragment) == 0 || record.DecodeRow(fragment, &row) != nil || !row.Visible(shadow, 0) {
			return true
		}
		return visit(owners[at], keys[at], &row)
	})
}

func lastIngested(row *record.Row) hlc.Timestamp { return hlc.Timestamp(row.LastPlace(record.Never)) }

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
