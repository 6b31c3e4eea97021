package storage

import (
	"context"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/dunlindb/dunlin/internal/process/conc"
)

// Writes are refused from shedFrom sublevels of level 0 on, until no more than
// shedUntil are left; Pebble itself would stop all writes at 40, without an answer.
const (
	shedFrom      = 32
	shedUntil     = 24
	pressureEvery = 250 * time.Millisecond
)

// strain is one measurement of how far the work that follows writes is behind.
type strain struct {
	sublevels int     // of level 0
	memtables int     // with the one that takes writes
	runs      float64 // runs.Stats.Backlog
	// cramped is another reason to refuse writes: the compaction of a longer backlog would not fit
	// on the disk, or sealing is behind.
	cramped bool
}

// sheds reports whether to refuse writes, given whether they are refused now.
func (s strain) sheds(shedding bool) bool {
	return s.sublevels >= shedFrom || shedding && s.sublevels > shedUntil || s.cramped
}

// backlog is 0 while the work keeps up. It reaches 1 well before writes are refused, so that no write
// is refused because that work has given way.
func (s strain) backlog() float64 {
	if s.cramped {
		return 1
	}
	compactions := float64(s.sublevels-l0CompactionThreshold) / l0CompactionThreshold
	flushes := float64(s.memtables-2) / (memtableStop - 2) // one takes writes while one is flushed
	return min(1, max(0, compactions, flushes, s.runs))
}

// pressureGuard refuses writes before Pebble stops them. It is safe for concurrent use.
//
// The guard measures on a goroutine of its own. Pebble's Metrics waits for any sync of the manifest,
// and a committer that waited there would hold up all its writes.
type pressureGuard struct {
	measure func() strain
	// tell hears when refusing begins and ends.
	tell func(shedding bool, sublevels int)
	wake chan struct{} // one slot
	stop context.CancelFunc

	high        atomic.Bool   // writes are refused
	backlogBits atomic.Uint64 // of a float64
}

// ask has the store measured within pressureEvery. It never blocks.
func (g *pressureGuard) ask() { conc.Signal(g.wake) }

// backlog is that of the last measurement.
func (g *pressureGuard) backlog() float64 { return math.Float64frombits(g.backlogBits.Load()) }

// run measures until ctx ends. It has no timer while nobody asks.
func (g *pressureGuard) run(ctx context.Context) {
	for conc.SleepOrWake(ctx, conc.Forever, g.wake) == nil {
		g.update()
		if g.high.Load() { // no commit will ask
			g.ask()
		}
		_ = conc.Sleep(ctx, pressureEvery) // the loop sees that ctx has ended
	}
}

func (g *pressureGuard) update() {
	s := g.measure()
	g.backlogBits.Store(math.Float64bits(s.backlog()))
	before := g.high.Load()
	if high := s.sheds(before); high != before {
		g.high.Store(high)
		g.tell(high, s.sublevels)
	}
}

// startPressure measures the row store now, and from then on whenever that is asked for.
func (e *Engine) startPressure() {
	e.pressure.update()
	e.pressure.ask() // if writes are refused already, no commit will
	ctx, cancel := context.WithCancel(context.Background())
	e.pressure.stop = cancel
	e.running.Go(func() { e.pressure.run(ctx) })
}

// measureStrain is the pressure guard's measurement. It also updates the other figures that the write
// path needs of Pebble's Metrics. The stores must be open.
func (e *Engine) measureStrain() strain {
	m := e.rows.Metrics()
	e.Disk.stored.Store(e.Disk.storedBytes(m))
	e.Allowance.chargeFiles(m.Total().TablesCount)
	sealing := e.runs.Stats()
	return strain{
		sublevels: int(m.Levels[0].Sublevels), memtables: int(m.MemTable.Count), runs: sealing.Backlog,
		cramped: e.cramped(m) || sealing.Behind,
	}
}

// WritesWait reports whether writes are queued behind a commit, or are refused because the store is behind.
func (e *Engine) WritesWait() bool {
	return e.pressure.high.Load() || slices.ContainsFunc(e.committers, (*committer).hasQueue)
}

// cramped reports whether the backlog of level 0 has outgrown the free space.
func (e *Engine) cramped(m *pebble.Metrics) bool {
	s := e.Disk.current()
	// A full disk refuses writes by itself, and must go on taking deletions.
	return s != nil && !s.full && s.reserve > 0 && backlogExceeds(m, e.memory.memtable, s.free)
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
