package undo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/catalog/document"
	"github.com/dunlindb/dunlin/internal/diagnose/diskfault"
	"github.com/dunlindb/dunlin/schema"
)

// window identifies one undo window. A table that is undropped and dropped again has a new one.
type window struct {
	table uint32
	since int64
}

// hasEnded reports whether two clocks say that an undo window is over, so that one wrong clock
// deletes no table. The two are this node's and a peer's, which passed stands for. Or they are this
// node's wall clock and its monotonic clock, by which it has watched the window: a single node has no peer.
func hasEnded(o *schema.Offline, now, passed time.Time, watched time.Duration) bool {
	if !o.Until.After(passed) {
		return true
	}
	return !o.Until.After(now) && watched >= o.Until.Sub(o.Since)
}

// Expire proposes to delete the tables whose undo windows have ended; it is a job. The clocks of
// most voters must then agree too.
func (p *Policy) Expire(ctx context.Context) (idle bool, err error) {
	if err := p.resume(ctx); err != nil {
		return true, err
	}
	var due []uint32
	var latest time.Time
	seen := map[window]time.Time{}
	for _, t := range expendable(p.env.Catalog.View()) {
		w := window{t.ID, t.Offline.Since.Unix()}
		seen[w] = cmp.Or(p.seen[w], time.Now())
		if hasEnded(t.Offline, p.env.Now(), p.env.Passed(), time.Since(seen[w])) {
			due = append(due, t.ID)
			latest = slices.MaxFunc([]time.Time{latest, t.Offline.Until}, time.Time.Compare)
		}
	}
	p.seen = seen
	if len(due) == 0 {
		return true, nil
	}
	err = p.env.Catalog.Expire(ctx, due, latest)
	if errors.As(err, new(*document.ClockError)) && time.Since(latest) < p.env.MaxSkew {
		return true, nil // the others' clocks are a little behind
	}
	return true, err
}

// resume begins the undo windows again that a recovery or a node restore has suspended.
func (p *Policy) resume(ctx context.Context) error {
	suspended := func(t *schema.TableView) bool { return t.UndoSuspended() }
	if !slices.ContainsFunc(offline(p.env.Catalog.View()), suspended) {
		return nil
	}
	// Until a node has reached a majority, its median is its own clock, which may be slow.
	err := p.env.Catalog.Refresh(ctx)
	if err == nil {
		_, err = p.env.Catalog.Define(ctx, p.undoFor(p.env.Window).Resume())
	}
	if err != nil {
		return fmt.Errorf("begin the undo windows again, after a recovery or a node restore: %w", err)
	}
	return nil
}

// Relieve ends the undo windows of tables that fill this node's disk; it is a job.
//
// Here one node's word does delete rows everywhere. It is limited to rows that a client has
// asked to delete and has not begun to merge, to tables that take room on this disk, and to as many as writes need.
func (p *Policy) Relieve(ctx context.Context) (idle bool, err error) {
	tables := expendable(p.env.Catalog.View())
	if len(tables) == 0 || time.Since(p.relieved) < reclaimPause {
		return true, nil
	}
	shortfall := p.env.Shortfall()
	if shortfall == 0 {
		return true, nil
	}
	ids := tableIDs(tables)
	slices.Reverse(ids)
	disk, err := p.env.Disk(ids)
	if err != nil {
		return true, err
	}
	ids = toFree(ids, disk.Bytes, shortfall)
	if len(ids) == 0 {
		return true, nil
	}
	_, err = p.env.Catalog.Define(ctx, schema.GiveUp(ids...))
	if errors.As(err, new(*schema.NotFoundError)) {
		return true, nil // another node was first, or an undrop or a merge
	}
	if err != nil {
		return true, fmt.Errorf("%w, and dropped tables could not give way: %w", diskfault.ErrFull, err)
	}
	p.relieved = time.Now()
	for _, t := range tables {
		if slices.Contains(ids, t.ID) {
			p.env.Logger.WarnContext(diskfault.Symptom(), "the disk is full: a dropped or truncated table gives way, and can no longer be undropped",
				"table", t.ClientName(), "id", t.ID, "bytes", disk.Bytes[t.ID])
		}
	}
	return true, nil
}

// toFree chooses tables that free enough bytes together, or all that free any. It prefers those
// that come first, and spares each that the others make up for.
func toFree(ids []uint32, bytes map[uint32]uint64, enough uint64) (chosen []uint32) {
	var sum uint64
	for _, id := range ids {
		sum += bytes[id]
	}
	for _, id := range slices.Backward(ids) {
		if bytes[id] == 0 || sum-bytes[id] >= enough {
			sum -= bytes[id]
			continue
		}
		chosen = append(chosen, id)
	}
	return chosen
}
