package storage

import (
	"context"
	"errors"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/dunlindb/dunlin/internal/process/conc"
	"github.com/dunlindb/dunlin/internal/process/diskfault"
	"github.com/dunlindb/dunlin/internal/process/metric"
	"github.com/dunlindb/dunlin/storage/internal/runs"
)

const (
	// reclaimDelay is how long deletions are gathered before a sweep, and how long a store
	// must go without writes to count as idle.
	reclaimDelay = 10 * time.Second
	// reclaimBytesMin is the least garbage that is worth a compaction, unless the disk is full.
	reclaimBytesMin = 64 << 10
	// reclaimRestMax limits the rest after a step, which a stalled machine may have drawn out.
	reclaimRestMax = 2 * time.Minute

	// keyReclaimed is in the meta store while no deletion waits for a sweep. A start that does
	// not find it searches the files, since where the deletions were is not kept.
	keyReclaimed = "storage/reclaimed"
)

// reclaimPolicy says how much work freeing space is worth.
type reclaimPolicy struct {
	percent uint64        // of a region that must be garbage
	rest    time.Duration // after a step, in multiples of its duration
}

// The policies. Ordinary compactions leave about a tenth of garbage in a busy store, so its
// threshold is well above that.
var (
	reclaimBusy = reclaimPolicy{percent: 20, rest: 20}
	reclaimIdle = reclaimPolicy{percent: 5, rest: 1}
	reclaimFull = reclaimPolicy{}
)

// worth reports whether a compaction pays. On a full disk it also does for a hundredth of a small
// region: the rows of a deleted stream may be spread over many small runs.
func (p reclaimPolicy) worth(g garbage) bool {
	if p == reclaimFull && g.bytes > 0 && g.bytes*100 >= g.of {
		return true
	}
	return g.bytes >= reclaimBytesMin && g.bytes*100 >= g.of*p.percent
}

// reclaimer frees the disk space of deleted data.
//
// Pebble compacts only as writes arrive, so a store that is idle or full would keep what was
// deleted for ever. Whoever deletes tells the reclaimer where. It then sweeps those spans region
// by region: it measures the garbage, compacts where the policy finds that worth it, and rests.
// It has no timer while nothing waits.
type reclaimer struct {
	engine *Engine
	wake   chan struct{} // one slot: there are deletions
	filled chan struct{} // one slot: the disk has become full
	cancel context.CancelFunc
	done   chan struct{}
	notes  atomic.Uint64 // calls of deleted

	recorded atomic.Bool   // keyReclaimed is set
	listings atomic.Uint64 // of the files, by sweeps

	mu      sync.Mutex // guards the fields below
	pending [2]spanSet // of rowStore and hintStore
	unknown [2]bool    // the store may have garbage anywhere
	logs    bool       // there were deletions since logs were last released
	newFull bool       // the disk has become full since then

	// The fields below belong to run.
	deferred [2]spanSet // regions that are worth a compaction once the store is idle
	activity uint64     // writes and deletions, when they were last seen to change
	active   time.Time  // when that was
}

// The stores that are swept.
const (
	rowStore = iota
	hintStore
)

func newReclaimer(e *Engine) *reclaimer {
	r := &reclaimer{engine: e, wake: make(chan struct{}, 1), filled: make(chan struct{}, 1), done: make(chan struct{})}
	metric.MustSet(e.env.Registerer, "dunlin_storage_").GaugeFunc("reclaim_pending",
		"1 while deleted data waits to be measured or freed, otherwise 0.", func() float64 {
			if r.recorded.Load() {
				return 0
			}
			return 1
		})
	return r
}

// load finds out whether the last run has left deletions behind.
func (r *reclaimer) load() error {
	_, recorded, err := r.engine.metadata.Get(keyReclaimed)
	r.recorded.Store(recorded)
	if !recorded {
		r.searchAll()
	}
	return err
}

func (r *reclaimer) start() {
	ctx, cancel := context.WithCancel(context.Background())
	r.cancel = cancel
	go r.run(ctx)
}

func (r *reclaimer) stop() {
	r.cancel()
	<-r.done
}

// deleted notes spans of a store in which deletions were applied. It does not block.
func (r *reclaimer) deleted(store int, spans ...Span) {
	if len(spans) == 0 {
		return
	}
	r.notes.Add(1)
	r.mu.Lock()
	r.pending[store].add(spans...)
	r.logs = true
	r.mu.Unlock()
	conc.Signal(r.wake)
}

// diskFilled has all garbage looked for at once: any garbage is worth it now, also that of overwrites.
func (r *reclaimer) diskFilled() {
	r.mu.Lock()
	r.newFull = true
	r.mu.Unlock()
	r.searchAll()
	conc.Signal(r.filled)
}

func (r *reclaimer) searchAll() {
	r.mu.Lock()
	r.unknown = [2]bool{true, true}
	r.mu.Unlock()
	conc.Signal(r.wake)
}

func (r *reclaimer) run(ctx context.Context) {
	defer close(r.done)
	e := r.engine
	failing := false
	for ctx.Err() == nil && e.fault.err() == nil {
		err := r.cycle(ctx)
		if err != nil && ctx.Err() == nil {
			if !failing {
				e.env.Logger.Warn("storage: cannot reclaim the space of deleted data yet; will retry", "error", err)
			}
			_ = conc.Sleep(ctx, reclaimDelay)
		}
		failing = err != nil
	}
}

// cycle waits for deletions, and sweeps once.
func (r *reclaimer) cycle(ctx context.Context) error {
	if !r.waiting() {
		if err := r.record(true); err != nil {
			return err
		}
		select {
		case <-r.wake:
		case <-ctx.Done():
		}
		return nil
	}
	if err := r.record(false); err != nil {
		return err
	}
	delay := reclaimDelay
	if r.policy() == reclaimFull {
		delay = diskCheckEvery
	}
	_ = conc.SleepOrWake(ctx, delay, r.filled)
	return errors.Join(r.sweep(ctx, rowStore), r.sweep(ctx, hintStore), r.releaseLogs(ctx))
}

// waiting reports whether any span waits for a sweep.
func (r *reclaimer) waiting() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	for store := range r.pending {
		if r.unknown[store] || !r.pending[store].empty() || !r.deferred[store].empty() {
			return true
		}
	}
	return false
}

// record tells the next start whether all is reclaimed.
func (r *reclaimer) record(reclaimed bool) error {
	if reclaimed == r.recorded.Load() {
		return nil
	}
	var value []byte
	if reclaimed {
		value = []byte{1}
	}
	if err := r.engine.metadata.Set(keyReclaimed, value); err != nil {
		return err
	}
	r.recorded.Store(reclaimed)
	return nil
}

// policy is the one for the present state of the node.
func (r *reclaimer) policy() reclaimPolicy {
	if activity := r.engine.unflushed.written.Load() + r.notes.Load(); activity != r.activity {
		r.activity = activity
		r.active = time.Now()
	}
	switch {
	case r.engine.Disk.check() != nil:
		return reclaimFull
	case time.Since(r.active) < reclaimDelay:
		return reclaimBusy
	}
	return reclaimIdle
}

// sweep goes once through the spans that wait in a store. After an error the rest waits on.
func (r *reclaimer) sweep(ctx context.Context, store int) error {
	busy := r.policy() == reclaimBusy
	r.mu.Lock()
	if !busy {
		r.pending[store].add(r.deferred[store].take()...)
	}
	due := spanSet{r.pending[store].take()}
	unknown := r.unknown[store]
	r.unknown[store] = false
	r.mu.Unlock()
	if due.empty() && !unknown {
		return nil
	}

	s := r.newSweep(store)
	if unknown {
		r.flushIfFull(ctx, store)
	}
	err := s.list()
	if err == nil && unknown {
		err = s.search(ctx, &due)
		unknown = err != nil
	}
	left := due.take()
	if err == nil {
		left, err = s.reclaim(ctx, left)
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	r.pending[store].add(left...)
	r.unknown[store] = r.unknown[store] || unknown
	return err
}

func (r *reclaimer) newSweep(store int) *sweep {
	e := r.engine
	name, options := hintsDir, &pebble.Options{}
	if store == rowStore {
		name, options.Merger = rowsDir, e.merger()
	}
	options.EnsureDefaults()
	dir := runs.Directory{FS: e.files.Tables, Path: filepath.Join(e.cfg.Dir, name), Reader: options.MakeReaderOptions()}
	return &sweep{reclaimer: r, store: store, db: r.db(store), dir: dir}
}

// flushIfFull lets a search see the deletions that were not worth a compaction before the disk became
// full. After a start that is not needed, since Pebble flushes what it has replayed.
func (r *reclaimer) flushIfFull(ctx context.Context, store int) {
	e := r.engine
	if r.policy() != reclaimFull || e.Disk.checkFreeing() != nil || e.fault.err() != nil {
		return
	}
	if m := r.db(store).Metrics(); m.MemTable.Count > 1 || m.WAL.Size == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, reclaimDelay)
	defer cancel()
	_ = flush(ctx, r.db(store)) // the search finds less without it
}

// step measures, compacts if that is worth it, and rests.
func (r *reclaimer) step(ctx context.Context, store int, at Span, measure func(reclaimPolicy) (garbage, error), compact func() error) error {
	began := time.Now()
	policy := r.policy()
	found, err := measure(policy)
	switch {
	case err != nil:
	case policy.worth(found):
		err = r.compact(store, found, compact)
	case reclaimIdle.worth(found):
		r.deferred[store].add(at)
	}
	if pebble.IsCorruptionError(err) {
		err = nil // the scrub or a read reports it, and the cut that mends it asks for a sweep
	}
	r.rest(ctx, began, policy)
	return errors.Join(err, ctx.Err())
}

// rest pauses after some work, as long as a policy asks.
func (r *reclaimer) rest(ctx context.Context, began time.Time, policy reclaimPolicy) {
	_ = conc.SleepOrWake(ctx, min(time.Since(began)*policy.rest, reclaimRestMax), r.filled)
}

// compact runs a compaction if there is room for it.
func (r *reclaimer) compact(store int, found garbage, run func() error) error {
	e := r.engine
	if err := e.fault.err(); err != nil {
		return err
	}
	// A manual compaction takes along all that overlaps it in level 0, however much that is.
	m := r.db(store).Metrics()
	if m.Levels[0].Sublevels >= l0CompactionThreshold || m.MemTable.Count >= memtableStop {
		return diskfault.ErrNoRoom
	}
	if s := e.Disk.current(); s != nil && s.free < found.of-found.bytes+m.WAL.Size {
		return diskfault.ErrNoRoom
	}
	if err := run(); err != nil {
		return err
	}
	e.metrics.reclaims.Inc()
	e.metrics.reclaimedBytes.Add(float64(found.bytes))
	return nil
}

// releaseLogs gives back the space of the row store's logs if the disk is still full after a sweep.
// Pebble keeps several logs for reuse, which on a small volume may be all that
// stands between the node and its reserve.
func (r *reclaimer) releaseLogs(ctx context.Context) error {
	e := r.engine
	full := r.policy() == reclaimFull
	r.mu.Lock()
	deleted, newFull := r.logs, r.newFull
	r.logs, r.newFull = false, false
	r.mu.Unlock()
	// This begins new logs. A disk that refuses deletes may have no room for those, and they would not cure it.
	due := deleted || (newFull && e.Disk.checkFreeing() == nil)
	if !full || !due || e.fault.err() != nil {
		return nil
	}
	m := e.rows.Metrics()
	logs := e.files.Logs.AllBytes()
	if s := e.Disk.current(); s == nil || s.free < m.WAL.Size || logs < e.memory.memtable/2 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, reclaimRestMax)
	defer cancel()
	resume := e.files.Logs.StopRecycling()
	defer resume()
	return e.eraser.awaitGone(ctx, store{name: rowsDir, db: e.rows})
}

func (r *reclaimer) db(store int) *pebble.DB {
	if store == hintStore {
		return r.engine.hints
	}
	return r.engine.rows
}
