package storage

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/dunlindb/dunlin/internal/process/conc"
	"github.com/dunlindb/dunlin/internal/process/elastic"
)

// Item is work for a committer. Stage adds writes to the committer's batch, on
// its goroutine; Done is called once, when the batch is as durable as the Config
// says, or with the error why it is not. Neither may block.
type Item interface {
	Bytes() int // about what Stage will write; counts against the queue's bound
	Stage(b *Batch)
	Done(err error)
}

const (
	// A batch beyond batchBytesMax is committed before more is staged. With its last item the batch
	// should stay within 1 MiB: Pebble doubles a buffer that is full, and reuses none that is larger.
	batchBytesMax = 768 << 10
	queueKept     = 4096 // an array of at most so many items or rows is reused
)

// committer writes the ranges that are its own.
type committer struct {
	engine  *Engine
	number  int
	bound   int64 // a time that no row has reached yet, as the store knows
	stride  boundStride
	wake    chan struct{} // one slot
	full    error         // what Disk.check said when the batch was made
	items   []queued      // drained
	handed  int           // of them: those that are in batches
	batches []committed   // that are not answered
	rows    []entry       // an array for the next batch
	counter writeCounter
	syncs   uint64 // batches that have asked for Sync, in all starts: see syncedFile

	mu     sync.Mutex // guards the fields below
	queue  []queued
	spare  []queued // an array for the next queue
	count  int      // items that are not answered
	bytes  int      // of them
	closed bool
}

// queued is an item with its size, which the item itself may no longer tell once
// it was answered.
type queued struct {
	Item
	size int
}

// committed is a batch that waits for its sync, or whose items are refused.
type committed struct {
	batch *pebble.Batch
	items []queued
	begun time.Time
	err   error
	// applied says that the batch needs its SyncWait. The batch cannot tell: Pebble empties
	// one that is larger than half a memtable when it applies it.
	applied bool
	synced  bool   // it is answered only once it is on disk
	syncs   uint64 // the committer's count with this batch; 0 if it has not asked for Sync
}

// exclusive is an item that runs alone, between two batches.
type exclusive struct {
	run   func() error
	state atomic.Int32 // 0 waiting, 1 running, 2 given up
	done  chan error
}

// Bytes is nothing: exclusive work is not bounded by the queue.
func (x *exclusive) Bytes() int { return 0 }

// Stage does nothing: exclusive work does not ride in a batch.
func (x *exclusive) Stage(*Batch) {}

// Done answers Between.
func (x *exclusive) Done(err error) { x.done <- err }

func newCommitter(e *Engine, number int, syncs uint64) *committer {
	return &committer{engine: e, number: number, syncs: syncs, wake: make(chan struct{}, 1)}
}

// submit queues an item. The only errors are ErrOverloaded and ErrClosed. The
// bounds count items until they are answered, so that a slow disk is felt here;
// an item that alone exceeds them is taken when there is no other.
func (c *committer) submit(it Item, bounded bool) error {
	size, cfg := it.Bytes(), &c.engine.cfg
	if bounded && c.engine.pressure.high.Load() {
		c.engine.metrics.overloads.Inc()
		return errBehind
	}
	c.mu.Lock()
	switch {
	case c.closed:
		c.mu.Unlock()
		if fault := c.engine.fault.err(); fault != nil {
			return fmt.Errorf("%w after a fatal error: %w", ErrClosed, fault)
		}
		return ErrClosed
	case bounded && c.count > 0 && (c.count >= cfg.QueueItems || c.bytes+size > cfg.QueueBytes):
		c.mu.Unlock()
		c.engine.metrics.overloads.Inc()
		return ErrOverloaded
	}
	c.queue = append(c.queue, queued{it, size})
	c.count++
	c.bytes += size
	c.mu.Unlock()
	conc.Signal(c.wake)
	return nil
}

// drain takes the whole queue; closed reports that no more will come.
func (c *committer) drain() (items []queued, closed bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	items, c.queue = c.queue, c.spare
	c.spare = nil
	return items, c.closed
}

// keep gives back a drained queue's array.
func (c *committer) keep(items []queued) {
	clear(items)
	if cap(items) > queueKept {
		return
	}
	c.mu.Lock()
	c.spare = items[:0]
	c.mu.Unlock()
}

// release takes answered items out of the bounds.
func (c *committer) release(count, bytes int) {
	c.mu.Lock()
	c.count -= count
	c.bytes -= bytes
	c.mu.Unlock()
}

// load is what the bounds count.
func (c *committer) load() (count, bytes int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.count, c.bytes
}

func (c *committer) hasQueue() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.queue) > 0
}

func (c *committer) close() {
	c.mu.Lock()
	c.closed = true
	c.mu.Unlock()
	conc.Signal(c.wake)
}

// run commits until close, and then what is queued. What comes while it waits for the disk is
// in the next round: so rounds are as large, and syncs as few, as the disk is slow.
func (c *committer) run() {
	defer c.finish()
	for range c.wake {
		for {
			items, closed := c.drain()
			if len(items) == 0 {
				if closed {
					return
				}
				break
			}
			elastic.NoteRequest()
			c.engine.metrics.batchItems.Observe(float64(len(items)))
			began := time.Now()
			c.items, c.handed = items, 0
			c.commitAll()
			c.answer()
			c.items, c.handed = nil, 0
			c.keep(items)
			c.linger(len(items), began)
		}
	}
}

// finish refuses what is left: a fatal error ends this goroutine inside Pebble.
func (c *committer) finish() {
	c.close()
	queue, _ := c.drain()
	if rest := append(slices.Clone(c.items[c.handed:]), queue...); len(rest) > 0 {
		c.batches = append(c.batches, committed{items: rest, err: cmp.Or(c.engine.fault.err(), ErrClosed)})
	}
	c.answer()
}

// commitAll stages the drained items in order, in as few batches as their sizes
// and exclusive work allow.
func (c *committer) commitAll() {
	batch := c.newBatch()
	for i, it := range c.items {
		if x, ok := it.Item.(*exclusive); ok {
			c.commit(batch, i)
			c.answer() // it may take a while
			c.runExclusive(x)
			c.handed = i + 1
			c.release(1, 0)
			batch = c.newBatch()
			continue
		}
		if err := c.refused(it.Item); err != nil && batch.failed == nil {
			c.commit(batch, i)
			batch = c.newBatch()
			batch.failed = err
			c.commit(batch, i+1)
			batch = c.newBatch()
			continue
		}
		if batch.failed == nil {
			batch.stage(it)
		}
		// Batch.Get does not see removals, so the next item gets a batch of its own.
		if batch.staged() >= batchBytesMax || len(batch.removed) > 0 {
			c.commit(batch, i+1)
			batch = c.newBatch()
		}
	}
	c.commit(batch, len(c.items))
}

// newBatch is a batch that takes writes, or that has failed already: after a
// fatal error.
func (c *committer) newBatch() *Batch {
	c.full = c.engine.Disk.check()
	b := c.engine.newBatch()
	b.rows, b.engine, b.counter = c.rows, c.engine, &c.counter
	b.blocks.allowed = c.full == nil
	return b
}

// Freeing is an Item that may say that its writes lead to space being freed. It is
// asked only while the disk is full.
type Freeing interface{ Frees() bool }

// reclaiming is an Item without which the rows of accepted deletes cannot be dropped.
type reclaiming interface{ Reclaims() }

// essential is an Item that may say that the node cannot serve without it, not even reads. Neither
// a reserve nor overload holds such an item back, so it must be small, and its sender must wait for it.
type essential interface{ Essential() bool }

func isEssential(it Item) bool {
	e, ok := it.(essential)
	return ok && e.Essential()
}

// refused says why an item is not taken: the disk is full.
func (c *committer) refused(it Item) error {
	err := c.full
	if err == nil || isEssential(it) {
		return nil
	}
	if _, ok := it.(reclaiming); ok {
		err = c.engine.Disk.checkReclaiming()
	} else if f, ok := it.(Freeing); ok && f.Frees() {
		err = c.engine.Disk.checkFreeing()
	}
	if err != nil {
		c.engine.metrics.diskFull.Inc()
	}
	return err
}

func (c *committer) runExclusive(x *exclusive) {
	if x.state.CompareAndSwap(0, 1) {
		x.Done(x.run())
	}
}

// commit applies a batch, which answer waits for. Its items are those up to end that were
// not in one before.
func (c *committer) commit(b *Batch, end int) {
	defer b.keys.Close()
	b.applyInserts()
	if c.full == nil { // a buffer would keep Pebble from recycling its logs
		b.logRows()
	}
	b.sort()
	if c.rows = b.rows; cap(c.rows) > queueKept {
		c.rows = nil
	}
	if c.handed == end {
		_ = b.b.Close() // nothing was staged; closing only returns it to its pool
		return
	}
	c.noteNewest(b)
	done := committed{batch: b.b, items: c.items[c.handed:end], begun: time.Now(), err: b.failed}
	apply := c.engine.apply
	done.synced = c.engine.cfg.Durability != Periodic
	if b.sync {
		c.syncs++
		b.Set(syncCountKey(c.number), binary.AppendUvarint(nil, c.syncs))
		apply, done.synced = c.engine.applySynced, true
		done.syncs, done.err = c.syncs, b.failed
	}
	if done.err == nil && !b.keys.Empty() {
		_, logged := b.keys.Logged()
		later := logged + b.blocks.size // bytes that Pebble's batch gets when it is applied
		c.engine.metrics.batchBytes.Observe(float64(b.b.Len() + later))
		c.engine.unflushed.written.Add(uint64(b.b.Count()) + uint64(min(later, 1)))
		c.engine.Disk.wrote(b.b.Len() + later)
		c.engine.pressure.ask()
		if err := c.engine.applyBatch(b, apply); err != nil {
			done.err = fmt.Errorf("storage: commit: %w", err)
		} else {
			done.applied = true
			c.engine.reclaimer.deleted(rowStore, b.deleted...)
		}
	}
	c.handed = end
	c.batches = append(c.batches, done)
}

// answer waits for each batch's sync and answers its items, in order.
func (c *committer) answer() {
	for _, done := range c.batches {
		err := done.err
		if done.batch != nil {
			if done.applied {
				err = c.engine.settle(done.batch, done.synced)
				if err == nil && done.synced {
					c.engine.position.advance(endOf(done.batch))
				}
				c.engine.metrics.commitSeconds.Observe(time.Since(done.begun).Seconds())
			}
			_ = done.batch.Close() // after SyncWait; closing only returns it to its pool
		}
		if err == nil && done.syncs > 0 {
			c.engine.counts.Write(c.number, done.syncs)
			c.engine.countSyncer.dirty()
		}
		if err == nil {
			err = c.engine.fault.err()
		}
		if err != nil {
			c.engine.metrics.commitFailures.Inc()
		}
		bytes := 0
		for _, it := range done.items {
			bytes += it.size
		}
		c.release(len(done.items), bytes)
		for _, it := range done.items {
			it.Done(err)
		}
	}
	clear(c.batches)
	c.batches = c.batches[:0]
}

// apply is the one place that commits rows. With sync durability Pebble writes
// and publishes the batch here and settle waits for the disk (ApplyNoSyncWait is
// marked experimental; Apply(batch, Sync) would be the other way). With periodic
// durability the syncer follows within its interval.
func (e *Engine) apply(b *pebble.Batch) error {
	if e.cfg.Durability != Periodic {
		return e.applySynced(b)
	}
	e.bulkKeys.noteBatch(b)
	err := e.rows.Apply(b, pebble.NoSync)
	e.syncer.dirty()
	return err
}

func (e *Engine) applySynced(b *pebble.Batch) error {
	e.bulkKeys.noteBatch(b)
	return e.rows.ApplyNoSyncWait(b, pebble.Sync)
}

// settle waits until an applied batch is as durable as it has to be. After a
// failed sync nobody knows what the log holds, and Pebble, which ends the process
// in Apply, only returns the error here.
func (e *Engine) settle(b *pebble.Batch, synced bool) error {
	if !synced {
		return nil
	}
	err := b.SyncWait()
	if err != nil {
		e.fault.raise(fmt.Errorf("storage: sync the log: %w", err))
	}
	return err
}

// Committers is the number of committers.
func (e *Engine) Committers() int { return len(e.committers) }

// Submit queues an item for a committer and does not wait. The errors are
// ErrOverloaded and ErrClosed; then Done is not called.
//
// The item may write rows only in the committer's own ranges: see CommitterOf. That committer
// replaces a frequently written key by its merge, and would overwrite another committer's write.
func (e *Engine) Submit(committer int, it Item) error {
	return e.committers[committer].submit(it, !isEssential(it))
}

// Between runs f on a committer's goroutine, after everything queued before and
// between two batches, and returns its error. When ctx ends first, f does not
// run, unless it has begun: then Between waits for it.
func (e *Engine) Between(ctx context.Context, committer int, f func() error) error {
	x := &exclusive{run: f, done: make(chan error, 1)}
	if err := e.committers[committer].submit(x, false); err != nil {
		return err
	}
	select {
	case err := <-x.done:
		return err
	case <-ctx.Done():
		if x.state.CompareAndSwap(0, 2) {
			return ctx.Err()
		}
		return <-x.done
	}
}

// Rewrite runs f between two batches of a committer, as Between does, and commits
// what it staged before anything else is staged: so what f has read of the
// committer's ranges is what it replaces. The batch is durable with the next write
// that is synced, and is taken while the disk is full, since it frees space.
func (e *Engine) Rewrite(ctx context.Context, committer int, f func(b *Batch) error) error {
	return e.Between(ctx, committer, func() error { return e.rewrite(f) })
}

// rewrite is Rewrite for a caller that is inside Between.
func (e *Engine) rewrite(f func(b *Batch) error) error {
	b := e.newBatch()
	defer b.keys.Close()
	err := f(b)
	b.applyInserts()
	b.sort()
	if err = cmp.Or(err, b.failed); err != nil || b.keys.Empty() {
		_ = b.b.Close() // closing only returns it to its pool
		return err
	}
	unsynced := func(b *pebble.Batch) error { return e.rows.Apply(b, pebble.NoSync) }
	if err := e.applyBatch(b, unsynced); err != nil {
		return fmt.Errorf("storage: rewrite: %w", err)
	}
	e.reclaimer.deleted(rowStore, b.deleted...)
	return b.b.Close()
}

// Quiesce runs f while all committers stand still between two batches.
func (e *Engine) Quiesce(ctx context.Context, f func() error) error {
	for c := len(e.committers) - 1; c >= 0; c-- {
		inner := f
		f = func() error { return e.Between(ctx, c, inner) }
	}
	return f()
}
