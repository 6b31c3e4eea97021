package directory

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/replica/index"
	"github.com/dunlindb/dunlin/internal/replica/names"
	"github.com/dunlindb/dunlin/storage"
)

// Tidy does one piece of what keeps the directory right and small. idle: the next can wait for Pause.
func (d *Directory) Tidy(ctx context.Context) (idle bool, err error) {
	if damage := d.damaged.Load(); damage != nil {
		// The store says first that entries are missing: this node may end before they are back.
		if err := d.Forget(ctx); err != nil {
			return true, err
		}
		if err := d.cutNames(ctx, damage); err != nil {
			return true, err
		}
		d.damaged.Store(nil)
		d.Lose()
		return false, nil
	}
	if d.lost.Swap(false) {
		if err := d.Forget(ctx); err != nil {
			d.lost.Store(true)
			return false, err
		}
	}
	if !d.complete.Load() {
		return false, d.findNames(ctx)
	}
	if !d.verified.Load() && !d.hidesRows() {
		return true, d.findNames(ctx) // with pauses, since listings and reads work meanwhile
	}
	if now := time.Now(); d.at == nil {
		if now.Before(d.next) && !(d.stale.Load() && now.After(d.next.Add(tidyStale-tidyEvery))) {
			return true, nil
		}
		d.stale.Store(false)
		d.at, _ = names.AllBounds()
		d.next = now.Add(tidyEvery)
	}
	return true, d.dropNames(ctx)
}

// Pause is how long Tidy wants to be left alone; 0: until it is due.
func (d *Directory) Pause() time.Duration {
	if d.at == nil && d.after == nil {
		return 0
	}
	return tidyPause
}

// Hurry makes the next look at all entries due at once. Tests call it, between two calls of Tidy.
func (d *Directory) Hurry() { d.next = time.Time{} }

const (
	// tidyEvery is how often all entries are looked at, tidyStale how often if some are known
	// to be without rows.
	tidyEvery, tidyStale = 24 * time.Hour, 10 * time.Minute

	tidyAtOnce = 1000 // entries in one step
	tidyPause  = 100 * time.Millisecond
)

func (d *Directory) completeNames(ctx context.Context) error {
	var value []byte
	if !d.blind {
		value = []byte(names.Verified)
	}
	if err := d.env.Stage(ctx, 0, func(b *storage.Batch) { b.Set([]byte(names.Complete), value) }); err != nil {
		return err
	}
	d.verified.Store(!d.blind)
	d.complete.Store(true)
	return nil
}

// hidesRows reports whether rows may appear later without a write that gives them entries. Cursors
// skip damaged blocks, which may become readable again. A Reception has written the entries of its
// open piece already, and damage may have cost those entries since.
func (d *Directory) hidesRows() bool {
	return d.env.Gaps.Masks() || d.receptions.Load() > 0
}

// cutNames removes entries that cannot be read.
func (d *Directory) cutNames(ctx context.Context, damage *storage.CorruptError) error {
	span, found, err := d.env.Engine.DamageAround(damage.At)
	if err != nil || !found {
		return err
	}
	lower, upper := names.AllBounds()
	if span = span.Both(storage.Span{Lower: lower, Upper: upper}); span.Empty() {
		return nil
	}
	d.env.Logger.Warn("the index of stream names is damaged; rebuilding it", "error", damage)
	if err := d.env.Engine.Quiesce(ctx, func() error { return d.env.Engine.CutOwn(span) }); err != nil {
		return fmt.Errorf("replica: drop names that cannot be read: %w", err)
	}
	return nil
}

// Forget has all entries looked for again. It must not run beside Tidy.
func (d *Directory) Forget(ctx context.Context) error {
	d.complete.Store(false)
	d.after = nil
	for c := range d.env.Writers {
		err := d.env.Stage(ctx, c, func(b *storage.Batch) {
			d.env.Writers[c].ForgetAll()
			b.Delete([]byte(names.Complete))
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// findNames writes the entries of some partitions, in the order of their rows.
func (d *Directory) findNames(ctx context.Context) error {
	if d.after == nil {
		d.after = record.AppendSpacePrefix(nil, 1, record.SpaceHeads)
		d.blind = false
	}
	gaps := d.env.Gaps.Reads()
	d.blind = d.blind || d.hidesRows()
	cursor, err := d.env.Engine.Cursor(d.after, nil)
	if err != nil {
		return err
	}
	found, n := make([][][]byte, len(d.env.Writers)), 0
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
			c := d.env.Engine.CommitterOf(k.Token.Range())
			found[c] = append(found[c], e.Append(nil))
			at = Partition(cursor.Key()[:len(cursor.Key())-len(k.Suffix)]).Upper
			n++
		}
	}
	if err := errors.Join(cursor.Err(), cursor.Close()); err != nil {
		k, _ := record.ParseKey(at) // about where it is
		d.env.Gaps.Note(k.Token.Range(), err)
		return fmt.Errorf("replica: look for names: %w", err)
	}
	d.blind = d.blind || d.hidesRows() || d.env.Gaps.Reads() != gaps
	for c, keys := range found {
		err := d.env.Stage(ctx, c, func(b *storage.Batch) {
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
	return d.completeNames(ctx)
}

// dropNames looks at some entries, and removes those without rows.
func (d *Directory) dropNames(ctx context.Context) error {
	_, upper := names.AllBounds()
	cursor, err := d.env.Engine.Cursor(d.at, upper)
	if err != nil {
		return err
	}
	stale, n := make([][]names.Entry, len(d.env.Writers)), 0
	ok := cursor.Seek(d.at)
	for ; ok && n < tidyAtOnce && err == nil; ok = cursor.Next() {
		var e names.Entry
		if err = e.Parse(cursor.Key()); err == nil {
			var rows bool
			if rows, err = d.hasRows(&e); !rows && err == nil {
				c := d.env.Engine.CommitterOf(e.Token().Range())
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
		d.Unreadable(err)
		return fmt.Errorf("replica: look for names without rows: %w", err)
	}
	for c, entries := range stale {
		if len(entries) == 0 {
			continue
		}
		if err := d.env.Engine.Rewrite(ctx, c, func(b *storage.Batch) error { return d.dropStale(b, c, entries) }); err != nil {
			return fmt.Errorf("replica: drop names without rows: %w", err)
		}
	}
	d.at = next
	return nil
}

// dropStale removes entries that are still without rows, on the committer that writes these.
func (d *Directory) dropStale(b *storage.Batch, c int, entries []names.Entry) error {
	for i := range entries {
		if d.mayPrecedePacks(&entries[i]) {
			continue
		}
		rows, err := d.hasRows(&entries[i])
		if err != nil {
			return err
		}
		if !rows {
			d.env.Writers[c].Forget(entries[i].Rows())
			b.Delete(entries[i].Append(nil))
			d.env.Dropped.Inc()
		}
	}
	return nil
}

// hasRows reports whether anything is stored of a partition in a window, visible or not. What
// cannot be read counts, and what was lost here and is about to come back.
func (d *Directory) hasRows(e *names.Entry) (bool, error) {
	rows := Partition(e.Rows())
	gaps := d.env.Gaps.Reads()
	if _, met := gaps.Clip(rows, false); met {
		return true, nil
	}
	cursor, err := d.env.Engine.Cursor(rows.Lower, rows.Upper)
	if err != nil {
		return false, err
	}
	found := cursor.Seek(rows.Lower)
	unread := errors.Join(cursor.Err(), cursor.Close())
	masked := d.env.Gaps.Reads() != gaps // the cursor may have skipped the rows of a new gap
	return found || unread != nil || masked, nil
}

// Drop removes the entries of a name that is not used again, on its committer.
func (d *Directory) Drop(ctx context.Context, s storage.Span, c int) error {
	cursor, err := d.env.Engine.Cursor(s.Lower, s.Upper)
	if err != nil {
		return err
	}
	var entries []names.Entry
	for ok := cursor.Seek(s.Lower); ok && err == nil; ok = cursor.Next() {
		var e names.Entry
		if err = e.Parse(cursor.Key()); err == nil {
			entries = append(entries, e)
		}
	}
	if err = errors.Join(err, cursor.Err(), cursor.Close()); err != nil || len(entries) == 0 {
		return err
	}
	return d.env.Engine.Rewrite(ctx, c, func(b *storage.Batch) error { return d.dropStale(b, c, entries) })
}

// mayPrecedePacks reports whether an entry without rows may get them by an open piece. Every other
// entry must stay removable: an erasure waits only for the tables whose ranges this node gains.
func (d *Directory) mayPrecedePacks(e *names.Entry) bool {
	leaf := record.Leaf{Table: e.Table, Space: record.SpaceWindows, Window: e.Window, Range: e.Token().Range()}
	return d.receptions.Load() > 0 && d.env.TakesPacks(leaf)
}
