// Package directory keeps a replica's index of names (package names) complete and small, and looks names up.
//
// Entries are written with the rows. Tidy finds those that rows of before lack, and removes those without rows.
package directory

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/replica/names"
	"github.com/dunlindb/dunlin/internal/replica/quarantine"
	"github.com/dunlindb/dunlin/storage"
)

// Env is what a Directory uses of its replica. Every field is needed.
type Env struct {
	Engine *storage.Engine
	Gaps   *quarantine.Set
	// Writers has one element for each committer, which belongs to that committer's goroutine.
	Writers []*names.Writer
	// Stage adds to a committer's batch, and waits until that is on disk.
	Stage func(ctx context.Context, committer int, run func(*storage.Batch)) error
	// TakesPacks reports whether the replica may store packs of a leaf now.
	TakesPacks func(record.Leaf) bool
	Logger     *slog.Logger
	Dropped    prometheus.Counter // entries without rows
}

// Directory is what is known of one replica's entries as a whole.
type Directory struct {
	env Env

	complete atomic.Bool                          // every partition with rows has its entries
	lost     atomic.Bool                          // a batch failed that may have had some
	stale    atomic.Bool                          // a listing has met some without rows
	damaged  atomic.Pointer[storage.CorruptError] // some entries cannot be read

	// verified says that no row was hidden from the search that set complete. A listing can do without
	// that, but a read must not skip a window for a missing entry.
	verified atomic.Bool

	receptions atomic.Int32 // that are open: their entries are written long before their rows

	// The rest belongs to Tidy.
	after []byte    // where the search for rows without entries goes on
	blind bool      // that search may have missed rows: see hidesRows
	at    []byte    // where the search for entries without rows goes on; nil: it is over
	next  time.Time // when that may begin again
}

// New makes a Directory that counts as incomplete until Load.
func New(env Env) *Directory { return &Directory{env: env} }

// Complete reports whether every partition with rows has its entries.
func (d *Directory) Complete() bool { return d.complete.Load() }

// NoteStale has Tidy look sooner for entries without rows.
func (d *Directory) NoteStale() { d.stale.Store(true) }

// AddReceptions counts the receptions of packs that open or close.
func (d *Directory) AddReceptions(n int32) { d.receptions.Add(n) }

// Lose has all entries written again: some were staged in a batch that failed.
func (d *Directory) Lose() {
	d.complete.Store(false)
	d.lost.Store(true)
}

// Unreadable takes note of an error of reading entries, and reports whether it is damage. The
// directory is made anew then: nothing is lost that rows do not tell.
func (d *Directory) Unreadable(err error) bool {
	var damage *storage.CorruptError
	if !errors.As(err, &damage) {
		return false
	}
	d.damaged.Store(damage)
	d.complete.Store(false)
	return true
}

// Load finds out whether the directory is complete. A new store has nothing to look for.
func (d *Directory) Load(ctx context.Context, newStore bool) error {
	cursor, err := d.env.Engine.Cursor([]byte(names.Complete), []byte(names.Complete+"\x00"))
	if err != nil {
		return err
	}
	found := cursor.Seek([]byte(names.Complete))
	if found {
		var value []byte
		value, err = cursor.Value()
		d.verified.Store(string(value) == names.Verified)
	}
	if err := errors.Join(err, cursor.Err(), cursor.Close()); err != nil {
		return err
	}
	d.complete.Store(found)
	d.next = time.Now().Add(tidyStale) // nobody knows when it was done last
	if found || !newStore {
		return nil
	}
	err = d.completeNames(ctx)
	if errors.As(err, new(*storage.DiskFullError)) {
		return nil // the node must start; the directory is completed in the background once there is room
	}
	return err
}

// Partition is the span of a partition's rows in a window, given what their keys begin with.
func Partition(prefix []byte) storage.Span {
	return storage.Span{Lower: prefix, Upper: append(slices.Clip(prefix), 0xff)}
}
