package replica

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/dunlindb/dunlin/record"
	"github.com/dunlindb/dunlin/replica/internal/index"
	"github.com/dunlindb/dunlin/replica/names"
	"github.com/dunlindb/dunlin/storage"
)

// directory is what is known of the entries of names as a whole. Entries are written with the
// rows; TidyNames finds those that rows of before lack, and removes those without rows.
type directory struct {
	complete atomic.Bool                          // every partition with rows has its entries
	lost     atomic.Bool                          // a batch failed that may have had some
	stale    atomic.Bool                          // a listing has met some without rows
	damaged  atomic.Pointer[storage.CorruptError] // some entries cannot be read

	// verified says that no row was hidden from the search that set complete. A listing can do without
	// that, but a read must not skip a window for a missing entry.
	verified atomic.Bool

	receptions atomic.Int32 // that are open: their entries are written long before their rows

	// The rest belongs to TidyNames.
	after []byte    // where the search for rows without entries goes on
	blind bool      // that search may have missed rows: see hidesRows
	at    []byte    // where the search for entries without rows goes on; nil: it is over
	next  time.Time // when that may begin again
}

// lose has all entries written again: some were staged in a batch that failed.
func (d *directory) lose() {
	d.complete.Store(false)
	d.lost.Store(true)
}

// unreadable takes note of an error of reading entries, and reports whether it is damage. The
// directory is made anew then: nothing is lost that rows do not tell.
func (d *directory) unreadable(err error) bool {
	var damage *storage.CorruptError
	if !errors.As(err, &damage) {
		return false
	}
	d.damaged.Store(damage)
	d.complete.Store(false)
	return true
}

// TidyNames does one piece of what keeps the directory right and small. idle: there is nothing
// left to do for now, or for as long as TidyPause says. Listings are refused until it has been through all rows once, in a
// store that was written without a directory.
func (r *Replica) TidyNames(ctx context.Context) (idle bool, err error) {
	d := &r.directory
	if damage := d.damaged.Load(); damage != nil {
		// The store says first that entries are missing: this node may end before they are back.
		if err := r.forgetNames(ctx); err != nil {
			return true, err
		}
		if err := r.cutNames(ctx, damage); err != nil {
			return true, err
		}
		d.damaged.Store(nil)
		d.lose()
		return false, nil
	}
	if d.lost.Swap(false) {
		if err := r.forgetNames(ctx); err != nil {
			d.lost.Store(true)
			return false, err
		}
	}
	if !d.complete.Load() {
		return false, r.findNames(ctx)
	}
	if !d.verified.Load() && !r.hidesRows() {
		return true, r.findNames(ctx) // with pauses, since listings and reads work meanwhile
	}
	if now := time.Now(); d.at == nil {
		if now.Before(d.next) && !(d.stale.Load() && now.After(d.next.Add(tidyStale-tidyEvery))) {
			return true, nil
		}
		d.stale.Store(false)
		d.at, _ = names.AllBounds()
		d.next = now.Add(tidyEvery)
	}
	return true, r.dropNames(ctx)
}

// TidyPause is how long TidyNames wants to be left alone; 0: until it is due.
func (r *Replica) TidyPause() time.Duration {
	if r.directory.at == nil && r.directory.after == nil {
		return 0
	}
	return tidyPause
}

const (
	// tidyEvery is how often all entries are looked at, tidyStale how often if some are known
	// to be without rows.
	tidyEvery, tidyStale = 24 * time.Hour, 10 * time.Minute

	tidyAtOnce = 1000 // entries in one step
	tidyPause  = 100 * time.Millisecond
)

// loadNames finds out whether the directory is complete. A new store has nothing to look for.
func (r *Replica) loadNames() error {
	cursor, err := r.engine.Cursor([]byte(names.Complete), []byte(names.Complete+"\x00"))
	if err != nil {
		return err
	}
	found := cursor.Seek([]byte(names.Complete))
	if found {
		var value []byte
		value, err = cursor.Value()
		r.directory.verified.Store(string(value) == names.Verified)
	}
	if err := errors.Join(err, cursor.Err(), cursor.Close()); err != nil {
		return err
	}
	r.directory.complete.Store(found)
	r.directory.next = time.Now().Add(tidyStale) // nobody knows when it was done last
	for c := range r.committers {
		if found || len(r.committers[c].marks.list) > 0 {
			return nil
		}
	}
	err = r.completeNames(r.ctx)
	if errors.As(err, new(*storage.DiskFullError)) {
		return nil // the node must start; the directory is completed in the background once there is room
	}
	return err
}

func (r *Replica) completeNames(ctx context.Context) error {
	d := &r.directory
	var value []byte
	if !d.blind {
		value = []byte(names.Verified)
	}
	if err := r.stage(ctx, 0, func(b *storage.Batch, _ *marks) { b.Set([]byte(names.Complete), value) }); err != nil {
		return err
	}
	d.verified.Store(!d.blind)
	d.complete.Store(true)
	return nil
}

// hidesRows reports whether rows may appear later without a write that gives them entries. Cursors
// skip damaged blocks, which may become readable again. A Reception has written the entries of its
// open piece already, and damage may have cost those entries since.
func (r *Replica) hidesRows() bool {
	return len(damageOf(r.quarantine.all())) > 0 || r.directory.receptions.Load() > 0
}

// cutNames removes entries that cannot be read.
func (r *Replica) cutNames(ctx context.Context, damage *storage.CorruptError) error {
	span, found, err := r.engine.DamageAround(damage.At)
	if err != nil || !found {
		return err
	}
	lower, upper := names.AllBounds()
	if span = span.Both(storage.Span{Lower: lower, Upper: upper}); span.Empty() {
		return nil
	}
	r.env.Logger.Warn("the index of stream names is damaged; rebuilding it", "error", damage)
	if err := r.engine.Quiesce(ctx, func() error { return r.engine.CutOwn(span) }); err != nil {
		return fmt.Errorf("replica: drop names that cannot be read: %w", err)
	}
	return nil
}

// forgetNames has all entries looked for again.
func (r *Replica) forgetNames(ctx context.Context) error {
	r.directory.complete.Store(false)
	r.directory.after = nil
	for c := range r.committers {
		err := r.stage(ctx, c, func(b *storage.Batch, _ *marks) {
			r.committers[c].names.ForgetAll()
			b.Delete([]byte(names.Complete))
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// findNames writes the entries of some partitions, in the order of their rows.
func (r *Replica) findNames(ctx context.Context) error {
	d := &r.directory
	if d.after == nil {
		d.after = record.AppendSpacePrefix(nil, 1, record.SpaceHeads)
		d.blind = false
	}
	gaps := r.quarantine.reads.Load()
	d.blind = d.blind || r.hidesRows()
	cursor, err := r.engine.Cursor(d.after, nil)
	if err != nil {
		return err
	}
	found, n := make([][][]byte, len(r.committers)), 0
	at := d.after
	ok := cursor.Seek(at)
	for ; ok && n < tidyAtOnce; ok = cursor.Seek(at) {
		k, err := record.ParseKey(cursor.Key())
		switch {
		case index.IsKey(cursor.Key()):
			table, _ := record.KeyTable(cursor.Key())
			at = record.AppendSpacePrefix(nil, table+1, 0)
		case err != nil:
			at = append(append([]byte{}, cursor.Key()...), 0)
		case k.Space != record.SpaceWindows:
			at = record.AppendSpacePrefix(nil, k.Table, k.Space+1)
		default:
			e := names.Entry{Table: k.Table, Name: k.Partition, Window: k.Window}
			c := r.engine.CommitterOf(k.Token.Range())
			found[c] = append(found[c], e.Append(nil))
			at = beyondPartition(cursor.Key(), k.Suffix)
			n++
		}
	}
	if err := errors.Join(cursor.Err(), cursor.Close()); err != nil {
		k, _ := record.ParseKey(at) // about where it is
		r.Quarantine(k.Token.Range(), err)
		return fmt.Errorf("replica: look for names: %w", err)
	}
	d.blind = d.blind || r.hidesRows() || r.quarantine.reads.Load() != gaps
	for c, keys := range found {
		err := r.stage(ctx, c, func(b *storage.Batch, _ *marks) {
			for _, key := range keys {
				b.Set(key, nil)
			}
		})
		if err != nil {
			return err
		}
	}
	if d.after = at; ok {
		return nil
	}
	d.after = nil
	return r.completeNames(ctx)
}

// beyondPartition is after all keys of a row's partition in its window.
func beyondPartition(row, suffix []byte) []byte {
	return append(append([]byte{}, row[:len(row)-len(suffix)]...), 0xff)
}

// dropNames looks at some entries, and removes those without rows.
func (r *Replica) dropNames(ctx context.Context) error {
	d := &r.directory
	_, upper := names.AllBounds()
	cursor, err := r.engine.Cursor(d.at, upper)
	if err != nil {
		return err
	}
	stale, n := make([][]names.Entry, len(r.committers)), 0
	ok := cursor.Seek(d.at)
	for ; ok && n < tidyAtOnce && err == nil; ok = cursor.Next() {
		var e names.Entry
		if err = e.Parse(cursor.Key()); err == nil {
			var rows bool
			if rows, err = r.hasRows(&e); !rows && err == nil {
				c := r.engine.CommitterOf(e.Token().Range())
				stale[c] = append(stale[c], e)
			}
		}
		n++
	}
	next := []byte(nil)
	if ok {
		next = append(next, cursor.Key()...)
	}
	if err = errors.Join(err, cursor.Err(), cursor.Close()); err != nil {
		d.unreadable(err)
		return fmt.Errorf("replica: look for names without rows: %w", err)
	}
	for c, entries := range stale {
		if len(entries) == 0 {
			continue
		}
		if err := r.engine.Rewrite(ctx, c, func(b *storage.Batch) error { return r.dropStale(b, c, entries) }); err != nil {
			return fmt.Errorf("replica: drop names without rows: %w", err)
		}
	}
	d.at = next
	return nil
}

// dropStale removes entries that are still without rows, on the committer that writes these.
func (r *Replica) dropStale(b *storage.Batch, c int, entries []names.Entry) error {
	for i := range entries {
		if r.mayPrecedePacks(&entries[i]) {
			continue
		}
		rows, err := r.hasRows(&entries[i])
		if err != nil {
			return err
		}
		if !rows {
			r.committers[c].names.Forget(entries[i].Rows())
			b.Delete(entries[i].Append(nil))
			r.metrics.staleEntries.Inc()
		}
	}
	return nil
}

// hasRows reports whether anything is stored of a partition in a window, visible or not. What
// cannot be read counts, and what was lost here and is about to come back.
func (r *Replica) hasRows(e *names.Entry) (bool, error) {
	lower := e.Rows()
	upper := beyondPartition(lower, nil)
	gaps := r.quarantine.reads.Load()
	if _, met := gaps.Clip(storage.Span{Lower: lower, Upper: upper}, false); met {
		return true, nil
	}
	cursor, err := r.engine.Cursor(lower, upper)
	if err != nil {
		return false, err
	}
	found := cursor.Seek(lower)
	unread := errors.Join(cursor.Err(), cursor.Close())
	masked := r.quarantine.reads.Load() != gaps // the cursor may have skipped the rows of a new gap
	return found || unread != nil || masked, nil
}
