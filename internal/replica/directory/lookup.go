package directory

import (
	"bytes"
	"errors"
	"slices"

	"github.com/dunlindb/dunlin/internal/replica/names"
	"github.com/dunlindb/dunlin/storage"
)

var errIncomplete = errors.New("the index of stream names is being built")

// Visit shows the entries of the names that have a prefix and follow after, until visit returns false.
// A name comes once for each window that may have rows of it, the newest first, and is valid during the call.
func (d *Directory) Visit(table uint32, prefix, after []byte, visit func(name []byte, window uint32) bool) error {
	if !d.complete.Load() {
		return errIncomplete
	}
	lower, upper := names.Bounds(table, prefix, after)
	if bytes.Compare(lower, upper) >= 0 {
		return nil
	}
	cursor, err := d.env.Engine.Cursor(lower, upper)
	if err != nil {
		return err
	}
	var e names.Entry
	for ok := cursor.Seek(lower); ok; ok = cursor.Next() {
		if err = e.Parse(cursor.Key()); err != nil || !visit(e.Name, e.Window) {
			break
		}
	}
	damage := errors.Join(cursor.Err(), cursor.Close())
	d.Unreadable(damage)
	if err == nil && !d.complete.Load() {
		err = errIncomplete
	}
	return errors.Join(err, damage)
}

// Names returns the first names that Visit shows.
func (d *Directory) Names(table uint32, prefix, after []byte, most int) (found [][]byte, err error) {
	err = d.Visit(table, prefix, after, func(name []byte, _ uint32) bool {
		if len(found) == 0 || !bytes.Equal(name, found[len(found)-1]) {
			found = append(found, bytes.Clone(name))
		}
		return len(found) < most
	})
	return found, err
}

// WindowsOf implements storage.WindowIndex. A fault of the index fails no read: the read then visits
// every window.
func (d *Directory) WindowsOf(table uint32, partition []byte, first, last uint32) (windows []uint32, ok bool) {
	if !d.Trusted() {
		return nil, false
	}
	newest := names.Entry{Table: table, Name: partition, Window: last}
	oldest := names.Entry{Table: table, Name: partition, Window: first}
	lower, upper := newest.Append(nil), append(oldest.Append(nil), 0)
	cursor, err := d.env.Engine.Cursor(lower, upper)
	if err != nil {
		return nil, false
	}
	if windows, err = listedWindows(cursor, lower); err != nil {
		d.Unreadable(err)
		return nil, false
	}
	slices.Reverse(windows)
	return windows, d.Trusted() // damaged entries may have been cut away since the first check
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

// Trusted reports whether every row has its entry. A batch that fails during a rebuild leaves lost
// set, although that rebuild sets complete.
func (d *Directory) Trusted() bool {
	return d.complete.Load() && d.verified.Load() && !d.lost.Load()
}
