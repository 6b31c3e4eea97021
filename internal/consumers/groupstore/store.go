// Package groupstore keeps each consumer group in one row of dunlin.consumer_groups, and changes it
// by conditional writes. The table is an ordinary one, so it is repaired, moved and backed up like
// any other. The package starts no goroutine.
package groupstore

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/internal/consumers/group"
	"github.com/dunlindb/dunlin/internal/consumers/groupstore/deadletters"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/ring/token"
)

// Store reads and writes groups.
type Store struct {
	Catalog     Catalog
	Coordinator *coordinator.Coordinator
	Now         func() time.Time
	Log         *slog.Logger

	counts   counts
	letters  deadletters.Counter
	findings findings
}

// Catalog is *catalog.Catalog.
type Catalog interface {
	View() *schema.View
	Refresh(context.Context) error
	Define(context.Context, schema.Change) (changed bool, err error)
}

// Row is a stored group. It has either a State, or the reason why that cannot be decoded.
type Row struct {
	Name       string
	State      *group.State
	Unreadable error
}

// Describe returns the group as users see it.
func (r *Row) Describe(now time.Time) client.Group {
	if r.Unreadable != nil {
		return client.Group{Name: r.Name, Unreadable: r.Unreadable.Error()}
	}
	return r.State.Describe(r.Name, now)
}

// Describe returns a group as users see it, with what its retention means for a pause. It reads no events.
func (s *Store) Describe(row *Row, now time.Time) client.Group {
	g := row.Describe(now)
	if events := s.events(); events != nil && row.Unreadable == nil {
		g.RetentionSeconds = int64(group.Retention(events, g.Prefix, now).Seconds())
	}
	if g.Pause != nil {
		g.Pause.Warning = group.PauseWarning(&g, now)
	}
	return g
}

// Change returns a group's next state, or nil to delete the group, and a response for the caller.
// It may run several times, each with its own copy of the row, and must not block.
type Change func(row *Row, at group.Stamp) (next *group.State, response any, err error)

func notFound(name string) error {
	return group.Errorf(group.NotFound, `there is no consumer group %q: "dunlin group list" shows the groups, and "dunlin group create" makes one`, name)
}

// Create is Update for a group that need not exist. Then change gets a nil row. Concurrent calls
// can exceed the limits on groups by their number. user is as for group.CheckRoom.
func (s *Store) Create(ctx context.Context, name, user string, timeout time.Duration, change Change) (any, error) {
	if err := s.ensureTable(ctx); err != nil {
		return nil, err
	}
	listed, err := s.list(ctx, timeout, everyRow)
	if err != nil {
		return nil, err
	}
	existing := described(listed)
	return s.update(ctx, name, timeout, func(row *Row, at group.Stamp) (*group.State, any, error) {
		if err := group.CheckRoom(existing, user); row == nil && err != nil {
			return nil, nil, err
		}
		return change(row, at)
	})
}

// Update changes a group atomically, and returns the response of the call that has taken effect.
func (s *Store) Update(ctx context.Context, name string, timeout time.Duration, change Change) (any, error) {
	return s.update(ctx, name, timeout, func(row *Row, at group.Stamp) (*group.State, any, error) {
		if row == nil {
			return nil, nil, notFound(name)
		}
		return change(row, at)
	})
}

func (s *Store) update(ctx context.Context, name string, timeout time.Duration, change Change) (any, error) {
	t, err := s.tableOf(ctx, name)
	if err != nil {
		return nil, err
	}
	result, err := s.Coordinator.Update(ctx, &coordinator.UpdateRequest{
		Read:  coordinator.ReadRequest{Table: t.TableView, Partition: []byte(name)},
		Write: coordinator.WriteOptions{Level: quorum.Quorum, Timeout: timeout},
		Decide: func(current *coordinator.ReadResult, w *coordinator.Write) (any, error) {
			// Leases go by the ballot's time. The timestamp would stand still after CQL has written a later one.
			at := group.Stamp{Now: w.Born().Time().UTC(), Token: int64(w.Timestamp())}
			next, response, err := change(t.decode(name, current.Rows), at)
			if err != nil {
				return nil, err
			}
			return response, t.write(w, name, next)
		},
	})
	if err != nil {
		return nil, err
	}
	return result.Answer, nil
}

// tableOf is table for a request about one group.
func (s *Store) tableOf(ctx context.Context, name string) (*table, error) {
	t, err := s.table(ctx)
	if t == nil && err == nil {
		return nil, notFound(name)
	}
	return t, err
}

// Get reads a group at a quorum.
func (s *Store) Get(ctx context.Context, name string, timeout time.Duration) (*Row, error) {
	t, err := s.tableOf(ctx, name)
	if err != nil {
		return nil, err
	}
	options := coordinator.ReadOptions{Level: quorum.Quorum, Timeout: timeout}
	result, err := s.Coordinator.Read(ctx, &coordinator.ReadRequest{Table: t.TableView, Partition: []byte(name), Options: options})
	if err != nil {
		return nil, err
	}
	if len(result.Rows) == 0 {
		return nil, notFound(name)
	}
	return t.decode(name, result.Rows), nil
}

// List reads the groups at a quorum, and describes the visible ones by name, without their positions.
func (s *Store) List(ctx context.Context, timeout time.Duration, visible func(*Row) bool) ([]client.Group, error) {
	groups, err := s.list(ctx, timeout, visible)
	if err != nil {
		return nil, err
	}
	s.addLetters(ctx, groups, listCountTime)
	return described(groups), nil
}

func (s *Store) list(ctx context.Context, timeout time.Duration, visible func(*Row) bool) ([]monitored, error) {
	t, err := s.table(ctx)
	if t == nil {
		return nil, err
	}
	return s.summarizeAll(ctx, t, coordinator.ReadOptions{Level: quorum.Quorum, Timeout: timeout}, visible)
}

// summarizeAll returns the visible groups by name.
func (s *Store) summarizeAll(ctx context.Context, t *table, options coordinator.ReadOptions, visible func(*Row) bool) ([]monitored, error) {
	var groups []monitored
	err := s.scan(ctx, t, options, func(row *Row) {
		if visible(row) {
			groups = append(groups, s.summarize(row))
		}
	})
	if err != nil {
		return nil, err
	}
	slices.SortFunc(groups, func(a, b monitored) int { return strings.Compare(a.Name, b.Name) })
	return groups, nil
}

// described never returns nil.
func described(groups []monitored) []client.Group {
	all := make([]client.Group, len(groups))
	for i := range groups {
		all[i] = groups[i].Group
	}
	return all
}

func everyRow(*Row) bool { return true }

// scanRowsMax ends the scan of a table that CQL has filled with other rows.
const scanRowsMax = 16 * group.GroupsMax

// scan visits all rows. Together they can be large, so visit should keep little of each.
func (s *Store) scan(ctx context.Context, t *table, options coordinator.ReadOptions, visit func(*Row)) error {
	request := &coordinator.ScanRequest{Table: t.TableView, First: token.Min, Last: token.Max, MaxBytes: 256 << 10, Options: options, SkipRepair: true}
	for scanned := 0; scanned <= scanRowsMax; {
		page, err := s.Coordinator.Scan(ctx, request)
		if err != nil {
			return err
		}
		for _, p := range page.Partitions {
			if row := t.decode(string(p.Key), p.Rows); row != nil {
				visit(row)
			}
		}
		if !page.More {
			return nil
		}
		scanned += len(page.Partitions)
		request.After = page.End
	}
	return group.Errorf(group.Conflict, "%s has more than %d rows: delete those that are no consumer groups", t.FullName(), scanRowsMax)
}
