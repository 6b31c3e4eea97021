package groupstore

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/internal/consumers/group"
	"github.com/dunlindb/dunlin/internal/quorum"
)

// MonitorEvery is how often a node reads all groups.
const MonitorEvery = 15 * time.Second

// Every node counts the waiting events of the groups that are behind. These limits keep that small
// beside the cost of consuming the events, however large and however many the backlogs are.
const (
	// countTimePerStep is 1 % of a node's time, for all groups together.
	countTimePerStep = MonitorEvery / 100
	// A group is counted again after countPauseFactor times the duration of its count, or countPauseMax.
	countPauseFactor = 1000
	countPauseMax    = 5 * time.Minute
	// Many groups get less time each, down to countTimeMin, so that all have a turn in about countPauseMax.
	countTimePerRound = countPauseMax / MonitorEvery * countTimePerStep
	countTimeMin      = 20 * time.Millisecond
)

// Monitor keeps a recent list of the groups for metrics and the doctor, so that neither waits for a read.
type Monitor struct {
	Store *Store
	last  atomic.Pointer[[]monitored]

	// The time for counts of waiting events, and of dead letters; negative after a long count. Only Step uses these.
	credit, letterCredit time.Duration
}

// monitored is a group as a list or a step has read it.
type monitored struct {
	client.Group
	situation     situation
	seekAge       time.Duration
	letterStreams *group.LetterStreams
}

// Step reads the groups from one replica each, which also shows those that have lost their majority.
// A node that cannot read them reports none, in place of values that only look current.
func (m *Monitor) Step(ctx context.Context) (idle bool, err error) {
	m.Store.recordLosses(ctx)
	groups, err := m.read(ctx)
	m.countDue(ctx, groups)
	m.stepLetters(ctx, groups)
	m.last.Store(&groups)
	if errors.As(err, new(*quorum.UnavailableError)) || errors.As(err, new(*quorum.TimeoutError)) {
		return true, nil // missing nodes have their own alerts
	}
	return true, err
}

func (m *Monitor) read(ctx context.Context) ([]monitored, error) {
	t, _ := tableIn(m.Store.Catalog.View())
	if t == nil { // there are no groups. Whoever tries to create one is told why
		return nil, nil
	}
	return m.Store.summarizeAll(ctx, t, coordinator.ReadOptions{Level: quorum.One}, everyRow)
}

// countDue counts the waiting events of the groups whose turn it is, and updates them.
func (m *Monitor) countDue(ctx context.Context, groups []monitored) {
	m.Store.counts.prune()
	m.credit = min(m.credit, 0) + countTimePerStep
	due, behind := m.due(groups)
	for _, g := range due {
		if m.credit <= 0 {
			return
		}
		began := time.Now()
		m.count(ctx, g, min(max(countTimePerRound/time.Duration(behind), countTimeMin), countTimeMax))
		m.credit -= time.Since(began)
	}
}

// due returns the groups to count, the longest waiting first, and how many groups are behind.
func (m *Monitor) due(groups []monitored) (due []*monitored, behind int) {
	wasBehind := map[string]bool{}
	for _, g := range m.monitored() {
		wasBehind[g.Name] = g.situation.behind
	}
	counted := map[string]time.Time{}
	for i := range groups {
		g := &groups[i]
		if !g.situation.behind {
			continue
		}
		behind++
		last, found := m.Store.counts.get(g.Name, g.situation)
		isRecent := found && time.Since(last.ended) < min(countPauseFactor*last.took, countPauseMax)
		// Counting a backlog that workers clear within seconds would add much to its cost.
		mayBeShort := g.situation.working && !wasBehind[g.Name]
		if !isRecent && !mayBeShort {
			counted[g.Name] = last.ended
			due = append(due, g)
		}
	}
	slices.SortStableFunc(due, func(a, b *monitored) int { return counted[a.Name].Compare(counted[b.Name]) })
	return due, behind
}

func (m *Monitor) count(ctx context.Context, g *monitored, limit time.Duration) {
	row, err := m.Store.Get(ctx, g.Name, countTimeMax)
	if err != nil || row.Unreadable != nil {
		g.Waiting = nil
		m.Store.counts.put(g.Name, count{of: g.situation, ended: time.Now()}) // the others come first next time
		return
	}
	g.Waiting = m.Store.count(ctx, row, row.State.PartsBehind(m.Store.Now()), limit).waiting
}

func (m *Monitor) monitored() []monitored {
	if groups := m.last.Load(); groups != nil {
		return *groups
	}
	return nil
}

// Groups returns the result of the last step.
func (m *Monitor) Groups() []client.Group { return described(m.monitored()) }
