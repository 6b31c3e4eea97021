package undo

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/process/diskfault"
)

// Relieve ends the undo windows of tables that fill this node's disk; it is a job.
//
// Here one node's word does delete rows everywhere. It is limited to rows that a client has asked to
// delete and has not begun to merge, to a lasting shortage that those rows can cure, and to as many as writes need.
func (p *Policy) Relieve(ctx context.Context) (idle bool, err error) {
	now := time.Now()
	s, err := p.watchShortage(ctx, now)
	if err != nil || !s.isLasting(now) {
		return true, err
	}
	tables := expendable(p.env.Catalog.View())
	if len(tables) == 0 {
		return true, nil
	}
	kept := oldestFirst(tables)
	bytes, err := p.env.TableBytes(kept)
	if err != nil {
		return true, err
	}
	ids := s.cure(now, kept, bytes)
	if len(ids) == 0 {
		p.explainKeeping(s)
		return true, nil
	}
	_, err = p.env.Catalog.Define(ctx, schema.GiveUp(ids...))
	if errors.As(err, new(*schema.NotFoundError)) {
		return true, nil // another node was first, or an undrop or a merge
	}
	if err != nil {
		return true, fmt.Errorf("%w, and dropped tables could not give way: %w", diskfault.ErrFull, err)
	}
	p.shortage.Store(new(s.afterRelief(time.Now())))
	for _, t := range tables {
		if slices.Contains(ids, t.ID) {
			p.env.Logger.WarnContext(diskfault.Symptom(), "the disk is full: a dropped or truncated table gives way, and can no longer be undropped",
				"table", t.ClientName(), "id", t.ID, "bytes", bytes[t.ID])
		}
	}
	return true, nil
}

// watchShortage measures the disk. It does so also while no table is kept, since a DROP needs the history.
func (p *Policy) watchShortage(ctx context.Context, now time.Time) (shortage, error) {
	s := p.shortage.Load().next(now, p.env.FullVolume())
	var err error
	if s.dependsOnTransient(now) {
		s.transient, err = p.env.TransientBytes(ctx, false)
		s.measured = err == nil
	}
	p.shortage.Store(&s)
	return s, err
}

// explainKeeping says once why a lasting shortage has not ended the undo.
func (p *Policy) explainKeeping(s shortage) {
	if p.explained.Equal(s.since) {
		return
	}
	p.explained = s.since
	why := "they are too small to let writes resume"
	if s.reliefFailed() {
		why = "deleting others has freed too little; a snapshot of the volume may keep the space, or another program may take it"
	}
	p.env.Logger.WarnContext(diskfault.Symptom(), `the disk is full, but dropped and truncated tables are kept: add space, or use "dunlin table forget"`,
		"reason", why, "needed_bytes", s.needed())
}

// WouldGiveWay reports whether Relieve would give up one of some online tables at once, if they were
// dropped now. The tables that are kept already go first.
func (p *Policy) WouldGiveWay(tables []uint32) (bool, error) {
	s, now := p.shortage.Load(), time.Now()
	if len(tables) == 0 || !s.isLasting(now) {
		return false, nil
	}
	ids := oldestFirst(expendable(p.env.Catalog.View()))
	for _, id := range tables {
		if !slices.Contains(ids, id) {
			ids = append(ids, id)
		}
	}
	bytes, err := p.env.TableBytes(ids)
	if err != nil {
		return false, err
	}
	return slices.ContainsFunc(s.cure(now, ids, bytes), func(id uint32) bool { return slices.Contains(tables, id) }), nil
}

// oldestFirst returns the ids of tables that are listed the newest first.
func oldestFirst(tables []*schema.TableView) []uint32 {
	ids := tableIDs(tables)
	slices.Reverse(ids)
	return ids
}
