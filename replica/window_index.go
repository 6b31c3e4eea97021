package replica

import (
	"errors"
	"slices"

	"github.com/dunlindb/dunlin/replica/names"
	"github.com/dunlindb/dunlin/storage"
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
	if windows, err = listedWindows(cursor, lower); err != nil {
		x.r.directory.unreadable(err)
		return nil, false
	}
	slices.Reverse(windows)
	return windows, x.trusted() // damaged entries may have been cut away since the first check
}

// listedWindows returns the windows of the entries from a key on, and closes the cursor.
func listedWindows(cursor *storage.Cursor, lower []byte) (windows []uint32, err error) {
	defer func() { err = errors.Join(err, cursor.Err(), cursor.Close()) }()
	var entry names.Entry
	for found := cursor.Seek(lower); found && err == nil; found = cursor.Next() {
		err = entry.Parse(cursor.Key())
		windows = append(windows, entry.Window)
	}
	return windows, err
}

// trusted reports whether every row has its entry. A batch that fails during a rebuild leaves lost
// set, although that rebuild sets complete.
func (x windowIndex) trusted() bool {
	d := &x.r.directory
	return d.complete.Load() && d.verified.Load() && !d.lost.Load()
}
