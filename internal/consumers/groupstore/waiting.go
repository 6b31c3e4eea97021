package groupstore

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/internal/consumers/group"
	"github.com/dunlindb/dunlin/internal/consumers/groupstore/backlog"
	"github.com/dunlindb/dunlin/internal/consumers/groupstore/deadletters"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

const (
	// countTimeMax limits one count, but for its last page.
	countTimeMax = 500 * time.Millisecond
	// countValidFor is when a count that was not repeated becomes unknown.
	countValidFor = 15 * time.Minute
	// Requests reuse a count for showPauseFactor times its duration, and at least showPauseMin.
	showPauseFactor = 100
	showPauseMin    = 2 * time.Second
)

// count is the outcome of counting one group's waiting events.
type count struct {
	waiting *client.GroupWaiting // nil: unknown
	of      situation
	ended   time.Time
	took    time.Duration
}

// situation is what decides whether a count is still of use.
type situation struct {
	lastSeek time.Time
	behind   bool
	lastMove time.Time // of any cursor
	working  bool      // the group has a worker
}

func situationOf(state *group.State, now time.Time) situation {
	s := situation{lastSeek: state.LastSeek(), behind: len(state.PartsBehind(now)) > 0, working: state.LiveWorkers(now) > 0}
	for _, p := range state.Parts {
		if p.Moved.After(s.lastMove) {
			s.lastMove = p.Moved
		}
	}
	return s
}

// outdates reports whether a count from an earlier situation would mislead. The progress of running
// workers does not outdate a count, or a backlog would be counted all the time.
func (s situation) outdates(earlier situation) bool {
	stoppedElsewhere := !s.working && s.lastMove.After(earlier.lastMove)
	return !s.lastSeek.Equal(earlier.lastSeek) || s.behind != earlier.behind || stoppedElsewhere
}

// counts has the latest count of each group on this node. The zero value is empty.
type counts struct {
	mu      sync.Mutex // guards the fields below
	byName  map[string]count
	running chan struct{} // has a permit for one count at a time
}

func (c *counts) get(name string, of situation) (count, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	last, found := c.byName[name]
	if !found || of.outdates(last.of) || time.Since(last.ended) > countValidFor {
		delete(c.byName, name)
		return count{}, false
	}
	return last, true
}

func (c *counts) put(name string, result count) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byName == nil {
		c.byName = map[string]count{}
	}
	c.byName[name] = result
}

// prune forgets the counts of groups that were dropped.
func (c *counts) prune() {
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.byName, func(_ string, last count) bool { return time.Since(last.ended) > countValidFor })
}

func (c *counts) permits() chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.running == nil {
		c.running = make(chan struct{}, 1)
	}
	return c.running
}

// summarize describes a group without its positions, and reads no events. A group that keeps up has
// only the events of the last seconds after its cursors, and has handled most of them.
func (s *Store) summarize(row *Row) monitored {
	now := s.Now()
	g := monitored{Group: s.Describe(row, now)}
	g.Positions = nil
	if row.Unreadable != nil {
		return g
	}
	g.situation = situationOf(row.State, now)
	g.seekAge = max(0, now.Sub(row.State.LastSeek()))
	g.letterStreams = row.State.LetterStreams
	last, _ := s.counts.get(row.Name, g.situation)
	g.Waiting = last.waiting
	if !g.situation.behind {
		g.Waiting = &client.GroupWaiting{Accuracy: client.WaitingEstimated, CountedAt: now.UTC()}
	}
	return g
}

// Show describes a readable group with its dead letters and waiting events, which it counts unless this node just has.
func (s *Store) Show(ctx context.Context, row *Row) client.Group {
	g := s.Describe(row, s.Now())
	streams := row.State.LetterStreams
	g.DeadLetters = deadletters.Describe(row.Name, streams, s.countLetters(ctx, row.Name, streams, true), s.Now())
	last, found := s.counts.get(row.Name, situationOf(row.State, s.Now()))
	if found && time.Since(last.ended) < max(showPauseMin, showPauseFactor*last.took) {
		g.Waiting = last.waiting
		return g
	}
	if g.Workers == 0 { // otherwise the number changes all the time, and is not worth a wait
		s.settle(ctx)
	}
	all := make([]int, len(row.State.Parts))
	for i := range all {
		all[i] = i
	}
	g.Waiting = s.count(ctx, row, all, countTimeMax).waiting
	return g
}

func (s *Store) settle(ctx context.Context) {
	if events, err := rows.Table(s.Catalog.View(), schema.EventsTable); err == nil {
		backlog.Settle(ctx, s.Coordinator, events, s.Now())
	}
}

// count counts the waiting events of some parts. It returns the last count instead if other counts keep
// this node busy.
func (s *Store) count(ctx context.Context, row *Row, parts []int, limit time.Duration) count {
	of := situationOf(row.State, s.Now())
	last, _ := s.counts.get(row.Name, of)
	permits := s.counts.permits()
	select {
	case permits <- struct{}{}:
		defer func() { <-permits }()
	case <-time.After(2 * countTimeMax):
		return last
	case <-ctx.Done():
		return last
	}
	b, err := s.backlogOf(row.State, parts, limit)
	if err != nil {
		return last
	}
	began := time.Now()
	waiting := b.Count(ctx)
	if ctx.Err() != nil { // a caller that has left must not spoil the count for others
		return last
	}
	result := count{waiting: waiting, of: of, ended: time.Now(), took: time.Since(began)}
	s.counts.put(row.Name, result)
	return result
}

func (s *Store) backlogOf(state *group.State, parts []int, limit time.Duration) (*backlog.Backlog, error) {
	view := s.Catalog.View()
	events, err := rows.Table(view, schema.EventsTable)
	if err != nil {
		return nil, err
	}
	return &backlog.Backlog{
		Source: s.Coordinator, Events: events, Returned: view.EventSource(), Group: state, Parts: parts, Now: s.Now(), Deadline: time.Now().Add(limit),
	}, nil
}
