package groupstore

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/internal/consumers/group"
	"github.com/dunlindb/dunlin/internal/consumers/groupstore/backlog"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/quorum"
)

// Retention does not wait for groups, and afterwards nothing shows which events it has deleted. So a
// node that is about to raise a cutoff first searches the backlogs, as a preview does. Once
// the catalog has the cutoff, the node writes its findings into the groups' rows.

const (
	// searchTime is shared by the searches of all groups. riskTimeout also covers the reads before and after them.
	searchTime  = 2 * time.Second
	riskTimeout = 4 * time.Second
	// expiryWait is how long a finding waits for its cutoff, if a change has an unknown outcome. It is
	// short, because the group may handle the event meanwhile. A later attempt makes a new search.
	expiryWait    = 2 * MonitorEvery
	recordTimeout = 2 * time.Second
)

// risk says that an expiry deletes events that a group has yet to handle, or may do so.
type risk struct {
	client.GroupAtRisk
	expiry backlog.Expiry
	// overdue: a cursor is older than the cutoff. Otherwise the group can only lose events that were
	// written long after their own time.
	overdue bool
}

// AtRisk lists the groups that would lose events to a cutoff for the streams with a prefix, except for
// the streams that have a longer prefix among the rules. The table's cutoff has no prefix and no rules.
// The list has every team's groups, so it is only for administrators.
func (s *Store) AtRisk(ctx context.Context, prefix string, before time.Time, rules schema.StreamRules) client.GroupsAtRisk {
	risks, err := s.risks(ctx, []backlog.Expiry{backlog.RuleExpiry(prefix, before, rules)})
	list := client.GroupsAtRisk{GroupsUnread: err != nil}
	for _, r := range risks {
		list.Groups = append(list.Groups, r.GroupAtRisk)
	}
	slices.SortFunc(list.Groups, func(a, b client.GroupAtRisk) int { return strings.Compare(a.Name, b.Name) })
	return list
}

// risks searches the backlogs that some expiries touch. If a search does not finish, only an overdue
// group is at risk: otherwise every large backlog would raise a false alarm at midnight.
func (s *Store) risks(ctx context.Context, expiries []backlog.Expiry) ([]risk, error) {
	ctx, cancel := context.WithTimeout(ctx, riskTimeout)
	defer cancel()
	suspects, err := s.suspects(ctx, expiries)
	if len(suspects) > 0 {
		s.settle(ctx)
	}
	end := time.Now().Add(searchTime)
	var risks []risk
	for i, r := range suspects {
		share := time.Until(end) / time.Duration(len(suspects)-i)
		loses, unfinished := s.search(ctx, &r, share)
		r.Confirmed = loses
		if loses || unfinished && r.overdue {
			risks = append(risks, r)
		}
	}
	return risks, err
}

// suspects pairs each expiry with the groups that it touches, and that are behind. It reads one
// replica of each row, because a stale replica only makes a group look worse.
func (s *Store) suspects(ctx context.Context, expiries []backlog.Expiry) ([]risk, error) {
	t, _ := tableIn(s.Catalog.View())
	if t == nil || len(expiries) == 0 {
		return nil, nil
	}
	var suspects []risk
	err := s.scan(ctx, t, coordinator.ReadOptions{Level: quorum.One}, func(row *Row) {
		if row.Unreadable != nil || len(row.State.PartsBehind(s.Now())) == 0 {
			return
		}
		complete := row.Describe(s.Now()).Complete
		for _, e := range expiries {
			if e.Touches(row.State.Config.Prefix) {
				suspects = append(suspects, risk{GroupAtRisk: client.GroupAtRisk{Name: row.Name}, expiry: e, overdue: complete.Before(e.Before)})
			}
		}
	})
	return suspects, err
}

func (s *Store) search(ctx context.Context, r *risk, limit time.Duration) (loses, unfinished bool) {
	if limit <= 0 {
		return false, true
	}
	row, err := s.Get(ctx, r.Name, 0)
	if err != nil || row.Unreadable != nil {
		return false, !isGone(err)
	}
	b, err := s.backlogOf(row.State, row.State.PartsBehind(s.Now()), limit)
	if err != nil {
		return false, true
	}
	loses, err = b.Loses(ctx, &r.expiry)
	return loses, err != nil
}

func isGone(err error) bool {
	refused, ok := errors.AsType[*group.Error](err)
	return ok && refused.Kind == group.NotFound
}

// finding is a risk that is not yet in the group's row.
type finding struct {
	risk
	at time.Time
	// inForce is set once this node has seen the cutoff, which a later change of the rule may reset.
	inForce bool
}

// findings has one finding for each group and prefix. The zero value is empty.
type findings struct {
	mu      sync.Mutex // guards pending
	pending map[[2]string]*finding
}

// Watch runs a change of the catalog that leads to the next schema, and tells the groups that lose
// events by it. The change runs even if the groups cannot be read.
func (s *Store) Watch(ctx context.Context, next schema.Schema, change func() error) error {
	was := s.events()
	if was == nil || next.Table(was.ID) == nil {
		return change()
	}
	at := s.Now().UTC()
	expiries := backlog.Expiries(was, next.Table(was.ID))
	risks, err := s.risks(ctx, expiries)
	if err != nil {
		s.Log.Warn("cannot read the consumer groups, so retention may overtake them without notice", "error", err)
	}
	if err == nil {
		s.findings.supersede(expiries)
	}
	if len(risks) == 0 {
		return change()
	}
	s.findings.add(risks, at)
	defer s.recordLosses(ctx)
	return change()
}

// events returns nil if this node has no catalog.
func (s *Store) events() *schema.Table {
	t, err := rows.Table(s.Catalog.View(), schema.EventsTable)
	if err != nil {
		return nil
	}
	return t.Table
}

// supersede forgets the findings of earlier attempts at some expiries, which were just searched again.
func (f *findings) supersede(expiries []backlog.Expiry) {
	f.mu.Lock()
	defer f.mu.Unlock()
	maps.DeleteFunc(f.pending, func(_ [2]string, found *finding) bool {
		same := func(e backlog.Expiry) bool {
			return e.Prefix == found.expiry.Prefix && e.Before.Equal(found.expiry.Before)
		}
		return !found.inForce && slices.ContainsFunc(expiries, same)
	})
}

func (f *findings) add(risks []risk, at time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.pending == nil {
		f.pending = map[[2]string]*finding{}
	}
	for _, r := range risks {
		f.pending[[2]string{r.Name, r.expiry.Prefix}] = &finding{risk: r, at: at}
	}
}

// due returns the findings whose cutoffs have come, and forgets those whose cutoffs were refused.
func (f *findings) due(events *schema.Table, now time.Time) []*finding {
	f.mu.Lock()
	defer f.mu.Unlock()
	var due []*finding
	for key, found := range f.pending {
		switch {
		case !found.inForce && now.Sub(found.at) > expiryWait:
			delete(f.pending, key)
		case found.inForce || found.expiry.InForce(events):
			found.inForce = true
			due = append(due, found)
		}
	}
	return due
}

func (f *findings) forget(recorded *finding) {
	f.mu.Lock()
	defer f.mu.Unlock()
	maps.DeleteFunc(f.pending, func(_ [2]string, found *finding) bool { return found == recorded })
}

// recordLosses writes the findings whose cutoffs are in force into the groups' rows. A finding that
// cannot be written, for lack of a majority, stays for the monitor's next step.
func (s *Store) recordLosses(ctx context.Context) {
	events := s.events()
	if events == nil {
		return
	}
	end := time.Now().Add(recordTimeout)
	for _, found := range s.findings.due(events, s.Now()) {
		if time.Now().After(end) {
			return
		}
		_, err := s.Update(ctx, found.Name, recordTimeout, func(row *Row, _ group.Stamp) (*group.State, any, error) {
			if row.Unreadable != nil {
				return nil, nil, notFound(row.Name)
			}
			row.State.Overtake(group.Overtaken{At: found.at, Before: found.expiry.Before, Confirmed: found.Confirmed})
			return row.State, nil, nil
		})
		if err == nil || isGone(err) {
			s.findings.forget(found)
		}
	}
}
