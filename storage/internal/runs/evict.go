package runs

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/dunlindb/dunlin/internal/process/conc"
	"github.com/dunlindb/dunlin/internal/process/elastic"
	"github.com/dunlindb/dunlin/storage/internal/runs/pack"
	"github.com/dunlindb/dunlin/storage/internal/runs/rowlog"
)

// evictor is the goroutine that frees buffers and logs.
//
// An eviction replaces all keys of a generation in one ingestion. So a start finds either the keys of
// the commits and of their removals, or the pointer blocks with the summary, and never a part of each.
type evictor struct {
	*sourceList
	cfg         *Config
	env         *Env
	db          *pebble.DB
	tables      *tableDir
	moments     *moments
	gens        *generations
	jobs        *scheduler
	spareSpace  *spareSpace
	exclusively func(func() error) error // Store.Exclusively
	wake        wakeups
	locator     rowlog.Locator
}

// leastLogShare is how much of a buffer's size a log must have in rows to be kept, as a divisor.
const leastLogShare = 3

func (v *evictor) run(ctx context.Context) {
	failing := false
	for ctx.Err() == nil {
		recheck, err := v.tend(ctx)
		if err != nil && ctx.Err() == nil {
			if !failing {
				v.env.Logger.Warn("storage: cannot free the memory or the logs of unsealed rows now; will retry", "error", err)
			}
			_ = conc.Sleep(ctx, failurePause)
		} else {
			_ = conc.SleepOrWake(ctx, recheck, v.wake.evictor)
		}
		failing = err != nil
	}
}

// tend evicts a buffer if one is due, and frees what nobody needs. It returns when to look again.
func (v *evictor) tend(ctx context.Context) (recheck time.Duration, err error) {
	full := v.env.DiskFull() != nil
	if v.jobs.full.Swap(full) != full {
		conc.Signal(v.wake.worker)
	}
	room := v.env.Room()
	if !full { // a full disk has its own rule: see forFullDisk
		v.jobs.sealIfRoomIsShort(room)
	}
	if g, ok := v.next(); ok {
		err = v.evict(ctx, g) // which wakes the evictor again
	}
	v.moments.freeRetired()
	recheck = v.cfg.IdleAfter
	spares := v.sparesWanted()
	if spares == 0 {
		v.gens.replaceSpare(nil)
		recheck = conc.Forever
	}
	recheck = min(recheck, v.spareSpace.freeAfter(v.cfg.IdleAfter))
	if !v.hasRoomForSpares(room) {
		spares = 0
	}
	tidyErr := v.env.Logs.Tidy(spares) // also after a failure, since it frees space
	return recheck, cmp.Or(err, tidyErr)
}

// sparesWanted returns how many freed logs should wait for recycling. A seal frees its logs at once, and
// the next generations take them one by one. A sync of a recycled log writes no metadata.
func (v *evictor) sparesWanted() int {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.jobs.full.Load() || v.gens.idle(time.Now()) {
		return 0
	}
	return int(v.cfg.sealSize()/max(1, v.cfg.Buffer)) + 1
}

// next returns the generation that is due for eviction.
func (v *evictor) next() (_ buffered, ok bool) { return v.gens.nextEviction(v.jobs.full.Load()) }

// EvictAll evicts all buffers, so that the next start has nothing to replay, and damage to their logs costs
// only a repair. It follows Stop and the last write.
func (s *Store) EvictAll(ctx context.Context) error {
	s.mu.Lock()
	s.gens.closeLogged()
	s.mu.Unlock()
	for g, ok := s.evictor.next(); ok; g, ok = s.evictor.next() {
		if err := s.evictor.evict(ctx, g); err != nil {
			return err
		}
	}
	return nil
}

// evict replaces a closed buffer by pointer blocks.
func (v *evictor) evict(ctx context.Context, g buffered) error {
	if err := v.env.Stopped(); err != nil {
		return err
	}
	if err := v.env.NoRoomToFree(); err != nil {
		return err
	}
	// This closes the log. It also takes the commits' keys out of the memtable, or Pebble would begin two
	// more logs to ingest the blocks in their place. A retry does not repeat it, since the buffer holds each log.
	var err error
	if g.source.logged.flushed == nil {
		g.source.logged.lastLog = v.env.Logs.Newest()
		if g.source.logged.flushed, err = v.db.AsyncFlush(); err != nil {
			return err
		}
	}
	e := eviction{evictor: v, buffered: g, worker: v.newWorker(g.source)}
	// An earlier process may have ended with a failed sync. The kernel then has pages that the disk lacks.
	if !v.cfg.Uncached && !g.source.inherited {
		e.places = v.locator.Locate(g.buffer, v.firstLog(g.source), e.worker)
	}
	err = e.attempt(ctx, v.exclusively)
	if errors.Is(err, errEdited) { // this time removals wait, so that the eviction cannot starve
		e.worker = nil // a committer may be among those that wait
		err = v.exclusively(func() error { return e.attempt(ctx, func(f func() error) error { return f() }) })
	}
	if g.source.isBuffered() {
		closeLogs(e.places.Logs())
	}
	if err != nil || v.env.Flushed == nil {
		return err
	}
	return v.env.Flushed(g.source.logged.lastLog)
}

// urgentShare is the part of the next buffer, as a divisor, from which an eviction no longer gives way to
// requests. Writes become dearer if that buffer is full before the eviction has ended.
const urgentShare = 4

func (v *evictor) newWorker(evicted *source) *elastic.Worker {
	if v.env.EvictionWorker == nil {
		return nil
	}
	return v.env.EvictionWorker(func() (backlog float64) {
		for _, g := range v.moments.present.Load().buffers {
			if g.source != evicted {
				rows, index := g.buffer.Size()
				backlog += float64(urgentShare*max(rows, indexShare*index)) / float64(v.cfg.Buffer)
			}
		}
		return backlog
	})
}

func (v *evictor) firstLog(g *source) uint64 {
	v.mu.Lock()
	defer v.mu.Unlock()
	return g.logged.firstLog
}

// eviction is one call of evict.
type eviction struct {
	buffered
	evictor *evictor
	places  rowlog.Places
	worker  *elastic.Worker // nil: the eviction does not give way
}

// attempt returns errEdited if rows are removed from the buffer while it writes the blocks.
func (e *eviction) attempt(ctx context.Context, exclusively func(func() error) error) error {
	v, view := e.evictor, e.buffer.View()
	table := v.tables.New(pieceSuffix)
	trailer := v.tables.New(TrailerSuffix)
	table.Compression = v.env.Table.Compression // for the rows that blocks hold themselves
	defer table.Discard()
	defer trailer.Discard()
	state, size, err := e.write(ctx, table, trailer, view)
	if err != nil {
		return err
	}
	// As in a job, a part of a batch that is not synced must not outlive a crash. Here that is a removal.
	if err := v.db.LogData(nil, pebble.Sync); err != nil {
		return err
	}
	select {
	case <-e.source.logged.flushed:
	case <-ctx.Done():
		return ctx.Err()
	}
	return exclusively(func() error {
		if e.buffer.View() != view {
			return errEdited
		}
		return e.install(state, size, table, trailer)
	})
}

// write makes the generation's table files, and returns the bytes of its blocks.
func (e *eviction) write(ctx context.Context, table, trailer *tableWriter, view *rowlog.View) (state *evicted, size int64, err error) {
	v, g := e.evictor, e.source
	var physical []byte
	times, tokens, err := rowlog.Evict(view, &e.places, func(key, block []byte) error {
		e.worker.DidBlock()
		size += int64(len(block))
		physical = append(append(physical[:0], g.prefix...), key...)
		// Blocks that hold their rows can take as much of the disk as the whole buffer.
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := v.env.NoRoomToFree(); err != nil {
			return err
		}
		return table.Set(physical, block)
	})
	if err != nil {
		return nil, 0, err
	}
	state = &evicted{logs: e.places.Logs(), times: times, filter: pack.AppendFilter(nil, tokens)}
	v.mu.Lock()
	sum := g.summarize()
	v.mu.Unlock()
	sum.packed = size
	_ = trailer.Set(g.key([]byte(summaryTag)), sum.encode(false)) // errors are final
	_ = trailer.Set(g.key([]byte(evictedTag)), state.encode())
	return state, size, cmp.Or(table.Close(), trailer.Close())
}

// install switches from the buffer to the pointer blocks. Store.editLock is held.
func (e *eviction) install(state *evicted, size int64, tables ...*tableWriter) error {
	v, g := e.evictor, e.source
	if err := v.tables.IngestInPlaceOf(pebble.KeyRange{Start: g.prefix, End: nextPrefix(g.prefix)}, tables...); err != nil {
		return err
	}
	state.release = v.env.Charge(len(state.filter))
	g.logged.evicted.Store(state)

	v.mu.Lock()
	defer v.mu.Unlock()
	v.env.Logs.ReleaseFrom(g.logged.firstLog)
	g.logged.firstLog, g.volume.packed = firstOf(state.logs), size
	free := func() { v.gens.replaceSpare(e.buffer) }
	if g.inherited { // its buffer has just the size of its rows
		free = e.buffer.Free
	}
	v.moments.retire(g, free, func(m *moment) {
		m.buffers = slices.DeleteFunc(m.buffers, func(b buffered) bool { return b.source == g })
	})
	conc.Signal(v.wake.worker)
	return nil
}

const evictedVersion = 1

// encode returns the version, the times, and the number of each log.
func (e *evicted) encode() []byte {
	encoded := e.times.Append([]byte{evictedVersion})
	for _, log := range e.logs {
		encoded = binary.BigEndian.AppendUint64(encoded, log.Number)
	}
	return encoded
}

// decodeEvicted returns nil times for bytes that this version has not written.
func decodeEvicted(encoded []byte) (times *rowlog.Times, logs []uint64) {
	if len(encoded) == 0 || encoded[0] != evictedVersion {
		return nil, nil
	}
	times, rest := rowlog.DecodeTimes(encoded[1:])
	if len(rest)%8 != 0 {
		return nil, nil
	}
	for ; len(rest) > 0; rest = rest[8:] {
		logs = append(logs, binary.BigEndian.Uint64(rest))
	}
	return times, logs
}
