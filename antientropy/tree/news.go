package tree

import (
	"bytes"
	"errors"
	"slices"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/storage"
)

// WithoutKnown returns those of a peer's entries that would change what is stored here, and how
// many it has looked up. Entries that cannot be parsed are kept, for the caller's checks to refuse.
// outdated sees the others that differ from what is stored. The error may be storage.ErrCorrupt.
func WithoutKnown(e *storage.Engine, rows []byte, outdated func(key, fragment []byte)) (news []byte, read int, err error) {
	for len(rows) > 0 && err == nil {
		key, _, _, unreadable := record.NextEntry(rows)
		leaf, ok := record.LeafOf(key)
		if unreadable != nil || !ok {
			return append(news, rows...), read, nil
		}
		var n int
		news, rows, n, err = appendNews(news, e, leaf, rows, outdated)
		read += n
	}
	return news, read, err
}

// appendNews does so with the first entries, as far as they are of one leaf.
func appendNews(dst []byte, e *storage.Engine, leaf record.Leaf, rows []byte, outdated func(key, fragment []byte)) (news, rest []byte, read int, err error) {
	cursor, err := e.Cursor(leaf.Bounds())
	if err != nil {
		return nil, nil, 0, err
	}
	keys := finder{cursor: cursor}
	for len(rows) > 0 && err == nil {
		key, fragment, next, unreadable := record.NextEntry(rows)
		if l, ok := record.LeafOf(key); unreadable != nil || !ok || l != leaf {
			break
		}
		var known, same bool
		if keys.find(key) {
			known, same, err = includes(cursor, leaf.Space, fragment)
		} else {
			err = cursor.Err()
		}
		if !known {
			dst = append(dst, rows[:len(rows)-len(next)]...)
		} else if !same {
			outdated(key, fragment)
		}
		rows = next
		read++
	}
	return dst, rows, read, errors.Join(err, cursor.Close())
}

// includes reports whether merging a fragment into the row at the cursor would leave that row as it is,
// and whether the two are the same.
func includes(cursor *storage.Cursor, space record.Space, fragment []byte) (known, same bool, err error) {
	stored, err := cursor.Value()
	if err != nil || bytes.Equal(stored, fragment) {
		return err == nil, err == nil, err
	}
	var merger record.Merger
	merger.Reset(space)
	merger.Add(stored)
	merger.Add(fragment)
	return bytes.Equal(merger.Finish(nil), stored), false, nil
}

// WithoutShadowed returns a peer's entries without the rows that a partition or range tombstone here
// shadows entirely. Tombstones up to the GC horizon do not count: the peer may have dropped them.
// An entry stays if it or its partition header cannot be read.
func WithoutShadowed(e *storage.Engine, rows []byte, horizon int64) (visible []byte) {
	var headKey, wanted []byte
	var head record.Head
	var row record.Row
	for len(rows) > 0 {
		key, fragment, next, err := record.NextEntry(rows)
		if err != nil {
			return append(visible, rows...)
		}
		shadow := int64(record.NoShadow)
		if k, err := record.ParseKey(key); err == nil && (k.Space == record.SpaceRows || k.Space == record.SpaceWindows) {
			wanted = record.AppendHeadOf(wanted[:0], k.Table, record.PartitionOf(key, k.Suffix))
			if !bytes.Equal(wanted, headKey) {
				headKey, wanted = wanted, headKey
				head = tombstonesAfter(e, headKey, horizon)
			}
			shadow = head.ShadowAt(k.Suffix)
		}
		if shadow == record.NoShadow || record.DecodeRow(fragment, &row) != nil || !row.HiddenBy(shadow) {
			visible = append(visible, rows[:len(rows)-len(next)]...)
		}
		rows = next
	}
	return visible
}

// tombstonesAfter returns a stored partition header without the tombstones up to a horizon.
func tombstonesAfter(e *storage.Engine, key []byte, horizon int64) (head record.Head) {
	stored, err := e.Get(key)
	if err != nil || len(stored) == 0 || record.DecodeHead(stored, &head) != nil {
		return record.Head{}
	}
	if head.Deletion.Seconds <= horizon {
		head.Deletion = record.Deletion{}
	}
	head.Ranges = slices.DeleteFunc(head.Ranges, func(r record.RangeTombstone) bool { return r.Deletion.Seconds <= horizon })
	return head
}
