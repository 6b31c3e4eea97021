package runs

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/dunlindb/dunlin/internal/conc"
	"github.com/dunlindb/dunlin/internal/conc/elastic"
	"github.com/dunlindb/dunlin/storage/internal/runs/pack"
	"github.com/dunlindb/dunlin/storage/internal/runs/rowlog"
)

// The evictor is the goroutine that frees buffers and logs.
//
// An eviction replaces all keys of a generation in one ingestion. So a start finds either the keys of
// the commits and of their removals, or the pointer blocks with the summary, and never a part of each.

// leastLogShare is how much of a buffer's size a log must have in rows to be kept, as a divisor.
const leastLogShare = 3

func (s *Store) runEvictor(ctx context.Context) {
	failing := false
	for ctx.Err() == nil {
		recheck, err := s.tend(ctx)
		if err != nil && ctx.Err() == nil {
			if !failing {
				s.env.Logger.Warn("storage: cannot free the memory or the logs of unsealed rows now; will retry", "error", err)
			}
			_ = conc.Sleep(ctx, failurePause)
		} else {
			_ = conc.SleepOrWake(ctx, recheck, s.wakeEvictor)
		}
		failing = err != nil
	}
}

// tend evicts a buffer if one is due, and frees what nobody needs. It returns when to look again.
func (s *Store) tend(ctx context.Context) (recheck time.Duration, err error) {
	full := s.env.DiskFull() != nil
	if s.full.Swap(full) != full {
		conc.Signal(s.wake)
	}
	room := s.env.Room()
	if !full { // a full disk has its own rule: see forFullDisk
		s.sealIfRoomIsShort(room)
	}
	if g, ok := s.nextEviction(); ok {
		err = s.evict(ctx, g) // which wakes the evictor again
	}
	s.freeRetired()
	recheck = s.cfg.IdleAfter
	spares := s.sparesWanted()
	if spares == 0 {
		s.replaceSpare(nil)
		recheck = conc.Forever
	}
	recheck = min(recheck, s.spareSpace.freeAfter(s.cfg.IdleAfter))
	if !s.hasRoomForSpares(room) {
		spares = 0
	}
	return recheck, cmp.Or(err, s.env.Logs.Tidy(spares))
}

// sparesWanted returns how many freed logs should wait for recycling. A seal frees its logs at once, and
// the next generations take them one by one. A sync of a recycled log writes no metadata.
func (s *Store) sparesWanted() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.full.Load() || time.Since(s.written) >= s.cfg.IdleAfter {
		return 0
	}
	return int(s.cfg.sealSize()/max(1, s.cfg.Buffer)) + 1
}

// nextEviction returns the oldest buffered generation that takes no more writes.
func (s *Store) nextEviction() (_ buffered, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	// A buffer keeps Pebble from recycling its logs, and a full disk has no room for new ones.
	if g := s.openLogged; g != nil && (s.flushes.Load()-g.logged.flushes >= bufferFlushesMax || s.full.Load()) {
		s.openLogged = nil
	}
	for _, g := range s.moment.Load().buffers {
		if g.source != s.openLogged && g.source.writers == 0 {
			return g, true
		}
	}
	return buffered{}, false
}

// EvictAll evicts all buffers, so that the next start has nothing to replay, and damage to their logs costs
// only a repair. It follows Stop and the last write.
func (s *Store) EvictAll(ctx context.Context) error {
	s.mu.Lock()
	s.closeLogged()
	s.mu.Unlock()
	for g, ok := s.nextEviction(); ok; g, ok = s.nextEviction() {
		if err := s.evict(ctx, g); err != nil {
			return err
		}
	}
	return nil
}

// evict replaces a closed buffer by pointer blocks.
func (s *Store) evict(ctx context.Context, g buffered) error {
	if err := cmp.Or(s.env.Stopped(), s.env.NoRoomToFree()); err != nil {
		return err
	}
	// This closes the log. It also takes the commits' keys out of the memtable, or Pebble would begin two
	// more logs to ingest the blocks in their place. A retry does not repeat it, since the buffer holds each log.
	var err error
	if g.source.logged.flushed == nil {
		g.source.logged.lastLog = s.env.Logs.Newest()
		if g.source.logged.flushed, err = s.db.AsyncFlush(); err != nil {
			return err
		}
	}
	e := eviction{store: s, buffered: g, worker: s.newEvictionWorker(g.source)}
	// An earlier process may have ended with a failed sync. The kernel then has pages that the disk lacks.
	if !s.cfg.Uncached && !g.source.inherited {
		e.places = s.locator.Locate(g.buffer, s.firstLog(g.source), e.worker)
	}
	err = e.attempt(ctx, s.Exclusively)
	if errors.Is(err, errEdited) { // this time removals wait, so that the eviction cannot starve
		e.worker = nil // a committer may be among those that wait
		err = s.Exclusively(func() error { return e.attempt(ctx, func(f func() error) error { return f() }) })
	}
	if g.source.isBuffered() {
		closeLogs(e.places.Logs())
	}
	if err != nil || s.env.Flushed == nil {
		return err
	}
	return s.env.Flushed(g.source.logged.lastLog)
}

// urgentShare is the part of the next buffer, as a divisor, from which an eviction no longer gives way to
// requests. Writes become dearer if that buffer is full before the eviction has ended.
const urgentShare = 4

func (s *Store) newEvictionWorker(evicted *source) *elastic.Worker {
	if s.env.EvictionWorker == nil {
		return nil
	}
	return s.env.EvictionWorker(func() (backlog float64) {
		for _, g := range s.moment.Load().buffers {
			if g.source != evicted {
				rows, index := g.buffer.Size()
				backlog += float64(urgentShare*max(rows, indexShare*index)) / float64(s.cfg.Buffer)
			}
		}
		return backlog
	})
}

func (s *Store) firstLog(g *source) uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return g.logged.firstLog
}

// eviction is one call of evict.
type eviction struct {
	buffered
	store  *Store
	places rowlog.Places
	worker *elastic.Worker // nil: the eviction does not give way
}

// attempt returns errEdited if rows are removed from the buffer while it writes the blocks.
func (e *eviction) attempt(ctx context.Context, exclusively func(func() error) error) error {
	s, view := e.store, e.buffer.View()
	table, trailer := s.newTable(pieceSuffix), s.newTable(trailerSuffix)
	table.compression = table.store.env.Table.Compression // for the rows that blocks hold themselves
	defer table.discard()
	defer trailer.discard()
	state, size, err := e.write(ctx, table, trailer, view)
	if err != nil {
		return err
	}
	// As in a job, a part of a batch that is not synced must not outlive a crash. Here that is a removal.
	if err := s.db.LogData(nil, pebble.Sync); err != nil {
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
	s, g := e.store, e.source
	var physical []byte
	times, tokens, err := rowlog.Evict(view, &e.places, func(key, block []byte) error {
		e.worker.DidBlock()
		size += int64(len(block))
		physical = append(append(physical[:0], g.prefix...), key...)
		// Blocks that hold their rows can take as much of the disk as the whole buffer.
		return cmp.Or(ctx.Err(), s.env.NoRoomToFree(), table.set(physical, block))
	})
	if err != nil {
		return nil, 0, err
	}
	state = &evicted{logs: e.places.Logs(), times: times, filter: pack.AppendFilter(nil, tokens)}
	s.mu.Lock()
	sum := g.summarize()
	s.mu.Unlock()
	sum.packed = size
	_ = trailer.set(g.key([]byte(summaryTag)), sum.encode(false)) // errors are final
	_ = trailer.set(g.key([]byte(evictedTag)), state.encode())
	return state, size, cmp.Or(table.close(), trailer.close())
}

// install switches from the buffer to the pointer blocks. Store.editLock is held.
func (e *eviction) install(state *evicted, size int64, tables ...*tableWriter) error {
	s, g := e.store, e.source
	if err := s.ingestInPlaceOf(PhysicalSpan{Lower: g.prefix, Upper: nextPrefix(g.prefix)}, tables...); err != nil {
		return err
	}
	state.release = s.env.Charge(len(state.filter))
	g.logged.evicted.Store(state)

	s.mu.Lock()
	defer s.mu.Unlock()
	s.env.Logs.ReleaseFrom(g.logged.firstLog)
	g.logged.firstLog, g.volume.packed = firstOf(state.logs), size
	free := func() { s.replaceSpare(e.buffer) }
	if g.inherited { // its buffer has just the size of its rows
		free = e.buffer.Free
	}
	s.retire(g, free, func(m *moment) {
		m.buffers = slices.DeleteFunc(m.buffers, func(b buffered) bool { return b.source == g })
	})
	conc.Signal(s.wake)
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
