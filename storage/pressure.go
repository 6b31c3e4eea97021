package storage

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"
)

// Writes are refused from shedFrom sublevels of level 0 on, until no more than
// shedUntil are left; Pebble itself would stop all writes at 40, without an answer.
const (
	shedFrom      = 32
	shedUntil     = 24
	pressureEvery = 250 * time.Millisecond
)

// pressureGuard refuses writes before Pebble stops them. It is safe for concurrent use.
type pressureGuard struct {
	// measure counts the sublevels of level 0. It may take a moment.
	measure func() (sublevels int)
	// cramped reports another reason to refuse: the compaction of a longer backlog would not fit
	// on the disk, or sealing is behind. nil: there is none.
	cramped func() bool
	// tell hears when refusing begins and ends.
	tell func(shedding bool, sublevels int)

	next atomic.Int64 // time of the next measurement, Unix nanoseconds
	high atomic.Bool
}

// shedding reports whether writes are refused now. While they are, nobody commits,
// so it measures too.
func (g *pressureGuard) shedding() bool {
	if g.high.Load() {
		g.look(time.Now())
	}
	return g.high.Load()
}

// look measures, at most every so often.
func (g *pressureGuard) look(now time.Time) {
	next := g.next.Load()
	if now.UnixNano() < next || !g.next.CompareAndSwap(next, now.Add(pressureEvery).UnixNano()) {
		return
	}
	before, n := g.high.Load(), g.measure()
	high := n >= shedFrom || before && n > shedUntil || g.cramped != nil && g.cramped()
	if high != before {
		g.high.Store(high)
		g.tell(high, n)
	}
}

// WritesWait reports whether writes are queued behind a commit, or are refused because the store is behind.
func (e *Engine) WritesWait() bool {
	return e.pressure.high.Load() || slices.ContainsFunc(e.committers, (*committer).hasQueue)
}

// cramped reports whether the backlog of level 0 has outgrown the free space.
func (e *Engine) cramped() bool {
	if !e.gate.enter() {
		return false
	}
	defer e.gate.leave()
	s := e.disk.look()
	// A full disk refuses writes by itself, and must go on taking deletions.
	return s != nil && !s.full && s.reserve > 0 && backlogExceeds(e.rows.Metrics(), e.memory.memtable, s.free)
}

// backlogExceeds reports whether a compaction of level 0 may write more than is free, once one
// more memtable is flushed.
//
// It is the one compaction that the size of files does not limit: it takes all sublevels and the
// base level along, over 500 MiB where writes have outrun compactions. The result is true only
// while a compaction runs, so that waiting helps.
func backlogExceeds(m *pebble.Metrics, memtable, free uint64) bool {
	sublevels := uint64(m.Levels[0].Sublevels)
	if sublevels < l0CompactionThreshold/2 || m.Compact.NumInProgress == 0 {
		return false
	}
	backlog := memtable + min(uint64(m.Levels[0].TablesSize), sublevels*memtable)
	// The last level is the base level only in a store that the reserve holds whole.
	for level := 1; level < len(m.Levels)-1; level++ {
		if size := m.Levels[level].TablesSize; size > 0 {
			backlog += uint64(size)
			break
		}
	}
	return backlog > free+uint64(max(0, m.Compact.InProgressBytes))
}
