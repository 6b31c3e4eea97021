package undo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/model/schema"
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
