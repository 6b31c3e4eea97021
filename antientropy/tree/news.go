package tree

import (
	"bytes"
	"errors"

	"github.com/dunlindb/dunlin/record"
	"github.com/dunlindb/dunlin/storage"
)

// WithoutKnown returns those of a peer's entries that would change what is stored here, and how
// many it has looked up. Entries that cannot be parsed are kept, for the caller's checks to refuse.
// The error may be storage.ErrCorrupt.
func WithoutKnown(e *storage.Engine, rows []byte) (news []byte, read int, err error) {
	for len(rows) > 0 && err == nil {
		key, _, _, unreadable := record.NextEntry(rows)
		leaf, ok := record.LeafOf(key)
		if unreadable != nil || !ok {
			return append(news, rows...), read, nil
		}
		var n int
		news, rows, n, err = appendNews(news, e, leaf, rows)
		read += n
	}
	return news, read, err
}

// appendNews does so with the first entries, as far as they are of one leaf.
func appendNews(dst []byte, e *storage.Engine, leaf record.Leaf, rows []byte) (news, rest []byte, read int, err error) {
	cursor, err := e.Cursor(leaf.Bounds())
	if err != nil {
		return nil, nil, 0, err
	}
	for len(rows) > 0 && err == nil {
		key, fragment, next, unreadable := record.NextEntry(rows)
		if l, ok := record.LeafOf(key); unreadable != nil || !ok || l != leaf {
			break
		}
		var known bool
		if known, err = includes(cursor, leaf.Space, key, fragment); !known {
			dst = append(dst, rows[:len(rows)-len(next)]...)
		}
		rows = next
		read++
	}
	return dst, rows, read, errors.Join(err, cursor.Close())
}

// includes reports whether merging a fragment into the stored row would leave that as it is.
func includes(cursor *storage.Cursor, space record.Space, key, fragment []byte) (bool, error) {
	if !cursor.Seek(key) || !bytes.Equal(cursor.Key(), key) {
		return false, cursor.Err()
	}
	stored, err := cursor.Value()
	if err != nil || bytes.Equal(stored, fragment) {
		return err == nil, err
	}
	var merger record.Merger
	merger.Reset(space)
	merger.Add(stored)
	merger.Add(fragment)
	return bytes.Equal(merger.Finish(nil), stored), nil
}
