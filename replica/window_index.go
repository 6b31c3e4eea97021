package replica

import (
	"errors"
	"slices"

	"github.com/dunlindb/dunlin/replica/names"
)

// windowIndex lets reads skip windows by the index of names.
type windowIndex struct{ r *Replica }

// WindowsOf implements storage.WindowIndex. A fault of the index fails no read: the read then visits
// every window.
func (x windowIndex) WindowsOf(table uint32, partition []byte, first, last uint32) (windows []uint32, ok bool) {
	if !x.trusted() {
		return nil, false
	}
	newest := names.Entry{Table: table, Name: partition, Window: last}
	oldest := names.Entry{Table: table, Name: partition, Window: first}
	lower, upper := newest.Append(nil), append(oldest.Append(nil), 0)
	cursor, err := x.r.engine.Cursor(lower, upper)
	if err != nil {
		return nil, false
	}
	var entry names.Entry
	for found := cursor.Seek(lower); found && err == nil; found = cursor.Next() {
		err = entry.Parse(cursor.Key())
		windows = append(windows, entry.Window)
	}
	if err := errors.Join(err, cursor.Err(), cursor.Close()); err != nil {
		x.r.directory.unreadable(err)
		return nil, false
	}
	slices.Reverse(windows)
	return windows, x.trusted() // damaged entries may have been cut away since the first check
}

// trusted reports whether every row has its entry. A batch that fails during a rebuild leaves lost
// set, although that rebuild sets complete.
func (x windowIndex) trusted() bool {
	d := &x.r.directory
	return d.complete.Load() && d.verified.Load() && !d.lost.Load()
}
