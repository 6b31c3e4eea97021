package groupstore

import (
	"context"
	"errors"
	"time"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/coordinator/quorum"
	"github.com/dunlindb/dunlin/internal/consumers/group"
	"github.com/dunlindb/dunlin/schema"
)

// releaseTimeout limits each read and write of Release.
const releaseTimeout = 5 * time.Second

var errUnchanged = errors.New("groupstore: the group needs no change")

// TableID returns 0 if the cluster has no table of groups.
func (s *Store) TableID() uint32 {
	if t, _ := tableIn(s.Catalog.View()); t != nil {
		return t.ID
	}
	return 0
}

// Release is group.State.Release for all groups.
func (s *Store) Release(ctx context.Context, e group.Erasure) (all group.Release, err error) {
	if v := s.Catalog.View(); v != nil && v.TableNamed(schema.BuiltinKeyspace, TableName) != nil && s.TableID() == 0 {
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
