package runs

import (
	"sync/atomic"
	"time"

	"github.com/dunlindb/dunlin/internal/process/conc"
	"github.com/dunlindb/dunlin/storage/internal/runs/rowlog"
)

// generations gives batches the generation to write to, and closes it when it is full. There is an open
// one of each kind at most. logged.go has the methods for the logged kind.
type generations struct {
	*sourceList
	cfg     *Config
	env     *Env
	moments *moments
	wake    wakeups
	flushes atomic.Uint64 // calls of Store.NoteFlush

	// mu guards the fields below.
	open         *source        // the keyed generation that takes writes, or nil
	openLogged   *source        // the logged generation that takes writes, or nil
	spare        *rowlog.Buffer // that nobody reads any more, for the next logged one
	written      time.Time      // when rows were last written
	unloggedRows int64          // see Stats
}

// isOpen reports whether a source takes writes. mu is held.
func (gs *generations) isOpen(src *source) bool { return src == gs.open || src == gs.openLogged }

// closeKeyed ends the writes to the open keyed generation, if there is one. mu is held.
func (gs *generations) closeKeyed() { gs.open = nil }

// idle reports whether the writes have paused. mu is held.
func (gs *generations) idle(now time.Time) bool { return now.Sub(gs.written) >= gs.cfg.IdleAfter }

// acquire returns the open generation, which no job takes before release.
func (gs *generations) acquire() *source {
	gs.mu.Lock()
	defer gs.mu.Unlock()
	if gs.open == nil {
		gs.open = gs.create(generation)
	}
	gs.open.writers++
	return gs.open
}

func (gs *generations) release(g *source) {
	gs.mu.Lock()
	defer gs.mu.Unlock()
	g.arrival.Store(gs.env.Arrival())
	g.writers--
	if g != gs.open && g.writers == 0 {
		conc.Signal(gs.wake.worker)
	}
}

// note accounts for rows before they are written to a keyed generation, and closes it if it is full.
func (gs *generations) note(g *source, rows *tally) {
	gs.mu.Lock()
	defer gs.mu.Unlock()
	gs.account(g, rows)
	if g == gs.open && g.size >= gs.cfg.Generation {
		gs.open = nil
	}
}

// account makes a generation cover rows that are about to be written. mu is held.
func (gs *generations) account(g *source, rows *tally) {
	now := time.Now()
	g.widen(rows.windows)
	g.volume.add(rows.volume)
	g.size += rows.raw
	if gs.idle(now) {
		conc.Signal(gs.wake.worker) // a worker must watch for the store to be idle again
	}
	gs.written = now
}
