package groupstore

import (
	"context"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/internal/consumers/group"
	"github.com/dunlindb/dunlin/internal/consumers/groupstore/deadletters"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

// listCountTime is how long a list of groups counts dead letters. The remaining groups get their last count.
const listCountTime = 300 * time.Millisecond

// countLetters returns nil if the group has not recorded its streams, or if they cannot be read.
func (s *Store) countLetters(ctx context.Context, name string, streams *group.LetterStreams, lists bool) *deadletters.Result {
	events, err := rows.Table(s.Catalog.View(), schema.EventsTable)
	if err != nil || streams == nil {
		return nil
	}
	permits := s.counts.permits()
	select {
	case permits <- struct{}{}:
		defer func() { <-permits }()
	case <-time.After(2 * countTimeMax):
		last, _ := s.letters.Last(name, streams)
		return last
	case <-ctx.Done():
		return nil
	}
	return s.letters.Count(ctx, &deadletters.Census{
		Source: s.Coordinator, Events: events, Group: name, Streams: streams, Now: s.Now(), Limit: countTimeMax, Lists: lists,
	})
}

// addLetters describes the dead letters of some groups. It begins counts for the given time, with the
// groups whose last count is the oldest. It returns the results, by the groups' names.
func (s *Store) addLetters(ctx context.Context, groups []monitored, limit time.Duration) map[string]*deadletters.Result {
	results := map[string]*deadletters.Result{}
	ended := map[string]time.Time{}
	var readable []*monitored
	for i := range groups {
		if g := &groups[i]; g.Unreadable == "" {
			results[g.Name], ended[g.Name] = s.letters.Last(g.Name, g.letterStreams)
			readable = append(readable, g)
		}
	}
	slices.SortStableFunc(readable, func(a, b *monitored) int { return ended[a.Name].Compare(ended[b.Name]) })
	end := time.Now().Add(limit)
	for _, g := range readable {
		if time.Now().Before(end) {
			results[g.Name] = s.countLetters(ctx, g.Name, g.letterStreams, false)
		}
		g.DeadLetters = deadletters.Describe(g.Name, g.letterStreams, results[g.Name], s.Now())
		g.DeadLetters.Newest = nil
	}
	return results
}

// stepLetters counts dead letters for the metrics and the doctor.
func (m *Monitor) stepLetters(ctx context.Context, groups []monitored) {
	m.Store.letters.Prune()
	m.letterCredit = min(m.letterCredit, 0) + countTimePerStep
	began := time.Now()
	results := m.Store.addLetters(ctx, groups, m.letterCredit)
	for _, g := range groups {
		if result := results[g.Name]; result != nil && result.UnnamedIn != "" && g.letterStreams.Unnamed != nil {
			m.Store.recordFound(ctx, g.Name, result)
		}
	}
	// One read that timed out must not stop the counts of all groups for minutes.
	m.letterCredit = max(m.letterCredit-time.Since(began), -countTimeMax)
}

// recordFound tells a group that its unnamed letter is in a known stream. After a failure, the next step tries again.
func (s *Store) recordFound(ctx context.Context, name string, found *deadletters.Result) {
	_, _ = s.Update(ctx, name, recordTimeout, func(row *Row, _ group.Stamp) (*group.State, any, error) {
		if row.Unreadable != nil {
			return nil, nil, notFound(name)
		}
		row.State.FoundUnnamed(*found.Unnamed, found.UnnamedIn)
		return row.State, nil, nil
	})
}
