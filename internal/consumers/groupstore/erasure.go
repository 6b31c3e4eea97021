package groupstore

import (
	"context"
	"errors"
	"time"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/internal/consumers/group"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/quorum"
)

// releaseTimeout limits each read and write of Release.
const releaseTimeout = 5 * time.Second

var errUnchanged = errors.New("groupstore: the group needs no change")

// TableIDs lists the table of groups, and its copies that are kept for undo.
func (s *Store) TableIDs() (ids []uint32) {
	v := s.Catalog.View()
	if t, _ := tableIn(v); t != nil {
		ids = append(ids, t.ID)
	}
	for _, t := range tablesForUndo(v) {
		ids = append(ids, t.ID)
	}
	return ids
}

func tablesForUndo(v *schema.View) (found []*table) {
	if v == nil {
		return nil
	}
	for _, t := range v.Tables() {
		if !t.Undoable() || t.ClientKeyspace() != schema.BuiltinKeyspace || t.Name != TableName {
			continue
		}
		if groups, err := asGroups(v, t); err == nil {
			found = append(found, groups)
		}
	}
	return found
}

// StalledForUndo returns a copy for undo with a stall that may quote deleted events, or nil. Release does not
// change such a copy.
func (s *Store) StalledForUndo(ctx context.Context, e group.Erasure) (found *schema.TableView, err error) {
	for _, t := range tablesForUndo(s.Catalog.View()) {
		err = s.scan(ctx, t, coordinator.ReadOptions{Level: quorum.All, Timeout: releaseTimeout}, func(row *Row) {
			if row.Unreadable == nil && row.State.MayQuote(e) {
				found = t.TableView
			}
		})
		if found != nil || err != nil {
			break
		}
	}
	return found, err
}

// Release is group.State.Release for all groups.
func (s *Store) Release(ctx context.Context, e group.Erasure) (all group.Release, err error) {
	v := s.Catalog.View()
	if t, _ := tableIn(v); t == nil && v != nil && v.TableNamed(schema.BuiltinKeyspace, TableName) != nil {
		return all, nil // a user's table has the name, so there are no groups
	}
	t, err := s.table(ctx)
	if t == nil {
		return all, err
	}
	var due []string
	err = s.scan(ctx, t, coordinator.ReadOptions{Level: quorum.Quorum, Timeout: releaseTimeout}, func(row *Row) {
		if row.Unreadable != nil {
			return
		}
		found := row.State.Release(e, group.Stamp{Now: s.Now()}) // on a copy that is not stored
		all.Waits = all.Waits || found.Waits
		if found.Changed {
			due = append(due, row.Name)
		}
	})
	for i := 0; i < len(due) && err == nil; i++ {
		all.Changed = true // a write that fails may still take effect
		_, err = s.update(ctx, due[i], releaseTimeout, func(row *Row, at group.Stamp) (*group.State, any, error) {
			if row == nil || row.Unreadable != nil {
				return nil, nil, errUnchanged
			}
			found := row.State.Release(e, at)
			all.Waits = all.Waits || found.Waits
			if !found.Changed {
				return nil, nil, errUnchanged
			}
			return row.State, nil, nil
		})
		if errors.Is(err, errUnchanged) {
			err = nil
		}
	}
	return all, err
}
