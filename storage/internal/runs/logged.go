package runs

import (
	"encoding/binary"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/dunlindb/dunlin/internal/model/bulk"
	"github.com/dunlindb/dunlin/internal/process/conc"
	"github.com/dunlindb/dunlin/storage/internal/logfile"
	"github.com/dunlindb/dunlin/storage/internal/runs/pack"
	"github.com/dunlindb/dunlin/storage/internal/runs/rowlog"
)

// This file writes to logged generations (ADR 88). Such a generation goes through these states:
//
//	open      commits go to its buffer and to Pebble's log
//	closed    it waits for its last writer, and then for the evictor
//	evicted   its pointer blocks are in Pebble, and its buffer is freed; only now may a job take it
//	dropped   a seal has its rows, and its logs are freed

// loggedState is what only a logged generation has.
type loggedState struct {
	firstEpoch uint64 // no reader of an earlier one knows the generation
	// evicted is set under Store.editLock, before any reader looks for pointer blocks.
	evicted atomic.Pointer[evicted]
	// damaged is the logical key of a pointer block of which a row could not be read; nil: none is known.
	damaged    atomic.Pointer[[]byte]
	unreported atomic.Bool // a job has met that damage, and nobody else knows

	// sourceList.mu guards the fields below.
	firstLog uint64    // it needs no earlier log
	flushes  uint64    // generations.flushes when it was opened
	sealAt   time.Time // see Config.RemovedAfter; zero: no row was removed

	// The fields below belong to the evictor.
	lastLog uint64          // no commit is in a later log
	flushed <-chan struct{} // of the flush that has closed that log
}

// evicted is what readers need beside the pointer blocks. It never changes.
type evicted struct {
	logs  []*logfile.Held
	times *rowlog.Times            // nil: unknown
	lost  map[rowlog.Location]bool // see SkipDamagedRows
	// filter has the tokens of the generation's partitions; nil: unknown. It is not stored. A sparse stream
	// has rows in few generations, and a seek among the pointer blocks of each other one would be most of a read.
	filter  []byte
	release func() // of the filter's charge
}

// lacks reports whether the generation surely has no row of a partition, given the prefix of its keys.
func (e *evicted) lacks(partition []byte) bool {
	return e.filter != nil && !pack.MayContain(e.filter, tokenOf(partition))
}

// close frees what the generation holds.
func (e *evicted) close() {
	closeLogs(e.logs)
	if e.release != nil {
		e.release()
	}
}

const (
	// buffersMax is one that takes writes, and one that is being evicted.
	buffersMax = 2
	// commitMax is the room in a buffer beyond Config.Buffer, for the commit that fills it.
	commitMax = 2 << 20
	// indexShare limits the index of a buffer, as a divisor of its size. Only tiny rows reach that.
	// The tables of its windows may take as much again.
	indexShare, indexMin = 4, 1 << 20
	// commitWindowsMax keeps a single commit from taking a large part of that limit.
	commitWindowsMax = 32
	// bufferFlushesMax closes a buffer that fills slowly while other tables are busy: it holds all their logs.
	bufferFlushesMax = 4
)

// MayLog reports whether Batch.Log takes a row.
func MayLog(key, value []byte) bool { return len(value) <= bulk.Threshold && Sealable(key) }

var commits = sync.Pool{New: func() any { return new(rowlog.Commit) }}

// MayLog reports whether Log may be called. A removal is in order only among Pebble's keys.
func (b *Batch) MayLog() bool { return len(b.removed) == 0 && b.store.LogsRows() }

// Log is Merge for a row that readers may see a moment after the batch's other keys. The row is durable
// with those keys, and visible before Apply returns. Its bytes must not change until then, and no removal
// may follow in the batch.
func (b *Batch) Log(key, value []byte, latest int64) {
	if b.commit == nil {
		b.commit = commits.Get().(*rowlog.Commit)
	}
	b.commit.Add(rowlog.Row{Key: key, Value: value, Latest: latest})
}

// Logged returns how many rows were given to Log, and the bytes that they add to Pebble's log.
func (b *Batch) Logged() (rows, bytes int) {
	if b.commit == nil {
		return 0, 0
	}
	return len(b.commit.Rows()), b.commit.Size()
}

// applyLogged is Apply for a batch with logged rows. ok is false if no buffer has room for these. They
// have then become keys of the batch, which is not applied yet.
func (b *Batch) applyLogged(apply func(*pebble.Batch) error) (ok bool, err error) {
	s := b.store
	g, firstLog, ok := s.gens.reserve(b.commit, tallyOf(b.commit))
	if !ok {
		for _, row := range b.commit.Rows() {
			if err := b.Merge(row.Key, row.Value, row.Latest); err != nil {
				return false, err
			}
		}
		return false, nil
	}

	applied := false
	defer func() { s.gens.publish(g, b.commit, applied) }() // also when a fatal error ends the goroutine inside Pebble
	if err := s.env.Barrier.restore(b.batch); err != nil {
		return true, err
	}
	if err := b.batch.Set(g.source.numbered(commitTag, b.commit.Offset()), binary.AppendUvarint(nil, firstLog), nil); err != nil {
		return true, err
	}
	if err := b.batch.LogData(g.buffer.Encode(b.commit), nil); err != nil {
		return true, err
	}
	err = apply(b.batch)
	applied = err == nil
	return true, err
}

// tallyOf sums up a commit with each of its windows once. It stops if there are too many.
func tallyOf(c *rowlog.Commit) *tally {
	t := new(tally)
	for _, row := range c.Rows() {
		last := len(t.windows) - 1
		if last > 0 && t.windows[last].window != [windowSize]byte(row.Key) { // addUnsealed looks only at the last one
			if i := slices.IndexFunc(t.windows, func(b bounds) bool { return b.window == [windowSize]byte(row.Key) }); i >= 0 {
				t.windows[i], t.windows[last] = t.windows[last], t.windows[i]
			}
		}
		suffix, _ := suffixOf(row.Key)
		t.addUnsealed(row.Key, suffix, row.Value, row.Latest)
		if len(t.windows) > commitWindowsMax {
			break
		}
	}
	return t
}

// numbered returns the physical key of a commit or a removal.
func (s *source) numbered(tag string, offset uint32) []byte {
	key := make([]byte, 0, prefixSize+len(tag)+4)
	return binary.BigEndian.AppendUint32(append(append(key, s.prefix...), tag...), offset)
}

// reserve gives a commit its place in the open buffer, and accounts for its rows. If ok, publish must follow.
func (gs *generations) reserve(c *rowlog.Commit, rows *tally) (g buffered, firstLog uint64, ok bool) {
	if int64(c.Size()) > gs.cfg.Buffer+commitMax || len(rows.windows) > commitWindowsMax {
		return g, 0, false
	}
	gs.mu.Lock()
	defer gs.mu.Unlock()
	// A backfill may write to more windows than a buffer takes. If that closed the buffer, every few hundred
	// rows would cost a flush, and a generation that each read must open.
	if gs.openLogged != nil && !gs.cfg.takesWindows(gs.moments.present.Load().find(gs.openLogged).view, rows.windows) {
		gs.unloggedRows += rows.rows
		return g, 0, false
	}
	for gs.openLogged == nil || !gs.moments.present.Load().find(gs.openLogged).buffer.Reserve(c) {
		gs.closeLogged()
		if !gs.createLogged() {
			gs.unloggedRows += rows.rows
			return g, 0, false
		}
	}
	g = *gs.moments.present.Load().find(gs.openLogged)
	g.source.writers++
	gs.account(g.source, rows)
	if size, index := g.buffer.Size(); size >= gs.cfg.Buffer || index >= gs.cfg.indexMax() {
		gs.closeLogged()
	}
	return g, g.source.logged.firstLog, true
}

func (c Config) indexMax() int64 { return max(c.Buffer/indexShare, indexMin) }

// takesWindows reports whether a buffer has room for the windows of a commit.
func (c Config) takesWindows(buffer *rowlog.View, windows []bounds) bool {
	room := int(c.indexMax()/rowlog.WindowCost) - buffer.Windows()
	if len(windows) <= room {
		return true
	}
	added := 0
	for i := range windows {
		if !buffer.HasWindow(windows[i].window[:]) {
			added++
		}
	}
	return added <= max(room, 0) // concurrent commits may have taken a little more than the room
}

// createLogged opens a logged generation, and reports whether there was memory for it. mu is held.
func (gs *generations) createLogged() bool {
	if len(gs.moments.present.Load().buffers) >= buffersMax {
		return false
	}
	buffer, err := gs.newBuffer(gs.lastID + 1)
	if err != nil {
		return false // Pebble's memtable may have room all the same
	}
	g := gs.create(logged)
	g.logged.firstEpoch = gs.moments.present.Load().epoch.number
	g.logged.firstLog = gs.env.Logs.HoldNew() // released by eviction.install
	g.logged.flushes = gs.flushes.Load()
	gs.moments.advance(func(m *moment) { m.buffers = append(m.buffers, buffered{source: g, buffer: buffer}) })
	gs.openLogged = g
	return true
}

// newBuffer needs mu.
func (gs *generations) newBuffer(generation uint32) (*rowlog.Buffer, error) {
	spare := gs.spare
	if spare == nil {
		return rowlog.NewBuffer(generation, int(gs.cfg.Buffer+commitMax), gs.env.Charge)
	}
	gs.spare = nil
	return spare.Reuse(generation), nil
}

// replaceSpare keeps a buffer that nobody reads any more, or nil, and frees the one before.
func (gs *generations) replaceSpare(next *rowlog.Buffer) {
	gs.mu.Lock()
	if len(gs.moments.present.Load().buffers) < buffersMax || next == nil {
		gs.spare, next = next, gs.spare
	}
	gs.mu.Unlock()
	if next != nil {
		next.Free()
	}
}

// closeLogged ends the writes to the open logged generation, if there is one. mu is held.
func (gs *generations) closeLogged() {
	if gs.openLogged != nil {
		gs.openLogged = nil
		conc.Signal(gs.wake.evictor)
	}
}

// publish shows a commit to readers, if its batch was applied.
func (gs *generations) publish(g buffered, c *rowlog.Commit, applied bool) {
	if applied {
		g.buffer.Publish(c)
	} else {
		g.buffer.Skip(c)
	}
	gs.mu.Lock()
	defer gs.mu.Unlock()
	gs.moments.advance(nil)
	mark := gs.env.Arrival() // after the rows have become visible, so that a later mark may skip them
	g.buffer.NoteArrival(gs.moments.present.Load().find(g.source).view, mark)
	g.source.arrival.Store(mark)
	g.source.writers--
	if g.source != gs.openLogged && g.source.writers == 0 {
		conc.Signal(gs.wake.evictor)
	}
}

// evictSoon ends the writes to a buffered generation. The evictor takes every closed one.
func (gs *generations) evictSoon(g *source) {
	gs.mu.Lock()
	defer gs.mu.Unlock()
	if g == gs.openLogged {
		gs.closeLogged()
	}
}

// nextEviction returns the oldest buffered generation that takes no more writes.
func (gs *generations) nextEviction(diskFull bool) (_ buffered, ok bool) {
	gs.mu.Lock()
	defer gs.mu.Unlock()
	// A buffer keeps Pebble from recycling its logs, and a full disk has no room for new ones.
	if g := gs.openLogged; g != nil && (gs.flushes.Load()-g.logged.flushes >= bufferFlushesMax || diskFull) {
		gs.openLogged = nil
	}
	for _, g := range gs.moments.present.Load().buffers {
		if g.source != gs.openLogged && g.source.writers == 0 {
			return g, true
		}
	}
	return buffered{}, false
}

func (gs *generations) setRemoval(r *pendingRemoval) {
	gs.mu.Lock()
	defer gs.mu.Unlock()
	gs.moments.advance(func(m *moment) { m.removal = r })
}

// isBuffered reports whether a source is a logged generation that is not evicted yet.
func (s *source) isBuffered() bool { return s.kind == logged && s.logged.evicted.Load() == nil }

// FreeLogs has all generations sealed that need a log up to a number, and those logs deleted. It does
// not wait. damaged says that one of those generations cannot be sealed before its repair.
func (s *Store) FreeLogs(last uint64) (damaged bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, src := range s.list() {
		if src.kind == logged && src.logged.firstLog <= last {
			src.early = true
			damaged = damaged || time.Now().Before(src.retryAt)
		}
	}
	s.env.Logs.Discard(last)
	conc.Signal(s.wake.worker)
	conc.Signal(s.wake.evictor)
	return damaged
}

// retireLogs frees the logs of a dropped generation after its last reader. mu is held.
func (s *Store) retireLogs(g *source) {
	hasRemovedRows := !g.logged.sealAt.IsZero()
	s.moments.retire(g, func() {
		if hasRemovedRows {
			s.FreeLogs(g.logged.lastLog) // the next generation may have begun in that log
		}
		g.logged.evicted.Load().close() // only now, or Pebble could recycle a log with removed rows
	}, nil)
}

// firstOf returns the least number of some logs, or a number above all.
func firstOf(logs []*logfile.Held) uint64 {
	first := uint64(math.MaxUint64)
	for _, log := range logs {
		first = min(first, log.Number)
	}
	return first
}

func closeLogs(logs []*logfile.Held) {
	for _, log := range logs {
		log.Close()
	}
}

// BufferedBytes returns the bytes that buffers have of a table or a window, given the prefix of its keys.
func (s *Store) BufferedBytes(prefix []byte) (total uint64) {
	for _, g := range s.moments.present.Load().buffers {
		total += uint64(g.view.Bytes(prefix))
	}
	return total
}

// LoggedRows estimates the rows in logged generations.
func (s *Store) LoggedRows() (rows uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, src := range s.list() {
		if src.kind == logged {
			rows += uint64(src.volume.rows)
		}
	}
	return rows
}
